"""Elements in a row, which is open at both ends."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar

from ...histories.values import Value
from ..model import Call
from .queue import Queue, Waiting


class Deque(Queue):
    """`push_front` and `push_back` add their argument at an end, `pop_front` and `pop_back` take what is there, or answer null."""

    name: ClassVar = "deque"
    actions: ClassVar = frozenset({"push_front", "push_back", "pop_front", "pop_back"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"push_front": None, "push_back": None}
    ends: ClassVar[Mapping[str, int]] = {"push_front": 0, "push_back": 1, "pop_front": 0, "pop_back": 1}

    def step(self, state: Waiting, call: Call) -> Iterator[tuple[Waiting, Value]]:
        """The row afterwards, and the answer."""
        match call.action:
            case "push_front":
                yield (call.argument, *state), None
            case "push_back":
                yield (*state, call.argument), None
            case "pop_front":
                yield state[1:], state[0] if state else None
            case _:
                yield state[:-1], state[-1] if state else None
