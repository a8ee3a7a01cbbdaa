"""Running the Rust core's beam searches, and confirming the orders that they find."""

from __future__ import annotations

from collections.abc import Sequence
from types import ModuleType
from typing import Any, Final

import numpy as np

from .... import native
from ....specs.consistency.lattice import Contradiction
from ....specs.model import cells_capacity
from ..facts import Facts
from ..prepare import SignatureTable
from ..progress import Progress
from ..result import Order, StrategyResult
from ..subhistory import Subhistory
from .schedule import build_schedule, expand_moves

CAPACITY_MAX: Final = 64
"""Largest cache that the beam search tries. In a larger one, a wrong choice shows too late."""

ADDED_MAX: Final = 2**31
BOUND_MAX: Final = 2**48
"""Limits on the amounts and the bounds of sums that keep all arithmetic within 64 bits."""


def missing_core_hint(signatures: SignatureTable) -> str:
    """Return the text to append to an undecided verdict of the Python fallback, or "" if no beam search applies."""
    if _small_sums(signatures) is None and not 0 < cells_capacity(signatures.model) <= CAPACITY_MAX:
        return ""
    install = "install upheld with Rust 1.100 or later (cargo) on the PATH, and leave UPHELD_ENGINE unset"
    return f". The Rust core's beam search may decide this history: {install if native.core is None else 'use the native engine'}"


def _small_sums(signatures: SignatureTable) -> tuple[Any, int] | None:
    sums = signatures.as_sums()
    is_small = sums is not None and all(
        abs(added) < ADDED_MAX and abs(least or 0) < BOUND_MAX and abs(most or 0) < BOUND_MAX
        for shifts, _, _ in sums[0]
        for _, added, least, most in shifts
    )
    return sums if is_small else None


def _to_result(order: Order, steps: int, stuck_at: int | None) -> StrategyResult:
    if stuck_at is None:
        return StrategyResult(outcome="upheld", steps=steps, order=order)
    return StrategyResult(outcome="undecided", steps=steps, stuck_at=stuck_at)


def find_sums_orders(
    core: ModuleType, signatures: SignatureTable, jobs: Sequence[tuple[Subhistory, int]]
) -> list[StrategyResult]:
    """Run the beam search on each subhistory. Return no results if the objects are not sums, or have too large numbers."""
    if (sums := _small_sums(signatures)) is None:
        return []
    return [
        _to_result(*each)
        for each in core.beam_search_sums([subhistory.for_core(steps) for subhistory, steps in jobs], *sums)
    ]


def find_cache_order(
    core: ModuleType, encoded: Subhistory, facts: Facts, relaxed_order: Order, steps_max: int
) -> StrategyResult:
    """Run the beam search on a cache, given a linearization that is valid if the cache never evicts."""
    schedule = build_schedule(encoded, facts, np.asarray(relaxed_order, dtype=np.int64))
    moves, steps, stuck_at = core.beam_search_cache(schedule, facts.capacity, steps_max)
    order = expand_moves(schedule, facts.capacity, moves).astype(np.uint32) if stuck_at is None else ()
    return _to_result(order, steps, stuck_at)


def search_sums(objects: Sequence[Progress]) -> None:
    """Spend up to half of each object's remaining steps on the beam search, and confirm its orders by a guided search.

    Raises:
        Contradiction: The beam search returned an invalid order.
    """
    if not objects or (core := objects[0].backend.core) is None:
        return
    results = find_sums_orders(core, objects[0].signatures, [(each.subhistory, each.share(2)) for each in objects])
    guided = list[tuple[Progress, Subhistory]]()
    for progress, result in zip(objects, results, strict=bool(results)):
        progress.spend(result.steps, result.stuck_at)
        if result.order is not None:
            order = np.asarray(result.order, dtype=np.int64)
            if not progress.subhistory.is_order(order):
                raise Contradiction("the beam search found an order that violates real time")
            guided.append((progress, progress.subhistory.with_order(order)))
    results = (
        objects[0].backend.search_within([(subhistory, each.remaining) for each, subhistory in guided])
        if guided
        else []
    )
    for (progress, subhistory), result in zip(guided, results, strict=True):
        progress.spend(result.steps, None)
        if result.refuted:
            raise Contradiction("the beam search found an order that the model rejects")
        if result.order is not None:
            progress.accept_order(progress.subhistory.indices_of(subhistory.invocation[np.asarray(result.order)]))


def search_cache(progress: Progress, facts: Facts, encoded: Subhistory, relaxed: StrategyResult) -> None:
    """Spend up to half of an undecided cache's remaining steps on the beam search, and record a confirmed order.

    `relaxed` is the result of order repair for a cache that never evicts.
    """
    core, applies = progress.backend.core, progress.widened is None and facts.capacity <= CAPACITY_MAX
    if core is None or not applies or relaxed.order is None or progress.result.decided:
        return
    result = find_cache_order(core, encoded, facts, relaxed.order, progress.share(2))
    progress.spend(result.steps, result.stuck_at)
    if result.order is not None:
        progress.confirm_order(np.asarray(result.order, dtype=np.int64), facts, encoded, is_repaired=False)
