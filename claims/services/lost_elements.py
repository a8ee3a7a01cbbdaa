"""Decides whether an element that one of Jepsen's set checkers calls lost may only have been on its way."""

from __future__ import annotations

from ...checkers.convergence.final_reads import FinalReads
from ...checkers.invariants.sets import LOST, Set, SetFull
from ...checkers.verdict import Refuted
from ...histories.event import Kind
from ...histories.history import History


def is_lost_element(verdict: Refuted) -> bool:
    """Return whether `set-full` or `jepsen-set` found a lost element, and did not do so for a consistency model."""
    return verdict.checker in {Set.name, SetFull.name} and not verdict.consistency and verdict.anomaly.kind == LOST


def may_be_lag(verdict: Refuted, history: History) -> bool:
    """Return whether the verdict is about a lost element that no final read was obliged to return.

    These checkers take the last read for final, even if it precedes the add. A correct service has such a history if
    its final reads fail, or if shrinking removes them.
    """
    if not is_lost_element(verdict):
        return False
    anomaly = verdict.anomaly
    finals = FinalReads(history)
    adds = [each for each in anomaly.operations if each.action == "add" and each.outcome is Kind.OK]
    final_reads = [each for each in anomaly.operations if each.action == "read" and each in finals]
    return not any(all(add.precedes(read) for add in adds) for read in final_reads)
