"""Running order repair on either backend, and confirming its results."""

from __future__ import annotations

from collections.abc import Sequence
from types import ModuleType

import numpy as np
from msgspec.structs import replace

from ....specs.consistency.lattice import Contradiction
from ..facts import Facts
from ..progress import Progress
from ..result import Segment, StrategyResult
from ..subhistory import Subhistory
from .counterexample import extend_proof
from .solver import repair, to_result


def repair_orders(
    core: ModuleType | None, facts: Facts, jobs: Sequence[tuple[Subhistory, int]]
) -> list[StrategyResult]:
    """Repair an order of each subhistory in roughly the given steps, in Rust or, if `core` is None, in Python."""
    if core is None:
        return [repair(subhistory, facts, steps) for subhistory, steps in jobs]
    columns = [subhistory.for_core(steps) for subhistory, steps in jobs]
    table, settings = (facts.table, facts.starts, facts.optional.tolist()), (facts.start, facts.capacity, facts.reach)
    return [to_result(*each) for each in core.repair_orders(facts.kind, columns, table, facts.joins.table, settings)]


def repair_objects(facts: Facts, jobs: Sequence[tuple[Progress, Subhistory]]) -> None:
    """Spend up to half of each object's remaining steps on order repair, and record the results that are confirmed."""
    if not jobs:
        return
    results = repair_orders(jobs[0][0].backend.core, facts, [(encoded, each.share(2)) for each, encoded in jobs])
    for (progress, encoded), result in zip(jobs, results, strict=True):
        confirm_proof(progress, result, facts, encoded)
        if result.order is not None and not progress.result.decided:
            progress.confirm_order(np.asarray(result.order, dtype=np.int64), facts, encoded, is_repaired=True)


def confirm_proof(progress: Progress, result: StrategyResult, facts: Facts, encoded: Subhistory) -> None:
    """Record the steps of a repair, and its refutation if the search confirms it.

    Raises:
        Contradiction: The facts are exact, but the counterexample has a linearization.
    """
    progress.spend(result.steps, result.stuck_at)
    if part := extend_proof(encoded, facts, result):
        searched = progress.try_refute(
            Segment(progress.subhistory.only(part), progress.starts), progress.remaining // 2
        )
        if searched.order is not None and facts.is_exact:
            raise Contradiction("order repair refuted the history, but its counterexample has a linearization")
        progress.result = replace(progress.result, is_repaired=searched.refuted)
