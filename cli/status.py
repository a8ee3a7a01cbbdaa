"""The exit statuses of all commands."""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Final


class Status(IntEnum):
    """An exit status."""

    UPHELD = 0
    REFUTED = 1
    MISUSE = 2  # invalid usage or malformed input
    UNDECIDED = 3
    INTERRUPTED = 130


GRAVITY: Final = (Status.INTERRUPTED, Status.MISUSE, Status.REFUTED, Status.UNDECIDED, Status.UPHELD)
"""The statuses from most to least severe."""


def gravest(statuses: Iterable[Status]) -> Status:
    """Return the most severe status, or UPHELD if there is none."""
    found = set(statuses)
    return next((status for status in GRAVITY if status in found), Status.UPHELD)


def status_of(word: str) -> Status:
    """Return the exit status for `upheld`, `refuted` or `undecided`."""
    return Status[word.upper()]
