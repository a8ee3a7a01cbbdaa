"""The recent operations on one object. Earlier operations are committed to one order, and only their effect is stored.

If the tail is linearizable, so is the whole history. If it is not, the committed order may have been the wrong choice.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Any, Final

from ...histories.columnar.matching import READS
from ...histories.event import MISSING, Event, Kind, Missing
from ...histories.history import History, HistoryBuilder
from ...histories.values import Value, identity, to_json
from ...specs.initial_state import with_initial_state
from ...specs.model import ActsAs, Model, acts_as, get_touches, is_by_process, is_cell, is_shipped
from ...specs.objects.element_set import ElementSet
from ...specs.objects.queue import Queue
from ..linearizability.observed import count_informative_results
from ..linearizability.portfolio import STRATEGIES, Options, Run
from ..linearizability.prepare import OpSignature, signature_of
from ..linearizability.transitions import outcomes

STATE_SIZE_MAX: Final = 256
"""The largest number of elements in a state that a tail maintains. Each step of a model copies its state."""
CHARACTERS_PER_ELEMENT: Final = 256
"""The length of a string that takes about as long to copy as an element takes to compare."""
SIZE_CHECK_STEPS: Final = 32
"""The number of committed operations between two measurements of the state."""


class StateTooLarge(Exception):  # a result, not an error
    """The state of an object has grown so much that checking the whole history is cheaper than maintaining it."""


@dataclass(eq=False, slots=True)
class TailOperation:
    """An operation with the positions of its events so far. `outcome` is None while it is open."""

    invocation: Event
    began: int
    ended: int = 0
    outcome: Kind | None = None
    result: Value | Missing = MISSING


class ResumedModel:
    """A model whose initial state is the state after the committed operations."""

    def __init__(self, model: Model[Any], state: Any) -> None:
        self._model, self._state = model, state
        self.actions, self.step = model.actions, model.step

    def __getattr__(self, name: str) -> Any:
        return getattr(self._model, name)

    def initial(self) -> Any:
        """Return the state after the committed operations."""
        return self._state

    @property
    def acts_as(self) -> ActsAs | None:
        """A register with the resumed value. Clearing is excluded, because the monitor would restore that value."""
        acts = acts_as(self._model) if is_shipped(self._model) else None
        if acts is None or acts.kind != "register":
            return None
        return ActsAs(acts.kind, {name: word for name, word in acts.words.items() if word != "clear"}, self.cells_start)

    @property
    def touches(self) -> Any:
        """The model's `touches`, if its state is a single cell."""
        return get_touches(self._model) if is_cell(self._model) else None

    @property
    def cells_start(self) -> Any:
        """The value that a read of the resumed cell returns."""
        return getattr(self._model, "absent_reads", None) if self._state is None else self._state


class Tail:
    """The recent operations on one object, with its state or, for a container, the adds of its current elements.

    Attributes:
        operations: The uncommitted operations, in invocation order.
        is_informative: Whether any result so far could have been wrong.
    """

    def __init__(self, model: Model[Any]) -> None:
        self.operations: list[TailOperation] = []
        self.is_informative = False
        self._model, self._state = model, model.initial()
        self._is_container = isinstance(model, Queue) and is_shipped(model) and not model.initial()

    def check_and_commit(self, keep: int, steps_max: int | None) -> bool:
        """Return whether a linearization is found. If so, commit all but about `keep` operations.

        Raises:
            StateTooLarge: The state has more than `STATE_SIZE_MAX` elements.
        """
        self.operations = [each for each in self.operations if not _is_irrelevant(each)]
        if not self.operations:
            return True
        history, by_event = _history(self.operations, by_process=is_by_process(self._model))
        order = self._order(history, steps_max)
        if order is not None and len(self.operations) > keep:
            (old,) = self._committable([order], by_event, keep)
            by_invocation = {each.invocation: each for each in history.operations}
            self._commit({by_event[at]: signature_of(history, self._model, by_invocation[at]) for at in old})
        return order is not None

    def _committable(
        self, orders: Iterable[Sequence[int]], by_event: Mapping[int, TailOperation], keep: int
    ) -> Iterator[list[int]]:
        """Yield the prefix of each order that completed before the last `keep` operations were invoked."""
        since = min(each.began for each in self.operations[-keep:])
        for order in orders:
            yield [*takewhile(lambda at: by_event[at].outcome is not None and by_event[at].ended < since, order)]

    def _order(self, history: History, steps_max: int | None) -> Sequence[int] | None:
        """Return the invocation indices in linearization order, or None if no linearization is found."""
        model = self._model if self._is_container else ResumedModel(self._model, self._state)
        run = Run(history, model, Options(), steps_max).execute(STRATEGIES)
        if run.is_refuted_without_search:
            return None
        if run.monitor is not None and (order := next(run.monitor.named_orders)[1]) is not None:
            self.is_informative |= any(run.monitor.observed)
            return [*order.tolist()]
        (result,) = run.results
        self.is_informative = self.is_informative or any(count_informative_results(run.case))
        return None if result.order is None else [*run.case.subhistories[0].invocation[[*result.order]].tolist()]

    def _commit(self, order: dict[TailOperation, OpSignature]) -> None:
        """Commit these operations in this order, before all others."""
        rest = [each for each in self.operations if each not in order]
        states = [self._state]
        for step, signature in enumerate(order.values()):
            states = [new for old in states for new in outcomes(self._model, old, signature)]
            if len(states) > 1:
                states = [*{identity(state): state for state in states}.values()]
            if step % SIZE_CHECK_STEPS == 0 and _size(states) > STATE_SIZE_MAX:
                raise StateTooLarge
        if self._is_container:
            self.operations = [*self._rebuild_adds(states[0], order), *rest]
        else:
            self._state, self.operations = states[0], rest

    def _rebuild_adds(
        self, elements: Sequence[Value], order: dict[TailOperation, OpSignature]
    ) -> Iterator[TailOperation]:
        """Yield operations that produce these elements and complete before all other operations are invoked.

        In a plain queue they keep their overlaps, because their relative order shows only when they are dequeued.
        """
        present = {*map(identity, elements)}
        relevant = [
            each
            for each, signature in order.items()
            if {identity(signature.call.argument), identity(signature.result)} & present
        ]
        adds = [each for each in relevant if each.invocation.action == "enqueue"]
        if type(self._model) is Queue and len(adds) == len(elements) == len(present):
            last = max((each.ended for each in relevant), default=0) + 1
            for each in relevant:
                ended = each.ended if each.outcome is Kind.OK else last
                yield TailOperation(each.invocation, each.began - last - 1, ended - last - 1, Kind.OK, each.result)
            return
        action = next(each for each in ("enqueue", "push", "push_back") if each in self._model.actions)
        key = next(iter(order)).invocation.key if elements else None
        for position, element in enumerate(elements, -len(elements)):
            event = Event(process=0, kind=Kind.INVOKE, action=action, key=key, value=element)
            yield TailOperation(event, 2 * position, 2 * position + 1, Kind.OK)


