"""The verdicts on the eventual visibility of maps and lists, with their coverage and notes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Operation
from ...histories.history import History
from ..reads_from.relation import Outside
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .anomalies import extent_of
from .edits import Edits
from .lists import ListRecord
from .maps import MapRecord
from .observed import NOTHING_UPDATED
from .replicas import STICKY, account_for_editors
from .uncovered import UNKNOWN_START, account_for_reads, cover_final_reads

__all__ = ["check_lists", "check_map"]

_ORDER: Final = (
    "the replicas agree on the order of the elements; whether it fits the positions of the edits is not checked"
)
_TARGETS: Final = "which element a delete by position removed is mostly unknown, so their number is checked"
_SIBLINGS: Final = "whether every concurrent put is among them is not checked, because a later put may have replaced it"


def check_map(history: History, outside: Outside, metadata: dict[str, Any]) -> Verdict:
    """Return the verdict on a history for which `is_map` holds. `metadata` has the common fields of the verdict."""
    record = MapRecord(history, is_initial_known=outside == "nothing")
    operations = record.operations
    reason = "still running when the first final read of their key began, so the final reads may differ in them"
    entries = account_for_reads("unsettled-writes", record.unsettled, reason, history)
    if operations.has_siblings and all(each.action != "contains" for each in history.operations):
        entries.append(CoverageEntry(kind="value", name="siblings", treatment="ignored", reason=_SIBLINGS))
    evidence = {"writes": len(operations.puts), "deletes": len(operations.deletes)}
    metadata |= {"method": "final reads after quiescence, checked against the puts and deletes", "evidence": evidence}
    return _conclude(record, history, (operations.reads, operations.updates), outside, metadata, entries=entries)


def check_lists(history: History, readings: Sequence[Edits], outside: Outside, metadata: dict[str, Any]) -> Verdict:
    """Return the verdict on a history of lists, given the readings of its edits."""
    record = ListRecord(history, readings, is_initial_known=outside == "nothing")
    edits = readings[0]
    blind = [each for each in record.updates if edits[each.invocation].count and not edits[each.invocation].removed]
    remedy = "; to have it checked, record what a delete removed as its result"
    entries = [
        CoverageEntry(kind="value", name="order", treatment="ignored", reason=_ORDER),
        *account_for_reads("deleted-elements", blind, _TARGETS + remedy, history),
    ]
    evidence = {"edits": len(record.updates)}
    metadata |= {"method": "final reads after quiescence, checked against the edits", "evidence": evidence}
    notes = (_ORDER, *[_TARGETS + remedy] * bool(blind))
    return _conclude(record, history, (record.reads, record.updates), outside, metadata, entries=entries, notes=notes)


def _conclude(
    record: MapRecord | ListRecord,
    history: History,
    operations: tuple[Sequence[Operation], Sequence[Operation]],
    outside: Outside,
    metadata: dict[str, Any],
    *,
    entries: list[CoverageEntry],
    notes: Sequence[str] = (),
) -> Verdict:
    """Run the check. `operations` are the reads and the updates, and `notes` qualify an upheld verdict."""
    result, (reads, updates) = record.find(), operations
    entries += account_for_editors(history, record.quiescence, reads, updates)
    if outside == "start":
        successful = {each.invocation: each for each in reads if each.outcome is Kind.OK}
        entries += account_for_reads("reads", [*successful.values()], UNKNOWN_START, history)
    metadata["coverage"] = cover_final_reads(history, reads, updates, result).with_entries(entries)
    metadata["evidence"]["final_reads"] = len({each.invocation for reads in record.finals.values() for each in reads})
    if isinstance(result, Anomaly):
        metadata["evidence"] |= extent_of(result)
        if result.kind == "missing-update" and any(each.node is None for each in updates):
            metadata["notes"] = (*metadata["notes"], STICKY)
        return Refuted(result, **metadata)
    if result is not None:
        return Undecided(result, **metadata)
    if not record.has_effective_update:
        return Undecided(NOTHING_UPDATED, is_vacuous=True, **metadata)
    metadata["notes"] = (*metadata["notes"], *notes)
    return Upheld(**metadata, witness=record.witness)
