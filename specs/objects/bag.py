"""Elements that wait, where others than the first or the last one may be next."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from ...histories.errors import MalformedHistory
from ...histories.values import Value, to_json
from ..model import ActsAs, AsRow, Call
from .queue import IN_WORDS_OF_QUEUES, Queue, Waiting


class Bag(Queue):
    """A queue without an order: `enqueue` adds its argument, `dequeue` takes any element, and `peek` shows any."""

    name: ClassVar = "bag"

    @property
    def acts_as(self) -> ActsAs | None:
        """It is decided without a search where nothing waits at first."""
        return self._kind(IN_WORDS_OF_QUEUES)

    @property
    def as_row(self) -> AsRow | None:
        """A queue in which a take reaches all."""
        return None if self.initial() else AsRow(self.ends, reach=2**31)

    def _with(self, state: Waiting, element: Value) -> Waiting:
        return tuple(sorted((*state, element), key=to_json))  # so that two with the same elements are the same

    def _next(self, state: Waiting) -> Iterator[int]:
        yield from range(len(state))


class PriorityQueue(Bag):
    """The lowest element comes out first: `enqueue` adds one, `dequeue` takes a lowest one, and `peek` shows such.

    An element is a number, or an array that begins with one. Of those with the same number any may be next.
    """

    name: ClassVar = "priority-queue"
    tells_all: ClassVar = False

    @property
    def acts_as(self) -> ActsAs | None:
        """It is decided without a search where nothing waits at first."""
        return self._kind(IN_WORDS_OF_QUEUES)

    def examine(self, call: Call) -> None:
        """What is added has a priority."""
        super().examine(call)
        if call.action in self.acknowledgements and priority(call.argument) is None:
            raise MalformedHistory(
                f"{call.action} adds {to_json(call.argument)}, which has no priority",
                field="value",
                hint="Add numbers, or arrays that begin with one",
            )

    def _next(self, state: Waiting) -> Iterator[int]:
        priorities = [priority(element) for element in state]
        lowest = min(each for each in priorities if each is not None)
        yield from (place for place, each in enumerate(priorities) if each == lowest)


def priority(element: Value) -> float | None:
    """The number that an element is, or begins with; None where there is none."""
    first = element[0] if isinstance(element, tuple) and element else element
    return first if isinstance(first, int | float) and not isinstance(first, bool) else None
