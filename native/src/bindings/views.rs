//! Python bindings for view saturation.

use numpy::{IntoPyArray, PyArray1, PyReadonlyArray2};
use pyo3::prelude::*;

use super::{are_below, chains, check, table, ChainColumns, Clocks, Integers};
use crate::views::{search, Layout, Reader};
use crate::writers::Writers;

/// The derived edges (three numbers each), and the edge that closes a cycle, if any.
type ViewResult<'py> = (Bound<'py, PyArray1<i64>>, Option<[i64; 3]>);

/// Saturates each reader's view, and stops after the first that has a conflict.
///
/// `reads` holds (key, source) pairs and the offset of each row's reads. `writes` holds (row, key) pairs. Keys are
/// below `keys`. `readers` holds the concatenated rows of all readers, their offsets, and each reader's key or -1.
/// `clocks` is None if the consistency model gives only session order.
#[pyfunction]
#[pyo3(signature = (chain_columns, previous, clocks, reads, writes, keys, readers))]
#[allow(clippy::too_many_arguments)] // the columns of a table
pub fn causal_views<'py>(
    py: Python<'py>,
    chain_columns: ChainColumns<'py>,
    previous: Integers<'py>,
    clocks: Option<Clocks<'py>>,
    reads: (PyReadonlyArray2<'py, i64>, Integers<'py>),
    writes: PyReadonlyArray2<'py, i64>,
    keys: usize,
    readers: (Integers<'py>, Integers<'py>, Integers<'py>),
) -> PyResult<Vec<ViewResult<'py>>> {
    let (chains, previous) = (chains(&chain_columns)?, previous.as_slice()?);
    let rows = chains.positions.len();
    let is_row_or_none = |row: i64| row == -1 || (0..rows as i64).contains(&row);
    let is_key = |key: i64| (0..keys as i64).contains(&key);
    check(previous.len() == rows && previous.iter().all(|&row| is_row_or_none(row)))?;
    let clocks = clocks.as_ref().map(|clocks| clocks.as_slice()).transpose()?;
    check(clocks.is_none_or(|clocks| clocks.len() == rows * chains.count))?;
    let (reads, first_read) = (table::<2>(&reads.0)?, reads.1.as_slice()?);
    check(first_read.len() == rows + 1 && is_partition(first_read, reads.len()))?;
    check(reads.iter().all(|&[key, source]| is_key(key) && is_row_or_none(source)))?;
    let writes = table::<2>(&writes)?;
    check(writes.iter().all(|&[row, key]| (0..rows as i64).contains(&row) && is_key(key)))?;
    let (members, first, reader_keys) = (readers.0.as_slice()?, readers.1.as_slice()?, readers.2.as_slice()?);
    check(first.len() == reader_keys.len() + 1 && is_partition(first, members.len()) && are_below(rows, members))?;
    check(reader_keys.iter().all(|&key| key == -1 || is_key(key)))?;
    let rows_of_readers = first.windows(2).map(|bounds| &members[bounds[0] as usize..bounds[1] as usize]);
    check(rows_of_readers.clone().all(<[i64]>::is_sorted))?;
    let views = py.detach(|| {
        let writers = Writers::new(writes, &chains, keys);
        let layout = Layout { clocks, chains, previous, reads, first_read, writers };
        search(&layout, rows_of_readers.zip(reader_keys).map(|(rows, &key)| Reader { rows, key }))
    });
    let to_python = |view: crate::views::View| (view.edges.into_flattened().into_pyarray(py), view.conflict);
    Ok(views.into_iter().map(to_python).collect())
}

/// Returns whether `first` holds ascending offsets from 0 to `count`.
fn is_partition(first: &[i64], count: usize) -> bool {
    first.first() == Some(&0)
        && first.last() == Some(&(count as i64))
        && first.windows(2).all(|bounds| bounds[0] <= bounds[1])
}
