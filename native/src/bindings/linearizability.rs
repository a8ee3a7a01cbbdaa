//! Python bindings for the linearizability search.

use std::sync::Arc;

use numpy::{IntoPyArray, PyArray1};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use super::Integers;
use crate::linearizability::{
    search, search_all, Cells, Memo, OpKind, OpSignature, SearchResult, Shifts, Subhistory, Sums, Table,
};

/// A subhistory's signatures, invocations and completions, and its step limit.
pub type Columns<'py> = (Integers<'py>, Integers<'py>, Integers<'py>, u64);
/// The fields of `SearchResult`: order, steps, stuck, decided and stuck states.
type ResultTuple<'py> = (Option<Bound<'py, PyArray1<u32>>>, u64, Option<u32>, bool, Vec<u32>);

/// Searches each subhistory of a register or key-value map in parallel, without holding the GIL.
///
/// `signatures` are (kind, first operand, second operand, result, optional). The kind is 0 for read, 1 for write, 2 for
/// compare-and-set, 3 for append and 4 for an impossible operation. Values are codes: 0 is null, 1 is false and 2 is
/// true. `cell` is (initial value, value read from an absent key). If the history has appends, `texts` holds the text
/// of each string value.
#[pyfunction]
pub fn search_cells<'py>(
    py: Python<'py>,
    subhistories: Vec<Columns<'py>>,
    pure: Vec<bool>,
    signatures: Vec<(u8, u32, u32, u32, bool)>,
    cell: (u32, u32),
    texts: Vec<Option<String>>,
) -> PyResult<Vec<ResultTuple<'py>>> {
    let subhistories: Vec<Subhistory> = subhistories.iter().map(subhistory).collect();
    let signatures = signatures.into_iter().map(signature).collect::<PyResult<Vec<_>>>()?;
    let table = Arc::new(Table::new(signatures, cell.1, texts));
    let check_signals = || Python::attach(|py| py.check_signals());
    let results =
        py.detach(|| search_all(&subhistories, &pure, cell.0, || Cells::new(table.clone()), check_signals))?;
    Ok(results.into_iter().map(|each| to_python(py, each)).collect())
}

/// Searches each subhistory of a counter or bank in parallel.
///
/// Each object consists of `sum_count` running totals. `signatures` gives the effect of each operation on them (see
/// `Shifts`).
#[pyfunction]
pub fn search_sums<'py>(
    py: Python<'py>,
    subhistories: Vec<Columns<'py>>,
    pure: Vec<bool>,
    signatures: Vec<Shifts>,
    sum_count: usize,
) -> PyResult<Vec<ResultTuple<'py>>> {
    let subhistories: Vec<Subhistory> = subhistories.iter().map(subhistory).collect();
    let check_signals = || Python::attach(|py| py.check_signals());
    let results =
        py.detach(|| search_all(&subhistories, &pure, 0, || Sums::new(&signatures, sum_count), check_signals))?;
    Ok(results.into_iter().map(|each| to_python(py, each)).collect())
}

/// Searches each subhistory with a Python model, from any state in `starts`. `step` returns the successor states, and
/// is called once per distinct state and signature.
#[pyfunction]
pub fn search_model<'py>(
    py: Python<'py>,
    subhistories: Vec<Columns<'py>>,
    pure: Vec<bool>,
    starts: Vec<u32>,
    step: Py<PyAny>,
) -> PyResult<Vec<ResultTuple<'py>>> {
    let subhistories: Vec<Subhistory> = subhistories.iter().map(subhistory).collect();
    let mut model =
        Memo::new(|state, signature| Python::attach(|py| step.call1(py, (state, signature))?.extract::<Vec<u32>>(py)));
    let mut check_signals = || Python::attach(|py| py.check_signals());
    let mut search_one = |subhistory| search(subhistory, &pure, &mut model, &starts, &mut check_signals);
    let results: PyResult<Vec<SearchResult>> = py.detach(|| subhistories.iter().map(&mut search_one).collect());
    Ok(results?.into_iter().map(|each| to_python(py, each)).collect())
}

pub fn subhistory((signature, began, ended, steps_max): &Columns) -> Subhistory {
    let signature = signature.as_array().iter().map(|&code| code as u32).collect();
    Subhistory { signature, began: began.as_array().to_vec(), ended: ended.as_array().to_vec(), steps_max: *steps_max }
}

fn signature((kind, first, second, result, optional): (u8, u32, u32, u32, bool)) -> PyResult<OpSignature> {
    let kind = match kind {
        0 => OpKind::Read,
        1 => OpKind::Write { value: first },
        2 => OpKind::Cas { old: first, new: second },
        3 => OpKind::Append { value: first },
        4 => OpKind::Impossible,
        _ => return Err(PyValueError::new_err(format!("unknown register operation {kind}"))),
    };
    Ok(OpSignature { kind, result, optional })
}

fn to_python(py: Python<'_>, result: SearchResult) -> ResultTuple<'_> {
    let order = result.order.map(|order| order.into_pyarray(py));
    (order, result.steps, result.stuck, result.decided, result.stuck_states)
}