class SetTail(Tail):
    """The tail of a set that starts empty and is never read as a whole, so that its elements are independent.

    A check involves only the elements that the tail names, so its cost does not depend on the size of the set.
    """

    def __init__(self, model: Model[Any]) -> None:
        super().__init__(model)
        self._members: set[str] = set()

    @staticmethod
    def applies(model: Model[Any], history: History) -> bool:
        return type(model) is ElementSet and not model.initial() and not history.columns.has_action({"read"}).any()

    def check_and_commit(self, keep: int, steps_max: int | None) -> bool:
        """Return whether a linearization is found. If so, commit all but about `keep` operations."""
        self.operations = [each for each in self.operations if not _is_irrelevant(each)]
        if not self.operations:
            return True
        history, by_event = _history([*self._adds_of_members(), *self.operations], by_process=False)
        run = Run(history, with_initial_state(self._model, history), Options(), steps_max).execute(STRATEGIES)
        orders = [
            part.invocation[[*result.order]].tolist()
            for part, result in zip(run.case.subhistories, run.results, strict=True)
            if result.order is not None
        ]
        if len(orders) < len(run.case.subhistories):
            return False
        self.is_informative = self.is_informative or any(count_informative_results(run.case))
        committed = [by_event[at] for old in self._committable(orders, by_event, keep) for at in old]
        for each in committed:
            if each.invocation.action == "add":
                self._members.add(_element_of(each))
            elif each.invocation.action == "remove":
                self._members.discard(_element_of(each))
        done = set(committed)
        self.operations = [each for each in self.operations if each not in done]
        return True

    def _adds_of_members(self) -> Iterator[TailOperation]:
        """Yield an add that precedes the tail, for each element that the tail names and the set holds."""
        named = {_element_of(each): each.invocation for each in self.operations}
        for element, call in named.items():
            if element in self._members:
                event = Event(process=0, kind=Kind.INVOKE, action="add", key=call.key, value=call.value)
                yield TailOperation(event, -2, -1, Kind.OK, result=True)


def _element_of(operation: TailOperation) -> str:
    value = operation.invocation.value
    return to_json(None if isinstance(value, Missing) else value)


def _size(state: object) -> int:
    """Return the number of elements in a state, including those of nested collections."""
    if isinstance(state, str | bytes):
        return len(state) // CHARACTERS_PER_ELEMENT
    if not isinstance(state, Collection):
        return 0
    return len(state) + sum(map(_size, state.values() if isinstance(state, Mapping) else state))


def _is_irrelevant(operation: TailOperation) -> bool:
    """Return whether the operation failed, or was a read with an unknown result."""
    return operation.outcome is Kind.FAIL or (
        operation.outcome is Kind.INFO and operation.invocation.action in {*READS, "peek"}
    )


def _history(operations: Iterable[TailOperation], *, by_process: bool) -> tuple[History, dict[int, TailOperation]]:
    """Return the history of these operations, and a map from event index to operation."""
    events = [(each.began, number, Kind.INVOKE, each) for number, each in enumerate(operations)]
    events += [(each.ended, number, each.outcome, each) for _, number, _, each in events if each.outcome is not None]
    builder, by_event = HistoryBuilder(), {}
    for _, number, kind, each in sorted(events, key=lambda event: event[:2]):
        call = each.invocation
        value = call.value if kind is Kind.INVOKE else each.result
        by_event[builder.add(call.process if by_process else number, kind, call.action, key=call.key, value=value)] = (
            each
        )
    return builder.build(), by_event
