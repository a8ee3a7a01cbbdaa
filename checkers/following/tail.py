"""The last operations on one object. An order of the earlier ones is settled on, and only what it left behind is kept.

Where the tail has an order, so has the whole history. Where it has none, the order that was settled on may have been the wrong one.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Any

from ...histories.event import MISSING, Event, Kind, Missing
from ...histories.history import History, HistoryBuilder
from ...histories.turns import READS
from ...histories.values import Value, identity
from ...specs.model import ActsAs, Model, acts_as, is_shipped, member
from ...specs.objects.queue import Queue
from ..linearizability.engine import engine_for
from ..linearizability.monitors import settled
from ..linearizability.observed import observed
from ..linearizability.outside import is_cell
from ..linearizability.prepare import Form, form_of, prepare
from ..linearizability.shortcuts import searched
from ..linearizability.transitions import outcomes


@dataclass(eq=False, slots=True)
class Followed:
    """An operation as far as it is known, with the places of its events; `outcome` is None while it is open."""

    invocation: Event
    began: int
    ended: int = 0
    outcome: Kind | None = None
    result: Value | Missing = MISSING


class Resumed:
    """A model that begins in the state which earlier operations have left."""

    def __init__(self, model: Model[Any], state: Any) -> None:
        self._model, self._state = model, state
        self.actions, self.step = model.actions, model.step

    def __getattr__(self, name: str) -> Any:
        return getattr(self._model, name)

    def initial(self) -> Any:
        """That state."""
        return self._state

    @property
    def acts_as(self) -> ActsAs | None:
        """A register that begins with that value, while nobody clears it: that would bring back what it began with."""
        acts = acts_as(self._model) if is_shipped(self._model) else None
        if acts is None or acts.kind != "register":
            return None
        return ActsAs(acts.kind, {name: word for name, word in acts.words.items() if word != "clear"}, self.cells_start)

    @property
    def touches(self) -> Any:
        """Those of the model, where the state is one cell."""
        return member(self._model, "touches") if is_cell(self._model) else None

    @property
    def cells_start(self) -> Any:
        """What that cell reads as."""
        return getattr(self._model, "absent_reads", None) if self._state is None else self._state


class Tail:
    """What is kept of one object: a state, or for a container the operations that added what is still in it.

    Attributes:
        operations: those that are not settled, in the order in which they began.
        is_proving: whether any answer could have been wrong.
    """

    def __init__(self, model: Model[Any]) -> None:
        self.operations: list[Followed] = []
        self.is_proving = False
        self._model, self._state = model, model.initial()
        self._is_container = isinstance(model, Queue) and is_shipped(model) and not model.initial()

    def holds(self, keep: int, steps_max: int | None) -> bool:
        """Whether an order is found; then all but so many operations are settled."""
        self.operations = [each for each in self.operations if not _says_nothing(each)]
        if not self.operations:
            return True
        history, by_event = _history(self.operations, by_process=getattr(self._model, "by_process", False))
        order = self._order(history, steps_max)
        if order is not None and len(self.operations) > keep:
            since = min(each.began for each in self.operations[-keep:])
            old = [*takewhile(lambda at: by_event[at].outcome is not None and by_event[at].ended < since, order)]
            told = {each.invocation: each for each in history.operations}
            self._settle({by_event[at]: form_of(history, self._model, told[at]) for at in old})
        return order is not None

    def _order(self, history: History, steps_max: int | None) -> Sequence[int] | None:
        """The invocations in an order that explains the answers, if one is found."""
        model = self._model if self._is_container else Resumed(self._model, self._state)
        known = settled(history, model, None)
        if known is not None and known.refuted is not None:
            return None
        if known is not None and (order := next(known.named_orders)[1]) is not None:
            self.is_proving |= any(known.observed)
            return [*order.tolist()]
        case = prepare(history, model)
        (found,) = searched(case, engine_for(case, None), steps_max, one_refutes=True)
        self.is_proving = self.is_proving or any(observed(case))
        return None if found.order is None else [*case.shards[0].invocation[[*found.order]].tolist()]

    def _settle(self, order: dict[Followed, Form]) -> None:
        """These operations took effect in this order, before all others."""
        rest = [each for each in self.operations if each not in order]
        states = [self._state]
        for form in order.values():
            states = [*{identity(new): new for old in states for new in outcomes(self._model, old, form)}.values()]
        if self._is_container:
            self.operations = [*self._adding(states[0], order), *rest]
        else:
            self._state, self.operations = states[0], rest

    def _adding(self, elements: Sequence[Value], order: dict[Followed, Form]) -> Iterator[Followed]:
        """Operations that leave these elements, and end before all others begin.

        In a plain queue they overlap as they did, since it shows only much later which of two came first.
        """
        there = {*map(identity, elements)}
        mine = [each for each, form in order.items() if {identity(form.call.argument), identity(form.result)} & there]
        adds = [each for each in mine if each.invocation.action == "enqueue"]
        if type(self._model) is Queue and len(adds) == len(elements) == len(there):
            last = max((each.ended for each in mine), default=0) + 1
            for each in mine:
                ended = each.ended if each.outcome is Kind.OK else last
                yield Followed(each.invocation, each.began - last - 1, ended - last - 1, Kind.OK, each.result)
            return
        action = next(each for each in ("enqueue", "push", "push_back") if each in self._model.actions)
        key = next(iter(order)).invocation.key if elements else None
        for place, element in enumerate(elements, -len(elements)):
            event = Event(process=0, kind=Kind.INVOKE, action=action, key=key, value=element)
            yield Followed(event, 2 * place, 2 * place + 1, Kind.OK)


def _says_nothing(asked: Followed) -> bool:
    """Whether it certainly took no effect, or was a read that nobody answered."""
    return asked.outcome is Kind.FAIL or (asked.outcome is Kind.INFO and asked.invocation.action in {*READS, "peek"})


def _history(operations: Iterable[Followed], *, by_process: bool) -> tuple[History, dict[int, Followed]]:
    """Their events, and each by the index of its invocation."""
    events = [(each.began, number, Kind.INVOKE, each) for number, each in enumerate(operations)]
    events += [(each.ended, number, each.outcome, each) for _, number, _, each in events if each.outcome is not None]
    builder, by_event = HistoryBuilder(), {}
    for _, number, kind, each in sorted(events, key=lambda event: event[:2]):
        told = each.invocation
        value = told.value if kind is Kind.INVOKE else each.result
        by_event[builder.add(told.process if by_process else number, kind, told.action, key=told.key, value=value)] = (
            each
        )
    return builder.build(), by_event
