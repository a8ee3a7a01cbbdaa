"""Entry point for the convergence models: eventual visibility and strong convergence."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ...histories.event import Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity
from ..reads_from.traced import READS, WRITES, Outside
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, conclude, finding_of
from .agreement import Convergent, Lossless, contested
from .appearance import DuplicateFree, PhantomFree
from .collection import Record
from .columns import converged
from .judging import OfCollections, counts
from .registers import RegisterRecord
from .times import times_of
from .witness import Ending

ADDS: Final = ("add", "broadcast")
REMOVES: Final = ("remove",)
READ: Final = "read"
IN_THE_END: Final[tuple[type[OfCollections], ...]] = (Lossless, Convergent)
_METHOD: Final = "final reads after quiescence, and every read checked against the adds"
EVER: Final[tuple[type[OfCollections], ...]] = (DuplicateFree, PhantomFree)


def decide(history: History, ids: Sequence[str], *, outside: Outside = "nothing") -> dict[str, Verdict]:
    """Return the verdict for each model in `ids`: `eventual.visibility` or `eventual.strong`.

    A collection has eventual visibility if, after quiescence, the final reads agree and reflect every acknowledged
    update, and no read returns a phantom or duplicate element. A register has it if the final reads agree, and return a
    written value if any write was acknowledged. A violation also refutes strong convergence. Upholding strong
    convergence requires replica states, which a history does not contain.

    Raises:
        MalformedHistory: The events cannot be paired.
    """
    visibility = _visibility(history, outside)
    return {name: visibility if name == "eventual.visibility" else _strong(visibility) for name in ids}


def _visibility(history: History, outside: Outside) -> Verdict:
    metadata: dict[str, Any] = {
        "checker": "convergence",
        "consistency": "eventual.visibility",
        "operations": len(history.pairing),
        "notes": history.remarks,
    }
    if outside == "nothing" and (found := converged(history, adds=ADDS, read=READ)) is not None:
        evidence = {**found.counts, **found.times.evidence()}
        return Upheld(**metadata, method=_METHOD, evidence=evidence, witness=_ending(found.shown))
    actions = {operation.action for operation in history.operations}
    if outside == "anything":
        excerpt = "not applicable: an excerpt may lack updates and does not establish quiescence"
        return Undecided(excerpt, **metadata)
    if actions <= {*ADDS, *REMOVES, READ} and not any(map(_is_odd, history.operations)):
        return _of_collections(history, outside, metadata)
    if actions <= {*WRITES, *READS}:
        return _of_registers(history, outside, metadata)
    unsupported = next(
        each for each in history.operations if each.action not in {READ, *ADDS, *REMOVES} or _is_odd(each)
    )
    return Undecided(f"not applicable: {unsupported} is neither a collection nor a register operation", **metadata)


def _of_collections(history: History, outside: Outside, metadata: dict[str, Any]) -> Verdict:
    record = Record(history, adds=ADDS, removes=REMOVES, read=READ)
    metadata |= {
        "method": _METHOD,
        "evidence": {**counts(record), **({"contested": contested(record)} if record.removes else {})},
        "notes": (*history.remarks, *_assumed(record, outside)),
    }
    reason = ""
    for checker in (checker(adds=ADDS, removes=REMOVES, read=READ) for checker in (*IN_THE_END, *EVER)):
        if outside == "start" and isinstance(checker, EVER):
            continue
        found = checker.look(record)
        if isinstance(found, Anomaly):
            return Refuted(checker.minimal(found, history), **metadata)
        reason = reason or found or ""
    if reason or not record.adds:
        return Undecided(reason or "no operation adds to the collection", is_vacuous=not reason, **metadata)
    times = times_of(record)
    metadata["evidence"] |= times.evidence()
    shown = {key: reads[0].elements for key, reads in record.finals.items()}
    return Upheld(**metadata, witness=_ending(shown))


def _of_registers(history: History, outside: Outside, metadata: dict[str, Any]) -> Verdict:
    registers = RegisterRecord(history, knows_start=outside == "nothing")
    finals = sum(map(len, registers.finals.values()))
    metadata |= {
        "method": "final reads after quiescence, checked against the writes",
        "evidence": {"writes": len(registers.writes), "final_reads": finals},
    }
    if outside == "start":
        metadata["notes"] = (*history.remarks, "a value that no operation wrote is assumed to be the initial value")
    found = registers.find()
    if found is None and registers.writes:
        return Upheld(**metadata, witness=registers.settled)
    if isinstance(found, Anomaly):
        return Refuted(found, **metadata)
    return conclude(doubt=found or "", vacuous="no operation writes", **metadata)


def _strong(visibility: Verdict) -> Verdict:
    """Derive the verdict on strong convergence from that on eventual visibility, which it implies."""
    if isinstance(visibility, Upheld):
        reason = "not applicable: needs replica states, which a trace records but a history does not"
        visibility = Undecided(reason, **finding_of(visibility, evidence={}))
    return replace(visibility, consistency="eventual.strong")


def _is_odd(operation: Operation) -> bool:
    """Return whether the operation is a read whose result is not a collection."""
    return operation.action == READ and not isinstance(operation.result, tuple | Missing | None)


def _assumed(record: Record, outside: Outside) -> tuple[str, ...]:
    """Return notes on the assumptions of the verdict."""
    notes = []
    nodeless = record.removes and any(each.node is None for each in (*record.adds, *record.removes))
    if nodeless:
        notes.append("a session without a named node is assumed to stay with one replica")
    if outside == "start":
        initial = {identity(element) for element in record.initial}
        unknown = {
            (read.key, element)
            for read in record.reads
            for element in read.shown - initial
            if (read.key, element) not in record.attempts
        }
        notes.append(f"{len(unknown)} elements that no operation added are assumed to be initial elements")
        notes.append("phantom and duplicate elements are not checked, because the initial state is unknown")
    return tuple(notes)


def _ending(shown: Mapping[Hashable, tuple[Value, ...]]) -> Ending:
    return Ending(shown, adds=ADDS, removes=REMOVES, read=READ)
