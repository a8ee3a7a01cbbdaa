//! What reads of collections showed, as Python sees it: values and their numbers go in, and arrays come back.

use numpy::{Element, IntoPyArray};
use pyo3::prelude::*;
use pyo3::types::{PyInt, PyTuple};

use super::{are_below, check, Integers, Lists};
use crate::collections::places;

/// Where each element of each answer stands among what was added, and where those of each answer begin, with the end.
///
/// What was added, and answers, are numbers of values; an answer is a tuple, or None for nothing. None where something is no
/// integer of 64 bits, or was never added, or added twice, or shown twice by one answer.
#[pyfunction]
pub fn element_places<'py>(
    py: Python<'py>,
    values: &Bound<'py, PyTuple>,
    added: Integers<'py>,
    answers: Integers<'py>,
) -> PyResult<Option<Lists<'py, i64>>> {
    elements(py, values, added.as_slice()?, answers.as_slice()?, i64::from)
}

/// The same, but each element is told by its number in `values`.
#[pyfunction]
pub fn element_codes<'py>(
    py: Python<'py>,
    values: &Bound<'py, PyTuple>,
    added: Integers<'py>,
    answers: Integers<'py>,
) -> PyResult<Option<Lists<'py, i32>>> {
    let added = added.as_slice()?;
    elements(py, values, added, answers.as_slice()?, |place| added[place as usize] as i32)
}

fn elements<'py, Told: Element>(
    py: Python<'py>,
    values: &Bound<'py, PyTuple>,
    added: &[i64],
    answers: &[i64],
    tell: impl Fn(u32) -> Told,
) -> PyResult<Option<Lists<'py, Told>>> {
    check(are_below(values.len(), added) && are_below(values.len(), answers))?;
    let empty = PyTuple::empty(py);
    let value = |&number: &i64| values.get_borrowed_item(number as usize).expect("numbers are below the count");
    let answer = |number| {
        let value = value(number);
        let elements = if value.is_none() { empty.as_borrowed() } else { value.cast_exact::<PyTuple>().ok()? };
        Some((0..elements.len()).map(move |at| integer(elements.get_borrowed_item(at).ok()?)))
    };
    let found = places(added.iter().map(|number| integer(value(number))), answers.iter().map(answer), tell);
    Ok(found.map(|(places, starts)| (places.into_pyarray(py), starts.into_pyarray(py))))
}

fn integer(value: Borrowed<'_, '_, PyAny>) -> Option<i64> {
    value.cast_exact::<PyInt>().ok()?.extract().ok() // a bool is no integer here
}
