//! Events in JSON as columns, as Python sees it.

use numpy::{IntoPyArray, PyArray1};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::events::Events;

/// The tables as one JSON array of arrays; the codes of eight fields; times and indices.
type Coded<'py> = (String, [Bound<'py, PyArray1<i32>>; 8], [Bound<'py, PyArray1<i64>>; 2]);

/// The events of lines that hold one each; None where one is not plain. `answer` is the field for what Jepsen has no place for.
#[pyfunction]
pub fn code_lines<'py>(py: Python<'py>, lines: Vec<Bound<'py, PyBytes>>, answer: Option<&str>) -> Option<Coded<'py>> {
    Some(coded(py, Events::new(answer).with_lines(lines.iter().map(|line| std::str::from_utf8(line.as_bytes()).ok()))?))
}

/// The same for a JSON array.
#[pyfunction]
pub fn code_array<'py>(py: Python<'py>, text: &str, answer: Option<&str>) -> Option<Coded<'py>> {
    Some(coded(py, Events::new(answer).with_array(text)?))
}

fn coded<'py>(py: Python<'py>, events: Events) -> Coded<'py> {
    let tables = format!("[{}]", events.tables.map(|table| table.as_array()).join(","));
    (tables, events.codes.map(|each| each.into_pyarray(py)), events.numbers.map(|each| each.into_pyarray(py)))
}
