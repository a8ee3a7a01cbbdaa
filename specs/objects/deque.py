"""The model of a double-ended queue."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar

from ...histories.values import Value
from ..anomaly_scripts import AnomalyScript, container_anomalies
from ..model import Call
from .base import CallMix, with_number
from .queue import Elements, Queue


def _random_call(bits: int, key: Value, number: int, _state: Any) -> Call:
    end = "front" if bits & 16 else "back"
    return Call(f"push_{end}", key, number) if bits & 15 < 7 else Call(f"pop_{end}", key)


class Deque(Queue):
    """A double-ended queue: `push_front` and `push_back` add an element; `pop_front` and `pop_back` remove one, or return null."""

    name: ClassVar = "deque"
    actions: ClassVar = frozenset({"push_front", "push_back", "pop_front", "pop_back"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"push_front": None, "push_back": None}
    ends: ClassVar[Mapping[str, int]] = {"push_front": 0, "push_back": 1, "pop_front": 0, "pop_back": 1}
    is_guessable: ClassVar = True
    synonyms: ClassVar[Mapping[str, tuple[str, ...]]] = {
        "push_front": (
            "add-first",
            "offer-first",
            "put-first",
            "appendleft",
            "append-left",
            "emplace-front",
            "prepend",
        ),
        "push_back": ("add-last", "offer-last", "put-last", "emplace-back"),
        "pop_front": ("poll-first", "remove-first", "take-first", "pop-first", "popleft", "pop-left"),
        "pop_back": ("poll-last", "remove-last", "take-last", "pop-last"),
    }
    call_mix: ClassVar = CallMix(random_call=_random_call, change=with_number("push_back"))
    anomalies: ClassVar[Mapping[str, AnomalyScript]] = container_anomalies("push_back", "pop_front", is_fifo=True)

    def step(self, state: Elements, call: Call) -> Iterator[tuple[Elements, Value]]:
        match call.action:
            case "push_front":
                yield (call.argument, *state), None
            case "push_back":
                yield (*state, call.argument), None
            case "pop_front":
                yield state[1:], state[0] if state else None
            case _:
                yield state[:-1], state[-1] if state else None
