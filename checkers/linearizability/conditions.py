"""Variants of linearizability: for objects that outlive crashes, keep the order of each producer alone, or serve several at once."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final

import numpy as np
from msgspec import structs

from ...histories.columns import ABSENT
from ...histories.event import MISSING, Event, Kind, Missing, Process
from ...histories.history import History
from ...histories.pairing import Pairing
from ...histories.values import identity, to_json
from ...specs.model import started
from ...specs.objects.bounded_queue import BoundedQueue
from ...specs.objects.queue import Queue
from ..verdict import Refuted, Upheld, Verdict, is_vacuous, undecided_on
from .check import Linearizable
from .prepare import call_of
from .together import in_sets


class _CutOff(History):
    """A history in which an `info` is the crash of its client, and the end of the time in which its operation may take effect."""

    @cached_property
    def pairing(self) -> Pairing:
        """The operations of clients; only those never end that have no completion at all."""
        told = super().pairing
        return structs.replace(told, ended=np.where(told.completion == ABSENT, ABSENT, self._places[told.completion]))


def _with_crashes_told(history: History) -> History:
    """Where a crash of everything is recorded, each open operation that gets no answer has its `info` there."""
    crashes = {each.index for each in history.nemesis() if each.action == "crash" and each.value in {None, MISSING}}
    if not crashes:
        return history
    unanswered = {each.invocation: each.completion for each in history.operations if each.is_pending}
    events, waiting, told = list[Event](), dict[Process, Event](), set[int | None]()
    for event in history.in_order():
        if event.index in told:
            continue
        events.append(event)
        waiting.pop(event.process, None)
        if event.index in unanswered:
            waiting[event.process] = event
        elif event.index in crashes:
            events += [structs.replace(each, kind=Kind.INFO, time=event.time) for each in waiting.values()]
            told.update(unanswered[each.index] for each in waiting.values())
            waiting.clear()
    return History.of_events(events, header=history.header, notes=history.notes) if told else history


def strict(checker: Linearizable, history: History) -> Verdict:
    """An operation takes effect before the crash that cuts it off, or never (Aguilera and Frolund, 2003)."""
    history = _with_crashes_told(history)
    verdict = checker.check(history)
    if isinstance(verdict, Refuted) or not np.any(
        (history.pairing.ended == ABSENT) & (history.pairing.completion != ABSENT)
    ):
        return verdict
    if not history.keeps_own_order:
        return undecided_on(history, "not applicable: the clocks are too far apart to tell what came before a crash")
    cut = _CutOff(history.columns, header=history.header, notes=history.notes, path=history.path, lines=history.lines)
    verdict = checker.check(cut)
    return replace(
        verdict, notes=(*verdict.notes, "an info is taken for a crash: its operation took effect before it, or never")
    )


def local(checker: Linearizable, history: History) -> Verdict:
    """The elements of each producer are linearizable by themselves, with all that found nothing (Haas et al., 2016)."""
    model = None if checker.model is None else started(checker.model, history)
    if not isinstance(model, Queue) or isinstance(model, BoundedQueue) or model.initial():
        return undecided_on(history, "not applicable: it is about containers that begin empty and have no bounds")
    producers: dict[object, Process] = {}
    elements = []
    for each in history.operations:
        added = model.puts(call_of(model, each))
        elements.append(identity((each.key, *(added or ([] if isinstance(each.result, Missing) else [each.result])))))
        if added and producers.setdefault(elements[-1], each.process) != each.process:
            return undecided_on(history, f"not applicable: two processes add {to_json(each.argument)}")
    verdicts = []
    for producer in dict.fromkeys(producers.values()) or [None]:
        told = zip(history.operations, elements, strict=True)
        verdict = checker.check(
            history.only(each for each, element in told if producers.get(element, producer) == producer)
        )
        if isinstance(verdict, Refuted):
            return verdict
        verdicts.append(verdict)
    return _together(verdicts, history)


def _together(verdicts: Sequence[Verdict], history: History) -> Verdict:
    """What the producers come to, of which none is refuted."""
    upheld = [each for each in verdicts if isinstance(each, Upheld)]
    doubts = [each for each in verdicts if not isinstance(each, Upheld) and not is_vacuous(each)]
    if doubts or not upheld:
        return (doubts or verdicts)[0]
    lost = [
        each.invocation for verdict in upheld for each in verdict.witness if each.is_pending and each.argument is None
    ]
    if len(set(lost)) < len(lost):
        return undecided_on(history, "a take whose answer got lost is needed for the elements of two producers")
    witness, evidence = tuple(each.witness for each in upheld), {"producers": len(verdicts)}
    return replace(
        upheld[0], witness=witness, operations=len(history.pairing), evidence=evidence, notes=history.remarks
    )


CONDITIONS: Final[Mapping[str, Callable[[Linearizable, History], Verdict]]] = {
    "strict": strict,
    "durable": Linearizable.check,  # what a crash cuts off is pending (Izraelevitz, Mendes and Scott, 2016)
    "local": local,
    "set": in_sets,
}


def under(condition: str, checker: Linearizable, history: History) -> Verdict:
    """The verdict under one of the `CONDITIONS`."""
    return replace(CONDITIONS[condition](checker, history), checker=f"{condition}-linearizability")
