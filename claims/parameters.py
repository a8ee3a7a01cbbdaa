"""The parameters of runs: those that systems share, and how a history tells those of its run."""

from __future__ import annotations

from typing import Any, Final

from ..histories.evidence import Evidence
from ..impl.node import MS

USUAL_FAULTS: Final = frozenset({"loss", "duplication", "delay", "partition", "crash"})
"""What every system of the guide has to bear."""

LOG_SETTINGS: Final = {
    "election_min_ns": 50 * MS,
    "election_max_ns": 100 * MS,
    "heartbeat_ns": 17 * MS,
    "retry_ns": 100 * MS,
    "sessions_max": 1000,
    "snapshot_every": 20,
}
"""Of a replicated log with a leader."""


def setting(evidence: Evidence, name: str) -> int:
    """A parameter of the system."""
    told: Any = evidence.history.header.extra
    return int(told["settings"][name])


def client_timeout_ns(evidence: Evidence) -> int:
    """How long clients wait for an answer."""
    told: Any = evidence.history.header.extra
    return int(told["client_timeout_ns"])
