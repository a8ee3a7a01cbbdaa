"""Random selection of the faults of one plan: which kinds, and how many of each."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from ...impl.node import MS
from ..plan import Fault
from . import FAULTS
from .generator import FaultGenerator

KIND_COUNT_WEIGHTS: Final[Mapping[int, int]] = {1: 2, 2: 4, 3: 4, 4: 3, 5: 2}
"""Weights for the number of fault kinds in a plan. With all kinds at once, they would mask each other."""

LONG_FAULT_ATTEMPTS_MAX: Final = 6
"""The maximum number of attempts to add a long fault. The fault budget may allow none."""


def draw_faults(generator: FaultGenerator) -> tuple[Fault, ...]:
    """Draw faults of a few random kinds, and return them in order of start time.

    A kind that does not fit the fault budget is replaced by another.
    """
    rng = generator.rng
    kind_count = rng.weighted(KIND_COUNT_WEIGHTS)
    enabled: list[str] = []
    faults: list[Fault] = []
    for kind in _by_weight(generator):
        if len(enabled) == kind_count:
            break
        draw_count = rng.between(1, _count_max(generator, kind))
        drawn = [fault for _ in range(draw_count) for fault in FAULTS[kind].draw(generator)]
        if drawn:
            enabled.append(kind)
            faults += drawn
    for _ in range(LONG_FAULT_ATTEMPTS_MAX if enabled else 0):
        if _active_ns(generator, faults) < generator.heal_ns // 3:
            generator.typical_duration_ms, generator.is_lasting = generator.heal_ns // MS, True
            faults += FAULTS[rng.choice(enabled)].draw(generator)
    return tuple(sorted(faults, key=lambda fault: fault.at_ns or 0))


def _by_weight(generator: FaultGenerator) -> Iterator[str]:
    """Yield all kinds in a weighted random order."""
    remaining = {kind: FAULTS[kind].weight for kind in generator.kinds}
    while remaining:
        kind = generator.rng.weighted(remaining)
        del remaining[kind]
        yield kind


def _count_max(generator: FaultGenerator, kind: str) -> int:
    """Return the maximum number of faults of a kind. Shorter faults allow more."""
    return min(FAULTS[kind].draws_max, max(3, generator.heal_ns // (generator.typical_duration_ms * MS)))


def _active_ns(generator: FaultGenerator, faults: Iterable[Fault]) -> int:
    """Return the total duration of the timed faults. Event-triggered faults are ignored, as they may never start."""
    return sum(
        min(generator.heal_ns - fault.at_ns, generator.heal_ns if fault.undo_after_ns is None else fault.undo_after_ns)
        for fault in faults
        if fault.at_ns is not None
    )
