"""Remembers the cluster that a test used last, so that the pytest plugin can save it if the test fails.

That covers a cluster from any fixture. It also covers Hypothesis, which runs the shrunk example last.
Every pytest run imports this module, so it imports nothing else from upheld.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any


@dataclass
class Tracker:
    """The node id of a test, and the `SimulatedCluster` that it used last, or None."""

    test: str
    cluster: Any = None


_trackers: list[Tracker] = []
"""A stack, because a test may run pytest."""


@contextmanager
def tracking(test: str = "") -> Iterator[Tracker]:
    """Track the clusters that are used in the block."""
    _trackers.append(Tracker(test))
    try:
        yield _trackers[-1]
    finally:
        _trackers.pop()


def is_tracking() -> bool:
    """Return whether the plugin will save the run if the test fails."""
    return bool(_trackers)


def current_test() -> str:
    """Return the node id of the running test, or "" outside pytest."""
    return _trackers[-1].test if _trackers else ""


def track(cluster: object) -> None:
    """Record the cluster to save, or with None that there is none."""
    if _trackers:
        _trackers[-1].cluster = cluster
