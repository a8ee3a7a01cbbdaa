//! Python bindings for splitting strings into their parts.

use numpy::IntoPyArray;
use pyo3::prelude::*;
use pyo3::types::{PyString, PyTuple};

use super::{are_below, check, Integers, Lists};
use crate::parts::split;

/// Runs `parts::split` on strings given as indices into `values`. Returns None if one of them is not a string.
#[pyfunction]
pub fn split_texts<'py>(
    py: Python<'py>,
    values: &Bound<'py, PyTuple>,
    parts: Integers<'py>,
    texts: Integers<'py>,
) -> PyResult<Option<Lists<'py, i32>>> {
    let (parts, texts) = (parts.as_slice()?, texts.as_slice()?);
    check(are_below(values.len(), parts) && are_below(values.len(), texts))?;
    let (Some(part_strings), Some(text_strings)) = (strings(values, parts), strings(values, texts)) else {
        return Ok(None);
    };
    let (part_strings, text_strings) = (as_strs(&part_strings)?, as_strs(&text_strings)?);
    let narrow = |&number: &i64| number as i32;
    let lists = split(
        part_strings.into_iter().zip(parts.iter().map(narrow)),
        text_strings.into_iter().zip(texts.iter().map(narrow)),
    );
    Ok(lists.map(|(elements, starts)| (elements.into_pyarray(py), starts.into_pyarray(py))))
}

fn strings<'a, 'py>(values: &'a Bound<'py, PyTuple>, numbers: &[i64]) -> Option<Vec<Borrowed<'a, 'py, PyString>>> {
    let value = |&number: &i64| values.get_borrowed_item(number as usize).expect("numbers are below the count");
    numbers.iter().map(|number| value(number).cast().ok()).collect()
}

fn as_strs<'a>(strings: &'a [Borrowed<'_, '_, PyString>]) -> PyResult<Vec<&'a str>> {
    strings.iter().map(|each| each.to_str()).collect()
}
