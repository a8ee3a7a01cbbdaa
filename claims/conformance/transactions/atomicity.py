"""The checker of atomicity and durability that needs no notes, and the evidence that transactions span shards.

A weak isolation level lets a read miss committed writes, so it does not rule out their loss. A read of all lists after
the recovery shows which appends took effect.
"""

from __future__ import annotations

from typing import Any, Final

from ....checkers.coverage import add_entries
from ....checkers.grouping import group_by
from ....checkers.runs.timeline import FOREVER, Timeline
from ....checkers.verdict import Anomaly, Upheld, Verdict, conclude
from ....harness.campaigns.features import Feature
from ....histories.coverage import CoverageEntry
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ...cited_operations import anomaly_from_operations
from ..recovery import recovery_bound_ns


def _cross_shard_commits(evidence: Evidence) -> int:
    """Count the committed transactions on which several nodes voted."""
    trace = evidence.trace
    committed = {note.fact("transaction") for note in trace.of_kind("concluded") if note.fact("decision") == "commit"}
    votes = group_by(trace.of_kind("prepared"), lambda note: note.fact("transaction"))
    return sum(name in committed and len({note.node for note in notes}) > 1 for name, notes in votes.items())


CROSS_SHARD: Final = Feature(
    name="cross-shard-commit",
    uses=_cross_shard_commits,
    reason="according to the notes, no transaction committed with the votes of two nodes",
    remedy="spread the keys over the nodes, and record `prepared` at every participant",
)
UNKNOWN_SHARDS: Final = CoverageEntry(
    kind="caveat",
    name="runs without the note `prepared` do not show that a transaction spanned shards",
    treatment="ignored",
)


def _steps(steps: Any, action: str) -> list[tuple[int, Any]]:
    return [(key, value) for each, key, value in steps if each == action]


def check_all_or_nothing(evidence: Evidence) -> Verdict:
    """Check that a read after the recovery has all or none of a transaction's appends, as its outcome requires."""
    heal_ns, operations = Timeline(evidence).heal_ns, evidence.history.operations
    writers = [each for each in operations if _steps(each.argument, "append")]
    last_ns = max([FOREVER if heal_ns is None else heal_ns, *(each.completed_ns or FOREVER for each in writers)])
    settled_ns = last_ns + recovery_bound_ns(evidence)
    reads = [each for each in operations if each.outcome is Kind.OK and (each.invoked_ns or 0) >= settled_ns]
    anomalies = (_find_wrong_effect(writer, read) for read in reads for writer in writers)
    is_at_risk = reads and any(writer.outcome is Kind.OK for writer in writers)
    verdict = conclude(
        next(filter(None, anomalies), None),
        vacuous="" if is_at_risk else "no read after the recovery followed a committed append",
        checker="all-or-nothing",
        operations=len(writers),
    )
    lacks_votes = isinstance(verdict, Upheld) and not evidence.trace.of_kind("prepared")
    return add_entries(verdict, [UNKNOWN_SHARDS]) if lacks_votes else verdict


def _find_wrong_effect(writer: Operation, read: Operation) -> Anomaly | None:
    lists = {key: value if isinstance(value, tuple) else () for key, value in _steps(read.result, "r")}
    appends = [(key, element) for key, element in _steps(writer.argument, "append") if key in lists]
    missing = [(key, element) for key, element in appends if element not in lists[key]]
    took_effect = len(missing) < len(appends)
    if took_effect and writer.outcome is Kind.FAIL:
        return anomaly_from_operations("aborted-append", "A transaction aborted, but took effect.", [writer, read])
    if not missing or not (took_effect or writer.outcome is Kind.OK):
        return None
    key, element = missing[0]
    kind, subject = ("partial-commit", "took effect in part") if took_effect else ("lost-commit", "committed")
    headline = f"A transaction {subject}, but after the recovery, key {key} lacks its element {element}."
    return anomaly_from_operations(kind, headline, [writer, read])
