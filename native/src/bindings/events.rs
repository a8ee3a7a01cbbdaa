//! Python bindings for parsing plain events into columns.

use bytemuck::cast_slice;
use numpy::{IntoPyArray, PyArray1, PyReadonlyArray1};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::events::pairing::pair_events;
use crate::events::texts::{self, split_pair, List, BATCH_SIZE};
use crate::events::{Columns, Notation, Reader};

type Bytes<'py> = Bound<'py, PyBytes>;

/// An intern table of JSON texts.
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

    /// Accepts maps that have these keys in this order.
    fn know(&mut self, names: &str) {
        self.0.maps.insert(names.into());
    }

    /// Returns a JSON array of the values with these codes, with null for ABSENT.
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

    /// Classifies each value: 1 for a boolean, 2 for a pair, 3 for a pair that ends in null, and 0 otherwise.
    fn shapes<'py>(&self, py: Python<'py>) -> Bound<'py, PyArray1<i8>> {
        let shape = |text| match split_pair(text) {
            Some((_, second)) => 2 + i8::from(second == b"null"),
            None => i8::from(matches!(text, b"true" | b"false")),
        };
        (0..self.0.list.count()).map(|code| shape(self.0.list.get(code))).collect::<Vec<_>>().into_pyarray(py)
    }

    /// Returns a key code and a value code for each code in `begin..end`. Only a pair has a key.
    fn split<'py>(&mut self, py: Python<'py>, begin: usize, end: usize) -> Bytes<'py> {
        let (mut codes, mut batch) = (Vec::with_capacity(2 * (end - begin)), List::default());
        for code in begin..end {
            let text = self.0.list.get(code);
            let (key, value) = split_pair(text).unwrap_or((b"", text));
            batch.push(if key == b"null" { b"" } else { key });
            batch.push(value);
            if batch.count() >= BATCH_SIZE || code + 1 == end {
                codes.extend(self.0.drain(&mut batch));
            }
        }
        PyBytes::new(py, cast_slice(&codes))
    }
}

/// Returns the rows of invocations and their completions, or None if a client does not alternate between them.
#[pyfunction]
pub fn pair_in_turn<'py>(
    process: PyReadonlyArray1<'py, i32>,
    kind: PyReadonlyArray1<'py, i8>,
    clients: PyReadonlyArray1<'py, bool>,
) -> Option<[Bound<'py, PyArray1<i64>>; 2]> {
    let events =
        process.as_array().into_iter().zip(kind.as_array()).map(|(&process, &kind)| (process as usize, kind as u8));
    Some(pair_events(events, &clients.as_array().to_vec())?.map(|rows| rows.into_pyarray(kind.py())))
}

/// The bytes and lines read, the arrays of `Columns` in order, the rows with errors, and those errors.
type ParsedLines<'py> = (usize, i64, Vec<Bytes<'py>>, Vec<usize>, Bytes<'py>);

/// Parses the plain lines of `text` from `start`, a (byte offset, line number). See `Reader` for the other arguments.
#[pyfunction]
pub fn code_lines<'py>(
    py: Python<'py>,
    text: &[u8],
    start: (usize, i64),
    notation: &str,
    has_result_field: bool,
    failed_cas_is_ok: bool,
    mut tables: [PyRefMut<'py, Texts>; 5],
) -> PyResult<ParsedLines<'py>> {
    let notation = match notation {
        "json" => Notation::Json,
        "json-item" => Notation::JsonItem,
        "edn" => Notation::Edn,
        "log" => Notation::Log,
        _ => return Err(PyValueError::new_err(format!("unknown notation '{notation}'"))),
    };
    let tables = tables.each_mut().map(|table| &mut table.0);
    let mut reader = Reader {
        notation,
        has_result_field,
        failed_cas_is_ok,
        tables,
        columns: Columns::default(),
        uninterned: List::default(),
    };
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
