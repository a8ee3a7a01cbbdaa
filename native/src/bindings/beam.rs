//! Python bindings for the beam searches.

use numpy::{IntoPyArray, PyArray1, PyReadonlyArray2, PyUntypedArrayMethods};
use pyo3::prelude::*;

use super::check;
use super::linearizability::{subhistory, Columns};
use crate::beam::evictions::{self, CacheCall};
use crate::beam::sums::{self, Postings};
use crate::beam::BeamResult;
use crate::linearizability::{in_parallel, Shifts, Subhistory};

/// The fields of `BeamResult`, as a tuple.
type Output<'py> = (Bound<'py, PyArray1<u32>>, u64, Option<u32>);

/// Runs the beam search on the schedule of an LRU cache, with the GIL released. Returns flattened (operation, time)
/// pairs.
#[pyfunction]
pub fn sweep_cache<'py>(
    py: Python<'py>,
    timetable: PyReadonlyArray2<'py, u32>,
    room: usize,
    steps_max: u64,
) -> PyResult<Output<'py>> {
    check(timetable.shape()[1] == 6 && room > 0)?;
    let rows: Vec<CacheCall> =
        bytemuck::cast_slice::<_, [u32; 6]>(timetable.as_slice()?).iter().map(|&row| row.into()).collect();
    Ok(to_output(py, py.detach(|| evictions::search(&rows, room, steps_max, &mut interrupted))?))
}

/// Runs the beam search on all subhistories in parallel, for objects of `count` sums. See `Shifts` for `signatures`.
#[pyfunction]
pub fn sweep_sums<'py>(
    py: Python<'py>,
    subhistories: Vec<Columns<'py>>,
    signatures: Vec<Shifts>,
    count: usize,
) -> PyResult<Vec<Output<'py>>> {
    let (subhistories, signatures): (Vec<Subhistory>, _) =
        (subhistories.iter().map(subhistory).collect(), Postings::new(&signatures, count));
    let operations = subhistories.iter().map(|subhistory| subhistory.signature.len()).sum();
    let search = || {
        in_parallel(
            &subhistories,
            operations,
            |subhistory, poll| sums::search(subhistory, &signatures, poll),
            interrupted,
        )
    };
    Ok(py.detach(search)?.into_iter().map(|each| to_output(py, each)).collect())
}

fn interrupted() -> PyResult<()> {
    Python::attach(|py| py.check_signals())
}

fn to_output(py: Python<'_>, result: BeamResult) -> Output<'_> {
    (result.moves.into_pyarray(py), result.steps, result.stuck)
}
