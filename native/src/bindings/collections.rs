//! Python bindings for matching the elements that reads of a collection returned.

use numpy::{Element, IntoPyArray};
use pyo3::prelude::*;
use pyo3::types::{PyInt, PyTuple};

use super::{are_below, check, Integers, Lists};
use crate::collections::element_indices;

/// The number of Python objects per batch, small enough to stay in the L1 cache.
const BATCH: usize = 256;

/// Returns the index in `added` of each element of each result, and the offsets that delimit the results.
///
/// `added` and `results` are indices into `values`. A result is a tuple, or None if it is empty. Returns None if an
/// element is not a 64-bit integer, was never added, was added twice, or occurs twice in one result.
#[pyfunction]
pub fn element_places<'py>(
    py: Python<'py>,
    values: &Bound<'py, PyTuple>,
    added: Integers<'py>,
    results: Integers<'py>,
) -> PyResult<Option<Lists<'py, i64>>> {
    elements(py, values, added.as_slice()?, results.as_slice()?, i64::from)
}

/// Works like `element_places`, but returns each element's index in `values`.
#[pyfunction]
pub fn element_codes<'py>(
    py: Python<'py>,
    values: &Bound<'py, PyTuple>,
    added: Integers<'py>,
    results: Integers<'py>,
) -> PyResult<Option<Lists<'py, i32>>> {
    let added = added.as_slice()?;
    elements(py, values, added, results.as_slice()?, |index| added[index as usize] as i32)
}

fn elements<'py, Output: Element>(
    py: Python<'py>,
    values: &Bound<'py, PyTuple>,
    added: &[i64],
    results: &[i64],
    convert: impl Fn(u32) -> Output,
) -> PyResult<Option<Lists<'py, Output>>> {
    check(are_below(values.len(), added) && are_below(values.len(), results))?;
    let empty = PyTuple::empty(py);
    let value = |&number: &i64| values.get_borrowed_item(number as usize).expect("numbers are below the count");
    let tuple = |value: Borrowed<'_, 'py, PyAny>| match value.is_none() {
        true => Some(empty.clone()),
        false => Some(value.cast_exact::<PyTuple>().ok()?.to_owned()),
    };
    let Some(results) = results.iter().map(value).map(tuple).collect::<Option<Vec<_>>>() else { return Ok(None) };
    let results = results.iter().map(|result| integers(result.iter_borrowed()));
    let matched = element_indices(integers(added.iter().map(value)), results, convert);
    Ok(matched.map(|(element_indices, starts)| (element_indices.into_pyarray(py), starts.into_pyarray(py))))
}

/// Converts objects to integers. Yields None for a whole batch if one of them is not an exact int (a bool is not).
///
/// The objects are scattered in memory. Checking the types of a batch in one loop overlaps the cache misses.
fn integers<'a, 'py, Values: Iterator<Item = Borrowed<'a, 'py, PyAny>>>(
    mut values: Values,
) -> impl Iterator<Item = Option<i64>> + use<'a, 'py, Values> {
    let (mut batch, mut at, mut are_integers) = (Vec::new(), 0, true);
    std::iter::from_fn(move || {
        if at == batch.len() {
            batch.clear();
            batch.extend(values.by_ref().take(BATCH));
            (at, are_integers) = (0, batch.iter().all(|value| value.is_exact_instance_of::<PyInt>()));
        }
        let value = batch.get(at)?;
        at += 1;
        Some(if are_integers { value.extract().ok() } else { None })
    })
}
