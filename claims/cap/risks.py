"""Antecedents of the CAP claims: they count how often a run put a claim at risk."""

from __future__ import annotations

from ...checkers.runs.timeline import Timeline
from ...histories.event import Kind
from ...histories.evidence import Evidence


def acknowledged_in_partitions(evidence: Evidence, action: str) -> int:
    """Count the operations with this action that were acknowledged during a partition."""
    history = evidence.history
    times = [op.completed_ns for op in history.operations if op.action == action and op.outcome is Kind.OK]
    return sum(
        partition.begin_ns <= time_ns < partition.end_ns
        for partition in Timeline(evidence).partitions(evidence.trace.nodes)
        for time_ns in times
        if time_ns is not None
    )


def crashes_after(evidence: Evidence, action: str) -> int:
    """Count the crashes of nodes that had acknowledged an operation with this action."""
    acknowledged = [op for op in evidence.history.operations if op.action == action and op.outcome is Kind.OK]
    return sum(
        any(op.node == note.node and (op.completed_ns or 0) < note.time for op in acknowledged)
        for note in evidence.trace.of_kind("crash")
    )
