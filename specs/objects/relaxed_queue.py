"""The model of a k-out-of-order queue."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, normalize_numbers, to_json
from ..model import ActsAs, DequeShape
from .queue import QUEUE_ACTIONS, Elements, Queue


class RelaxedQueue(Queue):
    """A k-out-of-order queue: `dequeue` and `peek` return one of the k oldest elements, or null if it is empty.

    Args:
        initial: k. Default: from the history's header, or 1. The queue starts empty.
    """

    name: ClassVar = "relaxed-queue"
    is_sized: ClassVar = True

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        initial = normalize_numbers(initial)
        if not isinstance(initial, Missing) and (type(initial) is not int or initial < 1):
            raise MalformedHistory(
                f"the initial value of a {self.name} is k, an integer of at least 1; got {to_json(initial)}"
            )
        super().__init__()
        self._k = initial

    @classmethod
    def can_plant(cls, anomaly: str, size: int) -> bool:
        return anomaly != "out-of-order" or size == 1

    @property
    def acts_as(self) -> ActsAs | None:
        return ActsAs(Queue.name, QUEUE_ACTIONS) if self.as_deque.reach == 1 else None

    @property
    def as_deque(self) -> DequeShape:
        return DequeShape(self.ends, reach=self._k if isinstance(self._k, int) else 1)

    def with_initial(self, value: Value) -> RelaxedQueue:
        return type(self)(value) if isinstance(self._k, Missing) else self

    def _removable_indices(self, state: Elements) -> Iterator[int]:
        yield from range(min(len(state), 1 if isinstance(self._k, Missing) else self._k))
