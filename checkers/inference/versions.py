"""Inference of versioned key-value histories."""

from __future__ import annotations

from typing import Any

from ...histories.history import History
from ...specs.model import Model
from .result import InferenceResult


def infer_versioned(history: History, model: Model[Any] | None) -> InferenceResult | None:
    """Return the interpretation of a history of a versioned store, or None if it is not one."""
    del history, model
    return None
