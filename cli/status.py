"""The exit statuses of all commands.

See docs/reference/run.md.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Final


class Status(IntEnum):
    """An exit status."""

    UPHELD = 0
    REFUTED = 1
    USAGE_ERROR = 2  # invalid usage or malformed input
    UNDECIDED = 3
    INTERRUPTED = 130


SEVERITY_ORDER: Final = (Status.INTERRUPTED, Status.USAGE_ERROR, Status.REFUTED, Status.UNDECIDED, Status.UPHELD)
"""The statuses from most to least severe."""


def most_severe(statuses: Iterable[Status]) -> Status:
    """Return the most severe status, or UPHELD if there is none."""
    present = set(statuses)
    return next((status for status in SEVERITY_ORDER if status in present), Status.UPHELD)


def status_of(outcome: str) -> Status:
    """Return the exit status for `upheld`, `refuted` or `undecided`."""
    return Status[outcome.upper()]
