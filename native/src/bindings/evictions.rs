//! The beam search for caches, as Python sees it.

use numpy::{IntoPyArray, PyArray1, PyReadonlyArray2, PyUntypedArrayMethods};
use pyo3::prelude::*;

use super::check;
use crate::evictions::{sweep, CacheCall};

/// See `Swept`; the numbers of its deeds stand one after the other.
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
    let swept = py.detach(|| sweep(&rows, room, steps_max, &mut || Python::attach(|py| py.check_signals())))?;
    Ok((swept.deeds.into_flattened().into_pyarray(py), swept.steps, swept.stuck))
}
