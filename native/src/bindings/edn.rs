//! Python bindings for converting plain EDN to JSON.

use pyo3::prelude::*;

use crate::edn::as_json;

/// Returns a JSON array of all forms in `text`, or None if one of them is not plain or is incomplete.
#[pyfunction]
pub fn edn_as_json(text: &str) -> Option<String> {
    as_json(text)
}
