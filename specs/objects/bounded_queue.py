"""A queue that may be full."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, to_json
from ..model import AsRow, Call
from .queue import Queue, Waiting


class BoundedQueue(Queue):
    """First in, first out: `enqueue` answers whether there was room, `dequeue` and `peek` answer null where nothing waits.

    Args:
        initial: for how many elements there is room; MISSING means for any number, unless the header of a history says more.
            No element waits at first.
    """

    name: ClassVar = "bounded-queue"
    acknowledgements: ClassVar[Mapping[str, Value]] = {"enqueue": True}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        if not isinstance(initial, Missing) and (type(initial) is not int or initial < 1):
            raise MalformedHistory(
                f"a {self.name} starts with its room, a number from 1, and {to_json(initial)} is none"
            )
        super().__init__()
        self._room = initial

    @property
    def as_row(self) -> AsRow:
        """A queue, with its room."""
        return AsRow(self.ends, self._room if isinstance(self._room, int) else 0, waits=isinstance(self, BlockingQueue))

    def starting(self, value: Value) -> BoundedQueue:
        """The same queue, with room for so many elements unless it was told for how many."""
        return type(self)(value) if isinstance(self._room, Missing) else self

    def step(self, state: Waiting, call: Call) -> Iterator[tuple[Waiting, Value]]:
        """What waits afterwards, and the answer."""
        if call.action != "enqueue":
            yield from super().step(state, call)
        elif isinstance(self._room, Missing) or len(state) < self._room:
            yield (*state, call.argument), True
        else:
            yield state, False

    def is_pure(self, call: Call, result: Value) -> bool:
        """To find no room changes nothing, either."""
        return result is False if call.action == "enqueue" else super().is_pure(call, result)


class BlockingQueue(BoundedQueue):
    """First in, first out: `enqueue` waits until there is room, and `dequeue` until there is an element; `peek` does not wait."""

    name: ClassVar = "blocking-queue"
    acknowledgements: ClassVar[Mapping[str, Value]] = Queue.acknowledgements

    def step(self, state: Waiting, call: Call) -> Iterator[tuple[Waiting, Value]]:
        """What waits afterwards, and the answer; nothing while the caller has to wait."""
        for after, answer in super().step(state, call):
            if after is not state or call.action == "peek":
                yield after, None if call.action == "enqueue" else answer
