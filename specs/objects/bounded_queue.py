"""The models of FIFO queues with a capacity."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, normalize_numbers, to_json
from ..anomaly_scripts import AnomalyScript, ScriptContext
from ..model import Call, DequeShape
from .queue import Elements, Queue


def _phantom(context: ScriptContext) -> None:
    """Dequeue an element that was never enqueued."""
    context.call(1, "dequeue", result=context.unique_number())


class BoundedQueue(Queue):
    """A FIFO queue with a capacity: `enqueue` returns false if it is full; `dequeue` and `peek` return null if it is empty.

    Args:
        initial: The capacity. Default: from the history's header, or unlimited. The queue starts empty.
    """

    name: ClassVar = "bounded-queue"
    acknowledgements: ClassVar[Mapping[str, Value]] = {"enqueue": True}
    is_sized: ClassVar = True
    takes_raw_history: ClassVar = True  # inference would reject an ok enqueue that returns false

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        initial = normalize_numbers(initial)
        if not isinstance(initial, Missing) and (type(initial) is not int or initial < 1):
            raise MalformedHistory(
                f"the initial value of a {self.name} is its capacity, an integer of at least 1; got {to_json(initial)}"
            )
        super().__init__()
        self._capacity = initial

    @classmethod
    def can_plant(cls, anomaly: str, size: int) -> bool:
        return anomaly != "out-of-order" or size > 1

    @property
    def as_deque(self) -> DequeShape:
        return DequeShape(
            self.ends, self._capacity if isinstance(self._capacity, int) else 0, waits=isinstance(self, BlockingQueue)
        )

    def with_initial(self, value: Value) -> BoundedQueue:
        return type(self)(value) if isinstance(self._capacity, Missing) else self

    def step(self, state: Elements, call: Call) -> Iterator[tuple[Elements, Value]]:
        if call.action != "enqueue":
            yield from super().step(state, call)
        elif isinstance(self._capacity, Missing) or len(state) < self._capacity:
            yield (*state, call.argument), True
        else:
            yield state, False

    def is_pure(self, call: Call, result: Value) -> bool:
        return result is False if call.action == "enqueue" else super().is_pure(call, result)


class BlockingQueue(BoundedQueue):
    """A FIFO queue whose `enqueue` blocks while it is full and whose `dequeue` blocks while it is empty; `peek` never blocks."""

    name: ClassVar = "blocking-queue"
    workload: ClassVar[str] = "blocking-queue"
    prerequisites: ClassVar[Mapping[str, str]] = {"dequeue": "enqueue"}  # it would block forever
    acknowledgements: ClassVar[Mapping[str, Value]] = Queue.acknowledgements
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {"phantom": _phantom}

    def step(self, state: Elements, call: Call) -> Iterator[tuple[Elements, Value]]:
        for after, result in super().step(state, call):
            if after is not state or call.action == "peek":
                yield after, None if call.action == "enqueue" else result
