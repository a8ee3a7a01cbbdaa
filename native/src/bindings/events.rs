//! Plain events as columns, as Python sees it.

use bytemuck::cast_slice;
use numpy::{IntoPyArray, PyArray1, PyReadonlyArray1};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::events::texts::{self, halves, List, BATCH};
use crate::events::turns::in_turn;
use crate::events::{Columns, Notation, Reader};

type Bytes<'py> = Bound<'py, PyBytes>;

/// Distinct values in JSON, each with a code.
#[pyclass]
pub struct Texts(texts::Texts);

#[pymethods]
impl Texts {
    #[new]
    fn new() -> Self {
        Texts(texts::Texts::default())
    }

    fn __len__(&self) -> usize {
        self.0.list.count()
    }

    fn code(&mut self, text: &str) -> i32 {
        self.0.code(text.as_bytes())
    }

    /// Maps with these names in this order may be read.
    fn know(&mut self, names: &str) {
        self.0.maps.insert(names.into());
    }

    /// One JSON array with the values of these codes; null for ABSENT.
    fn array<'py>(&self, codes: PyReadonlyArray1<'py, i64>) -> Bytes<'py> {
        let mut json = vec![b'['];
        for &code in codes.as_array() {
            if json.len() > 1 {
                json.push(b',');
            }
            json.extend_from_slice(usize::try_from(code).map_or(b"null", |code| self.0.list.get(code)));
        }
        json.push(b']');
        PyBytes::new(codes.py(), &json)
    }

    /// What each value is: 1 true or false, 2 a pair, 3 a pair that ends in null, 0 anything else.
    fn shapes<'py>(&self, py: Python<'py>) -> Bound<'py, PyArray1<i8>> {
        let shape = |text| match halves(text) {
            Some((_, second)) => 2 + i8::from(second == b"null"),
            None => i8::from(matches!(text, b"true" | b"false")),
        };
        (0..self.0.list.count()).map(|code| shape(self.0.list.get(code))).collect::<Vec<_>>().into_pyarray(py)
    }

    /// For each code from `begin` to before `end`, those of a key and a value: a pair has both, all else is a value.
    fn split<'py>(&mut self, py: Python<'py>, begin: usize, end: usize) -> Bytes<'py> {
        let (mut codes, mut batch) = (Vec::with_capacity(2 * (end - begin)), List::default());
        for code in begin..end {
            let text = self.0.list.get(code);
            let (key, value) = halves(text).unwrap_or((b"", text));
            batch.push(if key == b"null" { b"" } else { key });
            batch.push(value);
            if batch.count() >= BATCH || code + 1 == end {
                codes.extend(self.0.drain(&mut batch));
            }
        }
        PyBytes::new(py, cast_slice(&codes))
    }
}

/// The rows of invocations and of their completions; None where clients do not take turns.
#[pyfunction]
pub fn pair_in_turn<'py>(
    process: PyReadonlyArray1<'py, i32>,
    kind: PyReadonlyArray1<'py, i8>,
    clients: PyReadonlyArray1<'py, bool>,
) -> Option<[Bound<'py, PyArray1<i64>>; 2]> {
    let events = process.as_array().into_iter().zip(kind.as_array()).map(|(&who, &what)| (who as usize, what as u8));
    Some(in_turn(events, &clients.as_array().to_vec())?.map(|rows| rows.into_pyarray(kind.py())))
}

/// How many bytes and lines were read; the arrays of `Columns` in their order; the rows that have errors, and these.
type Coded<'py> = (usize, i64, Vec<Bytes<'py>>, Vec<usize>, Bytes<'py>);

/// The plain lines of a text from a byte on, where the line has that number. `Reader` says what the rest means.
#[pyfunction]
pub fn code_lines<'py>(
    py: Python<'py>,
    text: &[u8],
    start: (usize, i64),
    notation: &str,
    answers: bool,
    observes: bool,
    mut tables: [PyRefMut<'py, Texts>; 5],
) -> PyResult<Coded<'py>> {
    let notation = match notation {
        "json" => Notation::Json,
        "json-item" => Notation::JsonItem,
        "edn" => Notation::Edn,
        "log" => Notation::Log,
        _ => return Err(PyValueError::new_err("no such notation")),
    };
    let tables = tables.each_mut().map(|table| &mut table.0);
    let mut reader =
        Reader { notation, answers, observes, tables, columns: Columns::default(), waiting: List::default() };
    let (bytes, count) = reader.read(&text[start.0..], start.1);
    let Columns { names, keys, values, kinds, times, lines, indices, rows_with_errors, errors } = reader.columns;
    let others = [&kinds, cast_slice(&times), cast_slice(&lines), cast_slice(&indices)];
    let arrays = names
        .iter()
        .chain([&keys, &values])
        .map(|each| cast_slice(each))
        .chain(others)
        .map(|each| PyBytes::new(py, each));
    Ok((bytes, count, arrays.collect(), rows_with_errors, PyBytes::new(py, &errors)))
}
