"""The model of a double-ended queue whose ends can be inspected."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, Final

from ...histories.values import Value
from ..model import Call
from .deque import Deque
from .queue import Elements

PEEKS: Final = frozenset({"peek_front", "peek_back"})


class PeekingDeque(Deque):
    """A deque with `peek_front` and `peek_back`, which return the element at one end, or null."""

    actions: ClassVar = Deque.actions | PEEKS

    @property
    def as_deque(self) -> None:
        """None, because a `DequeShape` can describe only one action that peeks."""
        return None

    def step(self, state: Elements, call: Call) -> Iterator[tuple[Elements, Value]]:
        if call.action not in PEEKS:
            yield from super().step(state, call)
        else:
            yield state, state[0 if call.action == "peek_front" else -1] if state else None

    def is_pure(self, call: Call, result: Value) -> bool:
        return call.action in PEEKS or super().is_pure(call, result)
