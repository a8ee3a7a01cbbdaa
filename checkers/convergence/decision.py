"""Entry point for the convergence models: eventual visibility and strong convergence."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Map, Value, identity
from ..advice import Advice
from ..effects import ActionEffects
from ..evidence import require_evidence
from ..reads_from.relation import READS, WRITES, Outside
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, conclude, finding_fields
from .agreement import Convergent, KeepsObserved, Lossless, count_contested
from .anomalies import extent_of
from .base import CollectionChecker, counts
from .collection import CollectionHistory, is_broadcast
from .columns import check_converged
from .counter_reads import CounterReads
from .counters import COUNTER_UPDATES, by_counter, find_counter_violation
from .edits import Edits
from .elements import DuplicateFree, KeepsInitial, KeepsUnknownInitial, PhantomFree
from .final_reads import with_final_actions
from .latency import visibility_latencies
from .map_reads import is_map
from .observed import NOTHING_ADDED, NOTHING_UPDATED
from .registers import RegisterRecord
from .replicas import STICKY
from .uncovered import UNKNOWN_START, account_for_duplicates, account_for_reads, cover_final_reads
from .witness import FinalState
lazy from .verdicts import check_lists, check_map

ADDS: Final = ("add", "broadcast")
REMOVES: Final = ("remove",)
READ: Final = "read"
FINAL_READ_CHECKERS: Final[tuple[type[CollectionChecker], ...]] = (Lossless, Convergent, KeepsObserved)
_METHOD: Final = "final reads after quiescence, and every read checked against the adds"
EVERY_READ_CHECKERS: Final[tuple[type[CollectionChecker], ...]] = (DuplicateFree, PhantomFree, KeepsInitial)


def decide(
    history: History, ids: Sequence[str], *, outside: Outside = "nothing", edits: Sequence[Edits] = ()
) -> dict[str, Verdict]:
    """Return the verdict for each model in `ids`: `eventual.visibility` or `eventual.strong`.

    A collection has eventual visibility if, after quiescence, the final reads agree and reflect every update that was
    acknowledged or observed, and no read has a phantom or duplicate element or lacks an initial one. A register has it
    if the final reads agree, and return a written value if any write was acknowledged or observed. A counter has it if
    they agree and count every such addition. No read of either may return a value that the updates cannot produce.
    Maps and lists are described in `maps.py` and `lists.py`. A history of lists needs the readings of its `edits`.

    A violation also refutes strong convergence. Upholding that requires knowing which updates each replica had when it
    was read. Only a collection without removes reveals this, because a read of it lists the updates.

    Raises:
        MalformedHistory: The events cannot be paired.
    """
    history = with_final_actions(history)
    reads = READS | {"contains"}
    effects = ActionEffects({*history.columns.actions} - reads, reads)
    visibility = require_evidence(_visibility(history, outside, edits), history, effects)
    return {name: visibility if name == "eventual.visibility" else _strong(visibility) for name in ids}


def _visibility(history: History, outside: Outside, edits: Sequence[Edits]) -> Verdict:
    metadata: dict[str, Any] = {
        "checker": "convergence",
        "consistency": "eventual.visibility",
        "operations": len(history.pairing),
        "notes": history.remarks,
    }
    if outside == "nothing" and not edits and (converged := check_converged(history, adds=ADDS, read=READ)) is not None:
        evidence = {**converged.counts, **converged.times.evidence()}
        return Upheld(**metadata, method=_METHOD, evidence=evidence, witness=_witness(converged.shown))
    actions = {operation.action for operation in history.operations}
    if outside == "anything":
        reason = "not applicable: an excerpt may lack updates and does not establish quiescence"
        return Undecided(reason, **metadata)
    if edits or is_map(history, actions):
        return check_lists(history, edits, outside, metadata) if edits else check_map(history, outside, metadata)
    if actions <= {*ADDS, *REMOVES, READ} and not any(map(_is_scalar_read, history.operations)):
        return _check_collections(history, outside, metadata)
    if actions <= {*WRITES, *READS}:
        return _check_registers(history, outside, metadata)
    if actions <= {*COUNTER_UPDATES, READ} and all(map(_is_counter_operation, history.operations)):
        return _check_counters(history, outside, metadata)
    known = max(({READ, *ADDS, *REMOVES}, {*READS, *WRITES, "delete"}), key=lambda each: len(each & actions))
    unsupported = next(
        each for each in history.operations if each.action not in known or ("add" in known and _is_scalar_read(each))
    )
    reason = (
        f"not applicable: {unsupported} is not an operation on a set, map, list, register or counter like the others"
    )
    advice = Advice("map its action with --actions NAME=ACTION, or NAME=ignore if it changes nothing", "actions")
    return Undecided(reason, **metadata).advising(advice)


def _check_collections(history: History, outside: Outside, metadata: dict[str, Any]) -> Verdict:
    ignores_duplicates = is_broadcast({each.action for each in history.operations if each.action != READ})
    options: dict[str, Any] = {"adds": ADDS, "removes": REMOVES, "read": READ, "ignores_duplicates": ignores_duplicates}
    options["is_initial_known"] = outside == "nothing"
    record = CollectionHistory(history, **options)
    metadata |= {
        "method": _METHOD,
        "evidence": {**counts(record), **({"contested": count_contested(record)} if record.removes else {})},
        "notes": (*history.remarks, *_assumption_notes(record, outside)),
    }
    reason = ""
    every_read = (KeepsUnknownInitial,) if outside == "start" else EVERY_READ_CHECKERS
    for checker in (checker(**options) for checker in (*FINAL_READ_CHECKERS, *every_read)):
        result = checker.find_violation(record)
        if isinstance(result, Anomaly):
            metadata["evidence"] |= checker.measure(record) | extent_of(result)
            coverage = cover_final_reads(history, record.read_operations, record.updates, result)
            return Refuted(checker.shrink(result, history), **metadata, coverage=coverage)
        reason = reason or result or ""
    entries = account_for_duplicates(record.read_operations, history) if ignores_duplicates else []
    if outside == "start":
        entries += account_for_reads("reads", [each.operation for each in record.reads], UNKNOWN_START, history)
    metadata["coverage"] = cover_final_reads(history, record.read_operations, record.updates, None).with_entries(
        entries
    )
    if reason or not record.adds:
        return Undecided(reason or "no operation adds to the collection", is_vacuous=not reason, **metadata)
    if (
        all(element in record.unsettled or element[0] not in record.finals for element in record.additions)
        and record.additions
    ):
        return Undecided("no add completed before the final reads began", is_vacuous=True, **metadata)
    if not any(each.shown for each in record.reads) and not any(each.outcome is Kind.OK for each in record.updates):
        return Undecided(NOTHING_ADDED, is_vacuous=True, **metadata)
    latencies = visibility_latencies(record)
    metadata["evidence"] |= latencies.evidence()
    shown = {key: reads[0].elements for key, reads in record.finals.items()}
    if not ignores_duplicates and any(len(each.shown) < len(each.elements) for each in record.final_reads):
        metadata["notes"] += (
            "a final read has an element several times, which is allowed because it was added as often",
        )
    has_duplicates = any(entry.name == "duplicates" for entry in entries)
    witness = replace(_witness(shown), unsettled=record.unsettled, ignores_duplicates=has_duplicates)
    return Upheld(**metadata, witness=witness)


def _check_registers(history: History, outside: Outside, metadata: dict[str, Any]) -> Verdict:
    registers = RegisterRecord(history, is_initial_known=outside == "nothing")
    finals = sum(map(len, registers.finals.values()))
    metadata |= {
        "method": "final reads after quiescence, checked against the writes",
        "evidence": {"writes": len(registers.writes), "final_reads": finals},
    }
    if outside == "start":
        metadata["notes"] = (*history.remarks, "a value that no operation wrote is assumed to be the initial value")
    result = registers.find()
    metadata["coverage"] = cover_final_reads(history, registers.reads, registers.writes, result)
    if outside == "start":
        earlier = [each for each in registers.successful_reads if not registers.quiescence.is_final(each)]
        metadata["coverage"] = metadata["coverage"].with_entries(
            account_for_reads("earlier-reads", earlier, UNKNOWN_START, history)
        )
    if result is None and registers.has_effective_write:
        return Upheld(**metadata, witness=registers.final_values)
    if isinstance(result, Anomaly):
        metadata["evidence"] |= extent_of(result)
        return Refuted(result, **metadata)
    vacuous = NOTHING_UPDATED if registers.writes else "no operation writes"
    return conclude(undecided_reason=result or "", vacuous=vacuous, **metadata)


def _check_counters(history: History, outside: Outside, metadata: dict[str, Any]) -> Verdict:
    if outside == "start":
        return Undecided("not applicable: the final sum of a counter depends on its unknown initial value", **metadata)
    updates = [each for each in history.operations if each.action != READ]
    reads = by_counter([each for each in history.operations if each.action == READ], updates)
    result, sums = find_counter_violation(history, reads, updates), CounterReads(history, reads, updates)
    if not isinstance(result, Anomaly):
        result = sums.find_violation() or result
    metadata |= {
        "method": "final reads after quiescence, checked against the additions",
        "evidence": {"adds": len(updates), "reads": len(reads)},
        "coverage": cover_final_reads(history, reads, updates, result).with_entries(sums.entries()),
    }
    if isinstance(result, Anomaly):
        metadata["evidence"] |= extent_of(result)
        return Refuted(result, **metadata)
    return conclude(
        undecided_reason=result or "", vacuous="" if sums.has_effective_update else NOTHING_UPDATED, **metadata
    )


def _strong(visibility: Verdict) -> Verdict:
    """Derive the verdict on strong convergence from that on eventual visibility, which it implies."""
    if isinstance(visibility, Upheld) and (
        not isinstance(visibility.witness, FinalState) or "removes" in visibility.evidence
    ):
        reason = (
            "not applicable: needs replica states, which a trace records but a history does not; "
            "pass --consistency eventual to check only that the final reads converge"
        )
        visibility = Undecided(reason, **finding_fields(visibility, evidence={}))
    return replace(visibility, consistency="eventual.strong")


def _is_counter_operation(operation: Operation) -> bool:
    value = operation.result if operation.action == READ else operation.argument
    if isinstance(value, Map) and operation.action == READ and operation.key is None:
        return all(type(each) is int for each in value.values())
    return type(value) is int or isinstance(value, Missing | None)


def _is_scalar_read(operation: Operation) -> bool:
    """Return whether the operation is a read whose result is not a collection."""
    return operation.action == READ and not isinstance(operation.result, tuple | Missing | None)


def _assumption_notes(record: CollectionHistory, outside: Outside) -> tuple[str, ...]:
    """Return notes on the assumptions of the verdict."""
    notes = []
    nodeless = record.removes and any(each.node is None for each in record.updates)
    if nodeless:
        notes.append(STICKY)
    if outside == "start":
        initial = {identity(element) for element in record.initial}
        unknown = {
            (read.key, element)
            for read in record.reads
            for element in read.shown - initial
            if (read.key, element) not in record.additions
        }
        elements = (
            "1 element that no operation added is"
            if len(unknown) == 1
            else f"{len(unknown)} elements that no operation added are"
        )
        notes.append(f"{elements} assumed to be in the initial state")
        notes.append("phantom and duplicate elements are not checked, because the initial state is unknown")
    return tuple(notes)


def _witness(shown: Mapping[Hashable, tuple[Value, ...]]) -> FinalState:
    return FinalState(shown, adds=ADDS, removes=REMOVES, read=READ)
