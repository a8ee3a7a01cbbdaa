//! Python bindings for causal pasts and conflicts.

use numpy::{IntoPyArray, PyArray1, PyReadonlyArray2, PyReadwriteArray2};
use pyo3::prelude::*;

use super::{are_below, chains, check, table, ChainColumns, Clocks, Integers};
use crate::conflicts::conflicts;
use crate::precedence;

/// A precedence graph over rows.
#[pyclass(frozen)]
pub struct Precedence(precedence::Precedence);

#[pymethods]
impl Precedence {
    /// Builds a graph of `rows` rows from (sources, targets) columns.
    #[new]
    fn new(py: Python<'_>, rows: usize, edges: Vec<(Integers<'_>, Integers<'_>)>) -> PyResult<Self> {
        let mut edge_lists = Vec::new();
        for (sources, targets) in &edges {
            let (sources, targets) = (sources.as_slice()?, targets.as_slice()?);
            check(sources.len() == targets.len() && are_below(rows, sources) && are_below(rows, targets))?;
            edge_lists.push((sources, targets));
        }
        check(edge_lists.iter().map(|(sources, _)| sources.len()).sum::<usize>().max(rows) < u32::MAX as usize)?;
        Ok(Self(py.detach(|| precedence::Precedence::new(rows, &edge_lists))))
    }

    /// Returns the rows in topological order, without those on a cycle or reachable from one.
    fn order<'py>(&self, py: Python<'py>) -> Bound<'py, PyArray1<i64>> {
        PyArray1::from_iter(py, self.0.order().iter().map(|&row| i64::from(row)))
    }

    /// Writes the vector clock of each row, including the row itself, into an array of zeros.
    fn clocks(
        &self,
        py: Python<'_>,
        chain_columns: ChainColumns<'_>,
        mut clocks: PyReadwriteArray2<'_, i32>,
    ) -> PyResult<()> {
        let (chains, clocks) = (chains(&chain_columns)?, clocks.as_slice_mut()?);
        check(chains.positions.len() == self.0.rows() && clocks.len() == chains.positions.len() * chains.count)?;
        py.detach(|| self.0.clocks(&chains, clocks));
        Ok(())
    }
}

/// Returns the read indices and write rows found by `conflicts`. `reads` has three columns, and `writes` has two.
#[pyfunction]
#[allow(clippy::type_complexity)] // two arrays
pub fn causal_conflicts<'py>(
    py: Python<'py>,
    reads: PyReadonlyArray2<'py, i64>,
    writes: PyReadonlyArray2<'py, i64>,
    keys: usize,
    chain_columns: ChainColumns<'py>,
    clocks: Clocks<'py>,
) -> PyResult<(Bound<'py, PyArray1<i64>>, Bound<'py, PyArray1<i64>>)> {
    let (chains, clocks) = (chains(&chain_columns)?, clocks.as_slice()?);
    let rows = chains.positions.len() as i64;
    check(clocks.len() == chains.positions.len() * chains.count)?;
    let (reads, writes) = (table::<3>(&reads)?, table::<2>(&writes)?);
    let (is_row, is_key) = (|row: i64| (0..rows).contains(&row), |key: i64| (0..keys as i64).contains(&key));
    check(reads.iter().all(|&[row, key, source]| is_row(row) && is_key(key) && (source == -1 || is_row(source))))?;
    check(writes.iter().all(|&[row, key]| is_row(row) && is_key(key)))?;
    let (read, overwriter) = py.detach(|| conflicts(reads, writes, keys, &chains, clocks));
    Ok((read.into_pyarray(py), overwriter.into_pyarray(py)))
}
