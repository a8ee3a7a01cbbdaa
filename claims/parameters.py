"""Settings that several systems share, and access to the settings recorded in a history."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from ..histories.evidence import Evidence
from ..impl.node import MS, Rng

USUAL_FAULTS: Final = frozenset({"loss", "duplication", "delay", "partition", "crash"})
"""The fault kinds that every system of the guide must tolerate."""

SUITE_FAULTS: Final = USUAL_FAULTS | {"reordering", "crash-loop", "pause", "delivery-after-restart"}
"""The fault kinds that the default budgets of the suites for stores and for consensus share."""

LOG_SETTINGS: Final = {
    "election_min_ns": 50 * MS,
    "election_max_ns": 100 * MS,
    "heartbeat_ns": 17 * MS,
    "retry_ns": 100 * MS,
    "sessions_max": 1000,
    "snapshot_every": 20,
}
"""Default settings of a leader-based replicated log."""

RAFT_RANGES: Final[Mapping[str, Callable[[Rng], Any]]] = {
    "snapshot_every": lambda rng: rng.choice((0, 1, 2, 3, 5, 5, 10, 20)),
    "batch_max": lambda rng: rng.choice((64, 64, 2, 1)),
    "window": lambda rng: rng.choice((8, 8, 1)),
    "pre_vote": lambda rng: rng.choice((True, True, False)),
    "check_quorum": lambda rng: rng.choice((True, True, False)),
}
"""The settings that vary in the systems that are built on Raft."""


def setting(evidence: Evidence, name: str) -> int:
    """Return a setting of the system in this run."""
    extra: Any = evidence.history.header.extra
    return int(extra["settings"][name])


def client_timeout_ns(evidence: Evidence) -> int:
    """Return the client timeout of this run."""
    extra: Any = evidence.history.header.extra
    return int(extra["client_timeout_ns"])
