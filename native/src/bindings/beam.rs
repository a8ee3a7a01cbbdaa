//! The beam searches, as Python sees them.

use numpy::{IntoPyArray, PyArray1, PyReadonlyArray2, PyUntypedArrayMethods};
use pyo3::prelude::*;

use super::check;
use super::linearizability::{shard, Columns};
use crate::beam::evictions::{self, CacheCall};
use crate::beam::sums::{self, Postings};
use crate::beam::Swept;
use crate::linearizability::{in_parallel, Shard, Shifts};

/// See `Swept`.
type Answer<'py> = (Bound<'py, PyArray1<u32>>, u64, Option<u32>);

/// Looks for deeds by which all operations of a timetable have their places, without the interpreter.
#[pyfunction]
pub fn sweep_cache<'py>(
    py: Python<'py>,
    timetable: PyReadonlyArray2<'py, u32>,
    room: usize,
    steps_max: u64,
) -> PyResult<Answer<'py>> {
    check(timetable.shape()[1] == 6 && room > 0)?;
    let rows: Vec<CacheCall> =
        bytemuck::cast_slice::<_, [u32; 6]>(timetable.as_slice()?).iter().map(|&row| row.into()).collect();
    Ok(answer(py, py.detach(|| evictions::sweep(&rows, room, steps_max, &mut interrupted))?))
}

/// Looks for an order of every shard of an object that is made of so many sums, in parallel; see `Shifts` for `forms`.
#[pyfunction]
pub fn sweep_sums<'py>(
    py: Python<'py>,
    shards: Vec<Columns<'py>>,
    forms: Vec<Shifts>,
    count: usize,
) -> PyResult<Vec<Answer<'py>>> {
    let (shards, forms): (Vec<Shard>, _) = (shards.iter().map(shard).collect(), Postings::new(&forms, count));
    let operations = shards.iter().map(|shard| shard.form.len()).sum();
    let sweep = || in_parallel(&shards, operations, |shard, poll| sums::sweep(shard, &forms, poll), interrupted);
    Ok(py.detach(sweep)?.into_iter().map(|each| answer(py, each)).collect())
}

fn interrupted() -> PyResult<()> {
    Python::attach(|py| py.check_signals())
}

fn answer(py: Python<'_>, swept: Swept) -> Answer<'_> {
    (swept.deeds.into_pyarray(py), swept.steps, swept.stuck)
}
