"""Variants of linearizability: strict, durable, local and set-linearizability.

See docs/reference/check-consistency.md.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final

import numpy as np
from msgspec import structs

from ...histories.columnar.columns import ABSENT
from ...histories.columnar.pairing import Pairing
from ...histories.event import MISSING, Event, Kind, Missing, Process
from ...histories.fault_traits import traits_of
from ...histories.history import History
from ...histories.values import identity, to_json
from ...specs.initial_state import with_initial_state
from ...specs.objects.bounded_queue import BoundedQueue
from ...specs.objects.queue import Queue
from ..verdict import Refuted, Upheld, Verdict, is_vacuous, undecided_on
from .check import LinearizabilityCheck
from .prepare import call_of
from .set_linearizability import check_set_linearizability


class _CrashBoundedHistory(History):
    """A history in which an `info` event is a client crash, after which its operation can no longer take effect."""

    @cached_property
    def pairing(self) -> Pairing:
        """The client operations. Only those without any completion event stay open forever."""
        pairing = super().pairing
        return structs.replace(
            pairing, ended=np.where(pairing.completion == ABSENT, ABSENT, self._positions[pairing.completion])
        )


def _with_crash_events(history: History, crashes: Collection[int]) -> History:
    """Return the history with an `info` event for each pending operation at each of these crashes of the whole system."""
    if not crashes:
        return history
    pending = {each.invocation: each.completion for each in history.operations if each.is_pending}
    events, open_invocations, moved = list[Event](), dict[Process, Event](), set[int | None]()
    for event in history.in_order():
        if event.index in moved:
            continue
        events.append(event)
        open_invocations.pop(event.process, None)
        if event.index in pending:
            open_invocations[event.process] = event
        elif event.index in crashes:
            events += [structs.replace(each, kind=Kind.INFO, time=event.time) for each in open_invocations.values()]
            moved.update(pending[each.index] for each in open_invocations.values())
            open_invocations.clear()
    return History.of_events(events, header=history.header, notes=history.notes) if moved else history


def strict(checker: LinearizabilityCheck, history: History) -> Verdict:
    """Check strict linearizability: an interrupted operation takes effect before the crash or never.

    Source: Aguilera and Frolund, 2003.
    """
    faults = list(history.nemesis())
    crashes = {each.index for each in faults if each.action == "crash" and each.value in {None, MISSING}}
    verdict = _check_strictly(checker, _with_crash_events(history, crashes))
    possible = {each.index: each.action for each in faults if _may_be_crash(each)}
    if not possible or not isinstance(verdict, Upheld):
        return verdict
    # A crash only removes linearizations, so a pass with all possible crashes holds for any of them.
    if isinstance(_check_strictly(checker, _with_crash_events(history, {*crashes, *possible})), Upheld):
        return verdict
    kinds = ", ".join(map(repr, sorted(set(possible.values()))))
    return undecided_on(
        history,
        f"the verdict depends on whether a fault ({kinds}) crashed the whole system; "
        "if it did, record it as `crash` without a value, and otherwise remove it",
    )


def _may_be_crash(event: Event) -> bool:
    """Return whether a nemesis event starts a fault whose effect on the nodes is unknown, whatever its value."""
    is_end = event.action == "heal" or event.action.startswith("undo-")
    return event.process == "nemesis" and not is_end and traits_of(event.action).node == "unknown"


def _check_strictly(checker: LinearizabilityCheck, history: History) -> Verdict:
    verdict = checker.decide(history)
    if isinstance(verdict, Refuted) or not np.any(
        (history.pairing.ended == ABSENT) & (history.pairing.completion != ABSENT)
    ):
        return verdict
    if not history.keeps_own_order:
        return undecided_on(history, "not applicable: the clock skew is too large to determine what preceded a crash")
    cut = _CrashBoundedHistory(
        history.columns, header=history.header, notes=history.notes, path=history.path, lines=history.lines
    )
    verdict = checker.decide(cut)
    return replace(
        verdict,
        notes=(*verdict.notes, "an info event is treated as a crash: its operation took effect before it, or never"),
    )


def local(checker: LinearizabilityCheck, history: History) -> Verdict:
    """Check local linearizability: each producer's elements, with all empty takes, are linearizable by themselves.

    Source: Haas et al., 2016.
    """
    model = None if checker.model is None else with_initial_state(checker.model, history)
    if not isinstance(model, Queue) or isinstance(model, BoundedQueue) or model.initial():
        return undecided_on(
            history, "not applicable: local linearizability needs an unbounded container that starts empty"
        )
    producers: dict[object, Process] = {}
    elements = []
    for each in history.operations:
        added = model.puts(call_of(model, each))
        elements.append(identity((each.key, *(added or ([] if isinstance(each.result, Missing) else [each.result])))))
        if added and producers.setdefault(elements[-1], each.process) != each.process:
            return undecided_on(history, f"not applicable: two processes add {to_json(each.argument)}")
    verdicts = []
    for producer in dict.fromkeys(producers.values()) or [None]:
        pairs = zip(history.operations, elements, strict=True)
        verdict = checker.decide(
            history.only(each for each, element in pairs if producers.get(element, producer) == producer)
        )
        if isinstance(verdict, Refuted):
            return verdict
        verdicts.append(verdict)
    return _combine_verdicts(verdicts, history)


def _combine_verdicts(verdicts: Sequence[Verdict], history: History) -> Verdict:
    """Combine the verdicts for all producers, none of which is refuted."""
    upheld = [each for each in verdicts if isinstance(each, Upheld)]
    undecided = [each for each in verdicts if not isinstance(each, Upheld) and not is_vacuous(each)]
    if undecided or not upheld:
        return (undecided or verdicts)[0]
    pending_takes = [
        each.invocation for verdict in upheld for each in verdict.witness if each.is_pending and each.argument is None
    ]
    if len(set(pending_takes)) < len(pending_takes):
        return undecided_on(history, "one pending take is needed for the elements of two producers")
    witness, evidence = tuple(each.witness for each in upheld), {"producers": len(verdicts)}
    return replace(
        upheld[0], witness=witness, operations=len(history.pairing), evidence=evidence, notes=history.remarks
    )


CONDITIONS: Final[Mapping[str, Callable[[LinearizabilityCheck, History], Verdict]]] = {
    "strict": strict,
    # An operation that a crash interrupts is pending (Izraelevitz, Mendes and Scott, 2016).
    "durable": LinearizabilityCheck.decide,
    "local": local,
    "set": check_set_linearizability,
}

MEANINGS: Final = {
    "strict": "linearizable, and an operation that a crash interrupts takes effect before the crash or never",
    "durable": "linearizable across crashes; an interrupted operation may take effect at any later time",
    "local": "the elements of each producer, with all empty takes, are linearizable by themselves",
    "set": "linearizable, except that several operations may take effect at the same instant",
}
"""What each of the `CONDITIONS` requires."""


def check_condition(condition: str, checker: LinearizabilityCheck, history: History) -> Verdict:
    """Check `history` under one of the `CONDITIONS`."""
    verdict = checker.require_evidence(CONDITIONS[condition](checker, history), history)
    return replace(verdict, checker=f"{condition}-linearizability")
