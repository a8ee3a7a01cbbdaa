"""The scopes of our own systems."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ...checkers.traces.refines import Refines
from ...impl.node import MS, Invocation, Value
from ...specs.maps.raft_elections import MAP as ELECTIONS
from ..claim import Claim
from ..consensus import raft
from ..consensus.risks import elections
from .scope import Scope


def _txn(coordinator: str, *steps: Value) -> list[Invocation]:
    """A client with one transaction. Key 0 lives on n1, key 1 on n2."""
    return [Invocation("txn", argument=steps, node=coordinator)]


ON_BOTH: Final = _txn("n1", ("w", 0, 1), ("r", 1, None), ("w", 1, 2))
COMMITMENT: Final = ("txn.strictly_serializable", "txn.ac1", "txn.ac2", "txn.ac3", "txn.refines")

IMPATIENT: Final = {"retry_ns": 0, "vote_ns": 0}
"""A coordinator aborts at its first tick, and no tick moves a clock."""

ELECTION: Final = (
    "raft.election_safety",
    Claim(
        id="raft.refines_election",
        chapter="consensus",
        statement="All elections are runs of the election that is specified.",
        source=f"{raft.RAFT}, 5.2",
        by=raft.trials(Refines(ELECTIONS)),
        antecedent=elections,
        variants=("reference",),
    ),
)

ONE_TIMEOUT: Final = {"election_min_ns": 50 * MS, "election_max_ns": 50 * MS}
"""Timers fire in every order anyway; with this, no node rolls dice for them."""

SCOPES: Final[Mapping[str, tuple[Scope, ...]]] = {
    "transactions": (
        Scope(
            name="commit",
            bounds={"nodes": 2, "crashes": 1, "timers": 1},
            clients=(ON_BOTH, _txn("n2", ("r", 1, None), ("w", 1, 3))),
            settings=IMPATIENT,
            claims=COMMITMENT,
        ),
        Scope(
            name="crossing",
            bounds={"nodes": 2, "crashes": 1, "timers": 0},
            clients=(ON_BOTH, _txn("n2", ("r", 0, None), ("w", 1, 3))),
            claims=COMMITMENT,
        ),
    ),
    "raft-kv": (
        Scope(
            name="election",
            bounds={"nodes": 3, "terms": 2, "crashes": 1, "timers": 2},
            clients=(),
            settings={**ONE_TIMEOUT, "pre_vote": False},
            claims=ELECTION,
        ),
        Scope(
            name="pre-vote",
            bounds={"nodes": 3, "terms": 2, "crashes": 0, "timers": 2},
            clients=(),
            settings=ONE_TIMEOUT,
            claims=ELECTION,
        ),
    ),
}
"""By system."""
