"""Random selection of the faults of one plan: which kinds, and how many of each."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from ...impl.node import MS
from ..plan import Fault
from . import FAULTS
from .storm import Storm

KEPT: Final[Mapping[int, int]] = {1: 2, 2: 4, 3: 4, 4: 3, 5: 2}
"""Weights for the number of fault kinds in a plan. With all kinds at once, they would mask each other."""

LASTING_MAX: Final = 6
"""The maximum number of attempts to add a long fault. The fault budget may allow none."""


def draw_faults(storm: Storm) -> tuple[Fault, ...]:
    """Draw faults of a few random kinds, and return them in order of start time.

    A kind that does not fit the fault budget is replaced by another.
    """
    draw = storm.draw
    wanted = draw.weighted(KEPT)
    enabled: list[str] = []
    faults: list[Fault] = []
    for kind in _by_weight(storm):
        if len(enabled) == wanted:
            break
        times = draw.between(1, _many(storm, kind))
        drawn = [fault for _ in range(times) for fault in FAULTS[kind].draw(storm)]
        if drawn:
            enabled.append(kind)
            faults += drawn
    for _ in range(LASTING_MAX if enabled else 0):
        if _in_force_ns(storm, faults) < storm.heal_ns // 3:
            storm.tempo_ms, storm.is_lasting = storm.heal_ns // MS, True
            faults += FAULTS[draw.choice(enabled)].draw(storm)
    return tuple(sorted(faults, key=lambda fault: fault.at_ns or 0))


def _by_weight(storm: Storm) -> Iterator[str]:
    """Yield all kinds in a weighted random order."""
    left = {kind: FAULTS[kind].weight for kind in storm.kinds}
    while left:
        kind = storm.draw.weighted(left)
        del left[kind]
        yield kind


def _many(storm: Storm, kind: str) -> int:
    """Return the maximum number of faults of a kind. Shorter faults allow more."""
    return min(FAULTS[kind].most, max(3, storm.heal_ns // (storm.tempo_ms * MS)))


def _in_force_ns(storm: Storm, faults: Iterable[Fault]) -> int:
    """Return the total duration of the timed faults. Event-triggered faults are ignored, as they may never start."""
    return sum(
        min(storm.heal_ns - fault.at_ns, storm.heal_ns if fault.undo_after_ns is None else fault.undo_after_ns)
        for fault in faults
        if fault.at_ns is not None
    )
