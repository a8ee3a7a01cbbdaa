"""The job that recomputes one stored model checking result. It is in the package so that worker processes can import it."""

from __future__ import annotations

import tempfile
from pathlib import Path

from ...harness.campaigns.store import Store
from ...harness.exhaustive.schedule import ScheduledPlan
from ...harness.exhaustive.search import SearchOptions
from ..registry import open_registry
from .exhaust import exhaust
from .scoping import resolve_scope
from .stored import StoredSearch, sources_of


def search_scope(system: str, scope: str, _seed: int) -> tuple[str, StoredSearch]:
    """Model-check one scope in a worker, and return the overall verdict and the result to store."""
    registry = open_registry()
    problem = resolve_scope(ScheduledPlan(system=system, schedule=()), registry, scope)
    with tempfile.TemporaryDirectory() as folder:
        result = exhaust(problem, SearchOptions(), Store(Path(folder)))
    return result.verdict, result.to_stored(sources_of(system, registry))
