"""Samples of Hypothesis strategies. This module is imported only if needed, because Hypothesis is slow to import."""

from __future__ import annotations

import warnings
from tempfile import TemporaryDirectory
from typing import Any, Final

import hypothesis
from hypothesis import strategies

from ....histories.errors import IncompatibleLibrary
from ..hypothesis_api import store_files_in

SAMPLE_SIZE: Final = 50


def sample_type(annotation: Any, seed: int) -> list[Any]:
    """Return values of a type, or none if Hypothesis cannot build them."""
    try:
        return sample(strategies.deferred(lambda: strategies.from_type(annotation)), seed)
    except IncompatibleLibrary:
        raise
    except Exception:  # noqa: BLE001  # a constructor may raise anything
        return []


def sample(strategy: strategies.SearchStrategy[Any], seed: int) -> list[Any]:
    """Return values of a strategy. Its exceptions propagate."""
    values: list[Any] = []

    @hypothesis.seed(seed)
    @hypothesis.settings(
        database=None,
        deadline=None,
        max_examples=SAMPLE_SIZE,
        phases=[hypothesis.Phase.generate],
        suppress_health_check=list(hypothesis.HealthCheck),
        verbosity=hypothesis.Verbosity.quiet,
    )
    @hypothesis.given(strategy)
    def collect(value: Any) -> None:
        values.append(value)

    with TemporaryDirectory() as folder, store_files_in(folder), warnings.catch_warnings(action="ignore"):
        collect()
    return values
