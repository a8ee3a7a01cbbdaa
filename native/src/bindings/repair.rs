//! The repair of orders, as Python sees it.

use numpy::{IntoPyArray, PyArray1, PyReadonlyArray2};
use pyo3::exceptions::PyKeyError;
use pyo3::prelude::*;

use super::linearizability::{shard, Columns};
use super::{check, table, Integers};
use crate::linearizability::{in_parallel, Shard};
use crate::repair::{repair, Facts, Joins, Kind};

/// See `Repaired`.
type Answer<'py> = (Bound<'py, PyArray1<u32>>, u64, Option<u32>, Vec<u32>);

/// Repairs an order of every shard, in parallel, without the interpreter.
///
/// `facts` are those of all forms, where those of each begin, and which forms may take no effect. `settings` are what cells hold
/// at first, how much room there is, and how far a take reaches into a row.
#[pyfunction]
pub fn repair_orders<'py>(
    py: Python<'py>,
    kind: &str,
    shards: Vec<Columns<'py>>,
    facts: (PyReadonlyArray2<'py, i64>, Integers<'py>, Vec<bool>),
    joins: PyReadonlyArray2<'py, i64>,
    settings: (i64, usize, usize),
) -> PyResult<Vec<Answer<'py>>> {
    let shards: Vec<Shard> = shards.iter().map(shard).collect();
    let facts = Facts { all: table(&facts.0)?, starts: facts.1.as_slice()?, optional: &facts.2 };
    check(facts.starts.len() == facts.optional.len() + 1 && facts.starts.last() == Some(&(facts.all.len() as i64)))?;
    let (start, room, reach) = settings;
    let kind = match kind {
        "cells" => Kind::Cells { start, room, joins: Joins::new(table(&joins)?) },
        "row" => Kind::Row { room, reach },
        _ => return Err(PyKeyError::new_err(kind.to_owned())),
    };
    let interrupted = || Python::attach(|py| py.check_signals());
    let operations = shards.iter().map(|shard| shard.form.len()).sum();
    let found =
        py.detach(|| in_parallel(&shards, operations, |shard, poll| repair(shard, &facts, &kind, poll), interrupted))?;
    Ok(found.into_iter().map(|each| (each.order.into_pyarray(py), each.steps, each.stuck, each.proof)).collect())
}
