"""Invariant checkers, which test a rule in one pass over a history, without a search."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from .bank import Bank
from .counter import Counter
from .echo import Echo
from .final_sums import FinalSums
from .grow_only import GrowOnly
from .ids import UniqueIds
from .invariant import Invariant, ScanResult
from .logs import Logs
from .long_fork import LongFork
from .monotonic import MonotonicKeys
from .queues import Queue, TotalQueue
from .range_queries import RangeQueries
from .sets import Set, SetFull
from .write_order import WriteOrder

__all__ = [
    "INVARIANTS",
    "Bank",
    "Counter",
    "Echo",
    "FinalSums",
    "GrowOnly",
    "Invariant",
    "Logs",
    "LongFork",
    "MonotonicKeys",
    "Queue",
    "RangeQueries",
    "ScanResult",
    "Set",
    "SetFull",
    "TotalQueue",
    "UniqueIds",
    "WriteOrder",
]

INVARIANTS: Final[Mapping[str, Callable[..., Invariant]]] = {
    checker.name: checker
    for checker in (
        Bank,
        Counter,
        Echo,
        FinalSums,
        GrowOnly,
        Logs,
        LongFork,
        MonotonicKeys,
        Queue,
        RangeQueries,
        Set,
        SetFull,
        TotalQueue,
        UniqueIds,
        WriteOrder,
    )
}
"""A factory for each checker with its default settings, by name."""
