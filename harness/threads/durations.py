"""Chooses how much time passes before the threads start, and in a stall.

A race may need an entry of a certain age, such as between half of its TTL and all of it. So some durations are fractions
and multiples of numbers that may be the object's own durations. The others cover all scales.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import timedelta
from itertools import islice
from types import FunctionType
from typing import Any, Final

from ...impl.node import Rng
from ...usercode.local_functions import codes
from .control.points import is_application_code

DURATION_MIN_S: Final = 0.001
DURATION_MAX_S: Final = 1_000_000

FACTORS: Final = (0.3, 0.6, 0.8, 0.95, 1.1, 1.1, 2.2)
JUMPS_S: Final = (1, 100, 10_000, DURATION_MAX_S)
ROUND_DURATIONS_S: Final = tuple(
    float(f"{digits}e{exponent}") for exponent in range(-3, 6) for digits in (1, 1.5, 2, 3, 5, 7)
)

SHORTFALLS_S: Final = (0, 0.005, 0.05, 0.5, 2, 10)
"""The times that may be left, after an idle time, until one of the object's durations is over."""

WAKEUPS_MAX: Final = 100
WAKEUP_COUNTS: Final = (1, 1, 2, 5, WAKEUPS_MAX, WAKEUPS_MAX)
"""The wakeups of the object at which an idle time may end. The work of the last one races with the calls."""

DURATION_TYPES: Final = (int, float, timedelta)
DURATION_NAME: Final = re.compile(
    r"ttl|time|expir|lease|life|(\b|_)age|period|interval|window|duration|second|delay|refresh|stale", re.IGNORECASE
)
DEPTH_MAX: Final = 3
MEMBERS_MAX: Final = 100
"""The limits of the search through an object's attributes."""


def draw_duration(rng: Rng, hints: Sequence[float]) -> float:
    """Return a number of seconds. `hints` are the numbers that may be durations of the object."""
    if hints and rng.below(5) < 3:
        return min(float(f"{rng.choice(hints) * rng.choice(FACTORS):.3g}"), DURATION_MAX_S)
    return rng.choice(JUMPS_S if rng.below(2) == 0 else ROUND_DURATIONS_S)


def draw_idle_time(rng: Rng, hints: Sequence[float]) -> float:
    """Return the seconds before the threads start. Some end just before an expiry, or before a margin ahead of it."""
    if not hints or rng.below(5) < 3:
        return draw_duration(rng, hints)
    lifetime_s = max(rng.choice(hints), rng.choice(hints))
    lifetime_s -= rng.choice([0, *(each for each in hints if each < lifetime_s)])
    return round(lifetime_s - rng.choice([each for each in SHORTFALLS_S if each < lifetime_s]), 6)


def find_durations(instance: object) -> list[float]:
    """Return the constants in the user's methods of an object, and its attributes that are named like durations."""
    values = (each for each in _candidates(instance, DEPTH_MAX) if type(each) in DURATION_TYPES)
    seconds = (each.total_seconds() if isinstance(each, timedelta) else each for each in values)
    return sorted({each for each in seconds if DURATION_MIN_S <= each <= DURATION_MAX_S})


def _candidates(owner: object, depth: int) -> Iterator[Any]:
    namespaces = [vars(each) for each in type(owner).__mro__[:-1]]
    with suppress(Exception):  # it may have slots, or be a proxy
        namespaces.insert(0, object.__getattribute__(owner, "__dict__"))
    for name, value in islice((item for each in namespaces for item in each.items()), MEMBERS_MAX):
        if type(value) is FunctionType:
            yield from _constants(value) if is_application_code(value.__code__) else ()
        elif type(value) in DURATION_TYPES:
            yield from [value] if DURATION_NAME.search(str(name)) else ()
        elif depth > 1 and not str(name).startswith("__") and type(value).__module__ != "builtins":
            yield from _candidates(value, depth - 1)


def _constants(function: FunctionType) -> Iterator[object]:
    yield from (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
    for code in codes([function]):
        yield from (each for each in code.co_consts if each not in (1, 2))  # mostly arithmetic
        yield from (function.__globals__.get(name) for name in code.co_names if name.isupper())
