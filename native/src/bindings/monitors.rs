//! Python bindings for the linearizability monitors.

use numpy::{IntoPyArray, PyArray1, PyReadonlyArray1};
use pyo3::exceptions::PyKeyError;
use pyo3::prelude::*;

use super::{are_below, check, Integers, Integers32};
use crate::monitors::history::{decide, History, Verdict};
use crate::monitors::ALGORITHMS;

/// The encoded first arguments, second arguments and results; see `monitors::history`.
type EncodedColumns<'py> = (Integers32<'py>, Integers32<'py>, Integers32<'py>);
/// The invocation positions, the completion positions, and whether each operation failed.
type Spans<'py> = (Integers<'py>, Integers<'py>, PyReadonlyArray1<'py, bool>);
/// The rows of an order or core, and the row whose completion is the first impossible event.
type MonitorResult<'py> = (Option<Bound<'py, PyArray1<u32>>>, Option<u32>);

/// Runs a monitor on each object without holding the GIL.
///
/// Each result is (order, None) if upheld, (core, event) if refuted, or (None, None) if undecided. It is None if the
/// order failed validation, which indicates a bug in the monitor.
#[pyfunction]
pub fn run_monitor<'py>(
    py: Python<'py>,
    algorithm: &str,
    objects: (Integers32<'py>, usize),
    kind: PyReadonlyArray1<'py, u8>,
    columns: EncodedColumns<'py>,
    spans: Spans<'py>,
    lists: (Integers32<'py>, Integers<'py>, usize, u32),
) -> PyResult<Vec<Option<MonitorResult<'py>>>> {
    let entry = ALGORITHMS.iter().find(|(name, _)| *name == algorithm);
    let (_, algorithm) = entry.ok_or_else(|| PyKeyError::new_err(algorithm.to_owned()))?;
    let ((object, objects), (first, second, result)) = (&objects, &columns);
    let ((began, ended, failed), (elements, starts, values, size)) = (&spans, &lists);
    let (objects, values, size) = (*objects, *values, *size);
    let history = History {
        object: object.as_slice()?,
        kind: kind.as_slice()?,
        first: first.as_slice()?,
        second: second.as_slice()?,
        result: result.as_slice()?,
        began: began.as_slice()?,
        ended: ended.as_slice()?,
        failed: failed.as_slice()?,
        values,
        lists: (elements.as_slice()?, starts.as_slice()?),
        size,
    };
    let count = history.object.len();
    let columns = [history.first, history.second, history.result];
    check(columns.iter().all(|column| column.len() == count))?;
    check([history.kind.len(), history.began.len(), history.ended.len(), history.failed.len()] == [count; 4])?;
    check(count < u32::MAX as usize / 2 && are_below(objects, history.object))?;
    let (elements, starts) = history.lists;
    check(starts.first() == Some(&0) && starts.last() == Some(&(elements.len() as i64)) && starts.is_sorted())?;
    let code_limit = (values + starts.len() - 1) as i64;
    check(values > 0 && columns.iter().all(|column| column.iter().all(|&code| i64::from(code) < code_limit)))?;
    check(are_below(values, elements) && history.began.is_sorted())?;
    let verdicts = py.detach(|| decide(&history, objects, *algorithm));
    Ok(verdicts.into_iter().map(|verdict| to_python(py, verdict)).collect())
}

fn to_python(py: Python<'_>, verdict: Verdict) -> Option<MonitorResult<'_>> {
    match verdict {
        Verdict::Order(order) => Some((Some(order.into_pyarray(py)), None)),
        Verdict::Refuted { event, core } => Some((Some(core.into_pyarray(py)), Some(event))),
        Verdict::Undecided => Some((None, None)),
        Verdict::InvalidOrder => None,
    }
}
