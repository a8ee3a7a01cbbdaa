"""Antecedents for claims about shards, and the owners that fault isolation is checked against."""

from __future__ import annotations

from typing import Final

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...impl.sharding.spans import SpanMap, initial_spans
from ..conformance.sharding.claims import FaultIsolation
from ..parameters import setting
from .checkers.placement import before_migration


def crashes_after_creation(evidence: Evidence) -> int:
    """Count the crashes after the first successful create."""
    created = [
        operation.completed_ns or 0
        for operation in evidence.history.operations
        if operation.action == "create" and operation.outcome is Kind.OK
    ]
    return sum(note.time > min(created) for note in evidence.trace.of_kind("crash")) if created else 0


def migrations(evidence: Evidence) -> int:
    """Count the completed migrations of keys to another node."""
    return len(evidence.trace.of_kind("moved"))


def is_not_move(operation: Operation, _evidence: Evidence) -> bool:
    """Return whether the operation must succeed. A repeated move would make the next request for its keys fail."""
    return operation.action != "move"


def initial_owners(evidence: Evidence) -> dict[int, str]:
    """Return the owner of each operation's key, by invocation, until the key first migrates.

    After that, a client may have to contact its previous owner.
    """
    shards = SpanMap(initial_spans(evidence.trace.nodes, setting(evidence, "span_size")))
    owners = {
        each.invocation: shards.of(each.key).owner for each in before_migration(evidence) if isinstance(each.key, int)
    }
    return {invocation: owner for invocation, owner in owners.items() if owner}


check_fault_isolation: Final = FaultIsolation(initial_owners)
