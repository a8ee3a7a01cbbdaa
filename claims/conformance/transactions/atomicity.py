"""The checker of atomicity and durability that needs no notes.

A weak isolation level lets a read miss committed writes, so it does not rule out their loss. A read of all lists after
the recovery shows which appends took effect.
"""

from __future__ import annotations

from typing import Any

from ....checkers.runs.timeline import FOREVER, Timeline
from ....checkers.verdict import Anomaly, Verdict, conclude
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ...cited_operations import anomaly_from_operations
from ..recovery import recovery_bound_ns


def _steps(steps: Any, action: str) -> list[tuple[int, Any]]:
    return [(key, value) for each, key, value in steps if each == action]


def check_all_or_nothing(evidence: Evidence) -> Verdict:
    """Check that a read after the recovery has all appends of a committed transaction, and all or none of any other."""
    heal_ns, operations = Timeline(evidence).heal_ns, evidence.history.operations
    writers = [each for each in operations if _steps(each.argument, "append")]
    last_ns = max([FOREVER if heal_ns is None else heal_ns, *(each.completed_ns or FOREVER for each in writers)])
    settled_ns = last_ns + recovery_bound_ns(evidence)
    reads = [each for each in operations if each.outcome is Kind.OK and (each.invoked_ns or 0) >= settled_ns]
    anomalies = (_find_missing_append(writer, read) for read in reads for writer in writers)
    is_at_risk = reads and any(writer.outcome is Kind.OK for writer in writers)
    return conclude(
        next(filter(None, anomalies), None),
        vacuous="" if is_at_risk else "no read after the recovery followed a committed append",
        checker="all-or-nothing",
        operations=len(writers),
    )


def _find_missing_append(writer: Operation, read: Operation) -> Anomaly | None:
    lists = {key: value if isinstance(value, tuple) else () for key, value in _steps(read.result, "r")}
    appends = [(key, element) for key, element in _steps(writer.argument, "append") if key in lists]
    missing = [(key, element) for key, element in appends if element not in lists[key]]
    is_partial = len(missing) < len(appends)
    if not missing or not (is_partial or writer.outcome is Kind.OK):
        return None
    key, element = missing[0]
    kind, subject = ("partial-commit", "took effect in part") if is_partial else ("lost-commit", "committed")
    headline = f"A transaction {subject}, but after the recovery, key {key} lacks its element {element}."
    return anomaly_from_operations(kind, headline, [writer, read])
