"""Invocations and completions in real-time order."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from .operations import NEVER, Operations


class Boundary(NamedTuple):
    """The invocation or completion of an operation, and its position in real-time order."""

    place: int
    operation: int
    is_end: bool


def events(operations: Operations) -> Sequence[Boundary]:
    begins = [Boundary(place, each, is_end=False) for each, place in enumerate(operations.began)]
    ends = [Boundary(place, each, is_end=True) for each, place in enumerate(operations.ended) if place != NEVER]
    return sorted(begins + ends)
