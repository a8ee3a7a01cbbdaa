"""Beginnings and ends in the order of time."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from .operations import NEVER, Operations


class Boundary(NamedTuple):
    """An operation begins or ends, as the one at this place."""

    place: int
    operation: int
    is_end: bool


def events(operations: Operations) -> Sequence[Boundary]:
    """What happened at each place, from the first one on."""
    begins = [Boundary(place, each, is_end=False) for each, place in enumerate(operations.began)]
    ends = [Boundary(place, each, is_end=True) for each, place in enumerate(operations.ended) if place != NEVER]
    return sorted(begins + ends)
