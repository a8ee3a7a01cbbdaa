"""The job that recomputes one stored model checking result."""

from __future__ import annotations

import tempfile
from pathlib import Path

from upheld.claims.exhaustive.exhaust import exhaust
from upheld.claims.exhaustive.scoping import resolve_scope
from upheld.claims.exhaustive.stored import StoredSearch, sources_of
from upheld.claims.registry import open_registry
from upheld.harness.campaigns.store import Store
from upheld.harness.exhaustive.schedule import ScheduledPlan
from upheld.harness.exhaustive.search import SearchOptions


def search_scope(system: str, scope: str, _seed: int) -> tuple[str, StoredSearch]:
    """Model-check one scope in a worker, and return the overall verdict and the result to store."""
    registry = open_registry()
    problem = resolve_scope(ScheduledPlan(system=system, schedule=()), registry, scope)
    with tempfile.TemporaryDirectory() as folder:
        result = exhaust(problem, SearchOptions(), Store(Path(folder)))
    return result.verdict, result.to_stored(sources_of(system, registry))
