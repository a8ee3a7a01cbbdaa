"""The models of a bag and a priority queue."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar

from ...histories.errors import MalformedHistory
from ...histories.values import Value, to_json
from ..anomaly_scripts import AnomalyScript, container_anomalies
from ..model import ActsAs, Call, DequeShape
from .queue import QUEUE_ACTIONS, Elements, Queue


class Bag(Queue):
    """An unordered queue: `enqueue` adds its argument, `dequeue` removes any element, and `peek` returns any element.

    If a history is upheld as a bag and refuted as a queue, only its order is wrong.
    """

    name: ClassVar = "bag"
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = {
        name: script for name, script in Queue.anomalies.items() if name != "out-of-order"
    }

    @property
    def acts_as(self) -> ActsAs | None:
        return self._declare_as(QUEUE_ACTIONS)

    @property
    def as_deque(self) -> DequeShape | None:
        return None if self.initial() else DequeShape(self.ends, reach=2**31)

    def _add(self, state: Elements, element: Value) -> Elements:
        return tuple(sorted((*state, element), key=to_json))  # sorted, so that equal bags are equal states

    def _removable_indices(self, state: Elements) -> Iterator[int]:
        yield from range(len(state))


class PriorityQueue(Bag):
    """A min-priority queue: `enqueue` adds an element, `dequeue` removes a lowest one, and `peek` returns a lowest one.

    An element is a number, or an array that starts with one. Ties are broken arbitrarily.
    """

    name: ClassVar = "priority-queue"
    workload: ClassVar[str] = "priority-queue"
    tells_all: ClassVar = False
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = container_anomalies("enqueue", "dequeue", is_fifo=False)

    @property
    def acts_as(self) -> ActsAs | None:
        return self._declare_as(QUEUE_ACTIONS)

    def validate(self, call: Call) -> None:
        super().validate(call)
        if call.action in self.acknowledgements and priority(call.argument) is None:
            raise MalformedHistory(
                f"{call.action} adds {to_json(call.argument)}, which has no priority",
                field="value",
                hint="Use numbers, or arrays that start with a number",
            )

    def _removable_indices(self, state: Elements) -> Iterator[int]:
        priorities = [priority(element) for element in state]
        lowest = min(each for each in priorities if each is not None)
        yield from (index for index, each in enumerate(priorities) if each == lowest)


def priority(element: Value) -> float | None:
    """Return the number that `element` is or starts with, or None."""
    first = element[0] if isinstance(element, tuple) and element else element
    return first if isinstance(first, int | float) and not isinstance(first, bool) else None
