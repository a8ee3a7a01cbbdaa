"""Parses durations such as `500ms` and `2m`, for options and for keyword arguments."""

from __future__ import annotations

import re
from contextlib import suppress
from math import isnan
from typing import Final

from .errors import UsageError

UNITS_NS: Final = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}


def parse_duration(duration: str | float, name: str, *, unit: str = "s", requires_unit: bool = False) -> float:
    """Return a duration as a number of `unit`, which is also the unit of a bare number.

    Raises:
        UsageError: It is negative or malformed. The message starts with `name`, if any.
    """
    match = re.fullmatch(rf"(\d+(?:\.\d+)?)({'|'.join(UNITS_NS)})", str(duration))
    if match:
        return float(match[1]) * UNITS_NS[match[2]] / UNITS_NS[unit]
    with suppress(TypeError, ValueError):
        if not (requires_unit or isnan(number := float(duration)) or number < 0):
            return number
    problem = f"{duration!r} is not a duration; use a value such as 90s, 2m or 1h, or 500ms"
    raise UsageError(f"{name}: {problem}" if name else problem)
