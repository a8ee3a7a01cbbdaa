"""Scopes for model checking the two-phase commit implementation."""

from __future__ import annotations

from typing import Final

from ...impl.node import Invocation, Value
from .scope import Scope


def _txn(coordinator: str, *steps: Value) -> list[Invocation]:
    """Return the operations of a client with one transaction. Key 0 is stored on n1, key 1 on n2."""
    return [Invocation("txn", argument=steps, node=coordinator)]


CROSS_SHARD_TXN: Final = _txn("n1", ("w", 0, 1), ("r", 1, None), ("w", 1, 2))
COMMITMENT: Final = ("txn.strictly_serializable", "txn.ac1", "txn.ac2", "txn.ac3", "txn.refines")

ZERO_TIMEOUTS: Final = {"retry_ns": 0, "vote_ns": 0}
"""Settings with which a coordinator aborts at its first tick, and no tick advances a clock."""

SCOPES: Final = (
    Scope(
        name="commit",
        bounds={"nodes": 2, "crashes": 1, "timers": 1},
        clients=(CROSS_SHARD_TXN, _txn("n2", ("r", 1, None), ("w", 1, 3))),
        settings=ZERO_TIMEOUTS,
        claims=COMMITMENT,
    ),
    Scope(
        name="crossing",
        bounds={"nodes": 2, "crashes": 1, "timers": 0},
        clients=(CROSS_SHARD_TXN, _txn("n2", ("r", 0, None), ("w", 1, 3))),
        claims=COMMITMENT,
    ),
)
