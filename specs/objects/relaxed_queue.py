"""A queue that keeps its order only roughly."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, to_json
from ..model import ActsAs, AsRow
from .queue import IN_WORDS_OF_QUEUES, Queue, Waiting


class RelaxedQueue(Queue):
    """The k-out-of-order queue: `dequeue` and `peek` answer one of the k elements that wait longest, or null where none waits.

    Args:
        initial: k; MISSING means 1, unless the header of a history says more. No element waits at first.
    """

    name: ClassVar = "relaxed-queue"

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        if not isinstance(initial, Missing) and (type(initial) is not int or initial < 1):
            raise MalformedHistory(f"a {self.name} starts with its k, a number from 1, and {to_json(initial)} is none")
        super().__init__()
        self._k = initial

    @property
    def acts_as(self) -> ActsAs | None:
        """With a k of 1 it is a queue."""
        return ActsAs(Queue.name, IN_WORDS_OF_QUEUES) if self.as_row.reach == 1 else None

    @property
    def as_row(self) -> AsRow:
        """A queue, with its k."""
        return AsRow(self.ends, reach=self._k if isinstance(self._k, int) else 1)

    def starting(self, value: Value) -> RelaxedQueue:
        """The same queue, with this k unless it was told its own."""
        return type(self)(value) if isinstance(self._k, Missing) else self

    def _next(self, state: Waiting) -> Iterator[int]:
        yield from range(min(len(state), 1 if isinstance(self._k, Missing) else self._k))
