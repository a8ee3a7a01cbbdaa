"""Antecedents for claims about shards, and the fault isolation checker."""

from __future__ import annotations

import dataclasses

from msgspec.structs import replace

from ...checkers.runs.timeline import Timeline
from ...checkers.verdict import Undecided, Verdict
from ...histories.event import Event, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...impl.sharding.spans import SpanMap, initial_spans
from ..cap.checkers.availability import Availability
from ..parameters import client_timeout_ns, setting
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


def requests_during_outage(evidence: Evidence) -> int:
    """Count the operations invoked while some node was down."""
    outages = [interval for intervals in Timeline(evidence).down.values() for interval in intervals]
    return sum(
        any(outage.begin_ns <= (operation.invoked_ns or 0) < outage.end_ns for outage in outages)
        for operation in evidence.history.operations
    )


def is_not_move(operation: Operation, _evidence: Evidence) -> bool:
    """Return whether the operation must succeed. A repeated move would make the next request for its keys fail."""
    return operation.action != "move"


def check_fault_isolation(evidence: Evidence) -> Verdict:
    """Check that requests for a key on a live shard succeed within the client timeout, even if other shards are down.

    A key is checked only until it first migrates. After that, a client may have to contact its previous owner. A
    run that ends while a request is pending is extended.
    """
    nodes = evidence.trace.nodes
    shards = SpanMap(initial_spans(nodes, setting(evidence, "span_size")))

    def with_owner(event: Event) -> Event:
        if not event.is_client or not isinstance(event.key, int):
            return event
        return replace(event, node=shards.of(event.key).owner or None)

    history = History.of_events(map(with_owner, before_migration(evidence)), header=evidence.history.header)
    verdict = Availability(bound_ns=client_timeout_ns(evidence), nodes=nodes).check(history)
    if isinstance(verdict, Undecided) and any(each.completion is None for each in history.operations):
        return dataclasses.replace(verdict, until_ns=Timeline(evidence).ended_ns + client_timeout_ns(evidence))
    return verdict
