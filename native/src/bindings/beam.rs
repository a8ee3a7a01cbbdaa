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
pub fn beam_search_cache<'py>(
    py: Python<'py>,
    schedule: PyReadonlyArray2<'py, u32>,
    capacity: usize,
    steps_max: u64,
) -> PyResult<Output<'py>> {
    check(schedule.shape()[1] == 6 && capacity > 0)?;
    let rows: Vec<CacheCall> =
        bytemuck::cast_slice::<_, [u32; 6]>(schedule.as_slice()?).iter().map(|&row| row.into()).collect();
    Ok(to_output(py, py.detach(|| evictions::search(&rows, capacity, steps_max, &mut check_signals))?))
}

/// Runs the beam search on all subhistories in parallel.
///
/// Each object consists of `sum_count` running totals: one for a counter, or one per account for a bank. `signatures`
/// gives the effect of each operation on them (see `Shifts`).
#[pyfunction]
pub fn beam_search_sums<'py>(
    py: Python<'py>,
    subhistories: Vec<Columns<'py>>,
    signatures: Vec<Shifts>,
    sum_count: usize,
) -> PyResult<Vec<Output<'py>>> {
    let (subhistories, signatures): (Vec<Subhistory>, _) =
        (subhistories.iter().map(subhistory).collect(), Postings::new(&signatures, sum_count));
    let operations = subhistories.iter().map(|subhistory| subhistory.signature.len()).sum();
    let search = || {
        in_parallel(
            &subhistories,
            operations,
            |subhistory, poll| sums::search(subhistory, &signatures, poll),
            check_signals,
        )
    };
    Ok(py.detach(search)?.into_iter().map(|each| to_output(py, each)).collect())
}

fn check_signals() -> PyResult<()> {
    Python::attach(|py| py.check_signals())
}

fn to_output(py: Python<'_>, result: BeamResult) -> Output<'_> {
    (result.moves.into_pyarray(py), result.steps, result.stuck)
}
