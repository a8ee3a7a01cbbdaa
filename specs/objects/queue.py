"""The models of a FIFO queue and a stack."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, ClassVar, Final, Self, TypeAlias

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, identity, to_json
from ..anomaly_scripts import AnomalyScript, container_anomalies
from ..model import ActsAs, Call, DequeShape
from .base import BuiltinModel, CallMix, with_number

Elements: TypeAlias = tuple[Value, ...]

QUEUE_ACTIONS: Final = {"enqueue": "add", "dequeue": "take", "peek": "look"}
"""The container monitors' name for each queue action."""


def _call_mix(add: str, take: str) -> CallMix:
    """Return a mix with more removals than additions, so that the container stays small. One call in 16 is a peek."""

    def random_call(bits: int, key: Value, number: int, _state: Any) -> Call:
        if bits & 15 < 7:
            return Call(add, key, number)
        return Call("peek" if bits & 15 == 15 else take, key)

    return CallMix(random_call=random_call, change=with_number(add))


class Queue(BuiltinModel):
    """A FIFO queue: `enqueue` adds its argument, `dequeue` removes the oldest element, and `peek` returns it.

    `dequeue` and `peek` return null if the queue is empty.

    Args:
        initial: The initial elements, as an array. Default: from the history's header, or none.
    """

    name: ClassVar = "queue"
    actions: ClassVar = frozenset({"enqueue", "dequeue", "peek"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"enqueue": None}
    ends: ClassVar[Mapping[str, int]] = {"enqueue": 1, "dequeue": 0, "peek": 0}
    synonyms: ClassVar[Mapping[str, tuple[str, ...]]] = {
        "enqueue": ("enq", "offer", "publish", "produce"),
        "dequeue": ("deq", "take", "consume", "receive", "recv"),
    }
    workload: ClassVar[str] = "container"
    call_mix: ClassVar = _call_mix("enqueue", "dequeue")
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = container_anomalies("enqueue", "dequeue", is_fifo=True)

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        if not isinstance(initial, (Missing, tuple)):
            raise MalformedHistory(
                f"the initial value of a {self.name} must be an array of elements, got {to_json(initial)}"
            )
        self._initial: Elements | Missing = initial

    @property
    def acts_as(self) -> ActsAs | None:
        return self._declare_as(QUEUE_ACTIONS)

    @property
    def as_deque(self) -> DequeShape | None:
        return None if self.initial() else DequeShape(self.ends)

    def _declare_as(self, names: Mapping[str, str]) -> ActsAs | None:
        return None if self.initial() else ActsAs(self.name, names)

    def with_initial(self, value: Value) -> Self:
        return type(self)(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> Elements:
        return () if isinstance(self._initial, Missing) else self._initial

    def validate(self, call: Call) -> None:
        if call.action in self.acknowledgements and call.argument is None:
            raise MalformedHistory(
                f"{call.action} cannot add null",
                field="value",
                hint="Null means that the container is empty; use another value",
            )

    def step(self, state: Elements, call: Call) -> Iterator[tuple[Elements, Value]]:
        if call.action in self.acknowledgements:
            yield self._add(state, call.argument), None
        elif state:
            for index in self._removable_indices(state):
                yield state if call.action == "peek" else (*state[:index], *state[index + 1 :]), state[index]
        else:
            yield state, None

    def together(self, state: Elements, calls: Sequence[Call]) -> Iterator[tuple[Elements, Sequence[Value]]]:
        """Let simultaneous removals all return the same element."""
        if all(call.action == calls[0].action and call.action not in self.acknowledgements for call in calls):
            yield from ((after, [element] * len(calls)) for after, element in self.step(state, calls[0]))

    def _add(self, state: Elements, element: Value) -> Elements:
        return (*state, element)

    def _removable_indices(self, state: Elements) -> Iterator[int]:  # noqa: ARG002
        """Yield the positions of the elements that may be removed next."""
        yield 0

    def is_pure(self, call: Call, result: Value) -> bool:
        return call.action == "peek" or (call.action not in self.acknowledgements and result is None)

    def may_begin(self, operations: Sequence[tuple[Call, Value | Missing]]) -> Iterator[Elements]:
        """Yield the elements that were removed but never added, in order of removal."""
        added = {identity(call.argument) for call, _ in operations if call.action in self.acknowledgements}
        removed = [result for call, result in operations if call.action not in {*self.acknowledgements, "peek"}]
        yield self._initial_from_removed(
            tuple(each for each in removed if not isinstance(each, Missing | None) and identity(each) not in added)
        )

    def _initial_from_removed(self, removed: Elements) -> Elements:
        return removed

    def puts(self, call: Call) -> tuple[Value, ...]:
        return (call.argument,) if call.action in self.acknowledgements else ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:
        return () if call.action in self.acknowledgements or result is None else (result,)

    def state_after(self, call: Call, result: Value) -> Iterator[Elements]:
        if call.action not in self.acknowledgements and result is None and None not in self.initial():
            yield ()

    def explain(self, state: Elements, call: Call) -> str:  # noqa: ARG002
        return f"the {self.name} holds {to_json(state)}"


class Stack(Queue):
    """A stack: `push` adds its argument, `pop` removes the newest element, and `peek` returns it.

    `pop` and `peek` return null if the stack is empty.
    """

    name: ClassVar = "stack"
    actions: ClassVar = frozenset({"push", "pop", "peek"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"push": None}
    ends: ClassVar[Mapping[str, int]] = dict.fromkeys(actions, 1)
    call_mix: ClassVar = _call_mix("push", "pop")
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = container_anomalies("push", "pop", is_fifo=False)

    @property
    def acts_as(self) -> ActsAs | None:
        return self._declare_as({"push": "add", "pop": "take", "peek": "look"})

    def _removable_indices(self, state: Elements) -> Iterator[int]:
        yield len(state) - 1

    def _initial_from_removed(self, removed: Elements) -> Elements:
        return removed[::-1]
