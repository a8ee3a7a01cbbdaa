"""A queue that keeps its order only roughly."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, to_json
from .queue import Queue, Waiting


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

    def starting(self, value: Value) -> RelaxedQueue:
        """The same queue, with this k unless it was told its own."""
        return type(self)(value) if isinstance(self._k, Missing) else self

    def _next(self, state: Waiting) -> Iterator[int]:
        yield from range(min(len(state), 1 if isinstance(self._k, Missing) else self._k))
