//! Python bindings for order repair.

use numpy::{IntoPyArray, PyArray1, PyReadonlyArray2};
use pyo3::exceptions::PyKeyError;
use pyo3::prelude::*;

use super::linearizability::{subhistory, Columns};
use super::{check, table, Integers};
use crate::linearizability::{in_parallel, Subhistory};
use crate::repair::{repair, Facts, Joins, Kind};

/// The fields of `RepairResult`, as a tuple.
type Output<'py> = (Bound<'py, PyArray1<u32>>, u64, Option<u32>, Vec<u32>);

/// Runs order repair on all subhistories in parallel, with the GIL released.
///
/// `facts` holds the fact table, the first row of each signature, and which signatures are optional. `settings` holds
/// the initial value of cells, the capacity, and how many elements from its end a take may choose from.
#[pyfunction]
pub fn repair_orders<'py>(
    py: Python<'py>,
    kind: &str,
    subhistories: Vec<Columns<'py>>,
    facts: (PyReadonlyArray2<'py, i64>, Integers<'py>, Vec<bool>),
    joins: PyReadonlyArray2<'py, i64>,
    settings: (i64, usize, usize),
) -> PyResult<Vec<Output<'py>>> {
    let subhistories: Vec<Subhistory> = subhistories.iter().map(subhistory).collect();
    let facts = Facts { all: table(&facts.0)?, starts: facts.1.as_slice()?, optional: &facts.2 };
    check(facts.starts.len() == facts.optional.len() + 1 && facts.starts.last() == Some(&(facts.all.len() as i64)))?;
    let (start, capacity, reach) = settings;
    let kind = match kind {
        "cells" => Kind::Cells { start, capacity, joins: Joins::new(table(&joins)?) },
        "row" => Kind::Deque { capacity, reach },
        _ => return Err(PyKeyError::new_err(kind.to_owned())),
    };
    let check_signals = || Python::attach(|py| py.check_signals());
    let operations = subhistories.iter().map(|subhistory| subhistory.signature.len()).sum();
    let results = py.detach(|| {
        in_parallel(
            &subhistories,
            operations,
            |subhistory, poll| repair(subhistory, &facts, &kind, poll),
            check_signals,
        )
    })?;
    Ok(results.into_iter().map(|each| (each.order.into_pyarray(py), each.steps, each.stuck, each.proof)).collect())
}
