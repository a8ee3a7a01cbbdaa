"""Finds the first effect in which two runs of a program differ."""

from __future__ import annotations

import json
from collections.abc import Callable
from itertools import zip_longest
from typing import Any, Final

from .connection import Connection, show_event, show_json

USUAL_CAUSES: Final = (
    "The usual causes are iteration over a hash map, a library's own random number generator, the system clock and "
    "threads. Take randomness from `seed` and time from the clocks of the event"
)

STATE_OUTLIVES_RUN: Final = (
    "depends on the earlier runs of the same process. Check for global variables, such as a counter or a random number "
    "generator that is seeded only once"
)

FRESH_RUNS: Final = 3
"""The number of runs in new processes. A program with two possible behaviors often shows the same one twice."""


def explain_difference(connection: Connection, run: Callable[[], object]) -> str:
    """Make a run in the current process and in new ones. Return where and why the answers differ, or "" if they do not."""

    def record(*, is_fresh: bool) -> list[tuple[bytes, bytes]]:
        if is_fresh:
            connection.close()
        run()
        return connection.transcript

    used = record(is_fresh=False)
    first, *others = (record(is_fresh=True) for _ in range(FRESH_RUNS))
    for other in others:
        if difference := _first_difference(first, other):
            return f"two runs of one plan differ. {USUAL_CAUSES}.\n{difference}"
    difference = _first_difference(first, used) or _first_difference(first, record(is_fresh=False))
    return difference and f"a run {STATE_OUTLIVES_RUN}.\n{difference}"


def _first_difference(first: list[tuple[bytes, bytes]], second: list[tuple[bytes, bytes]]) -> str:
    for (event, one), (_, other) in zip(first, second, strict=False):  # equal answers lead to equal events
        for pair in zip_longest(_effects(one), _effects(other)):
            if pair[0] != pair[1]:
                left, right = ("nothing more" if each is None else show_json(each) for each in pair)
                return (
                    f"The event: {show_event(event)}\n"
                    f"The first effect that differs:\n  in one run:   {left}\n  in the other: {right}"
                )
    return ""


def _effects(line: bytes) -> list[Any]:
    """Return the effects of an answer, or else its value or its error."""
    answer = json.loads(line) if line else {"error": "the program exits"}
    value = answer.get("ok") if answer.get("error") is None else {"error": answer["error"]}
    return value if isinstance(value, list) else [value]
