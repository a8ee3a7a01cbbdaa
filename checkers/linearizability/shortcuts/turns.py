"""In which order the ways are tried: a repair, a short search, a sweep, the shortcuts, a long search. All share one budget of steps."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from functools import partial

import numpy as np

from ....histories.columns import numbered
from ....specs.model import is_shipped, member
from ....specs.objects.mutex import OwnedMutex
from ...reads_from.traced import Outside
from ..engine import Searcher, budget
from ..prepare import Forms, Prepared, Shard
from ..repair import facts_of
from ..search import Found
from .attempts import UNTRIED, Attempts, Widened
from .sweeping import as_cache, as_sums


def searched(case: Prepared, engine: Searcher, steps_max: int | None, *, one_refutes: bool) -> list[Found]:
    """What is found for each shard, in at most `steps_max` configurations each.

    Where `one_refutes`, no long search is begun once a shard has no order.

    Raises:
        Contradiction: a repair or a sweep gave an order that is none, or a proof that has an order.
    """
    is_owned = isinstance(case.model, OwnedMutex) and is_shipped(case.model) and not case.model.initial().times
    if not is_owned and not any(member(case.model, name) for name in ("touches", "as_row", "leaves", "meets")):
        return engine.search(case.shards, steps_max=steps_max)
    every = [Attempts(shard, case.forms, engine, budget(shard, steps_max)) for shard in case.shards]
    long = [each for each in every if each.is_long]
    for attempts in long if is_owned else ():
        attempts.by_holders()
    _by_facts(long)
    _search(engine, [(each, each.few_steps) for each in every if not each.found.decided])
    _by_facts([each for each in every if not each.is_long and not each.found.decided])
    as_sums([each for each in every if not each.found.decided and each.remaining])
    for attempts in every:
        if attempts.is_hard:
            attempts.by_elements()
            attempts.start_late()
    is_refuted = one_refutes and any(each.found.refuted for each in every)
    left = [each for each in every if not is_refuted and not each.found.decided and each.remaining]
    _search(engine, [(each, each.remaining) for each in left])
    for attempts in left:
        attempts.start_late()
    return [each.found for each in every]


def refuted_near(case: Prepared, engine: Searcher, steps_max: int | None, suspect: int) -> list[Found] | None:
    """What is found for each shard, if a late start refutes the operation that this event began; the others are not tried."""
    for at, shard in enumerate(case.shards):
        for stuck in np.flatnonzero(shard.invocation == suspect).tolist():
            attempts = Attempts(shard, case.forms, engine, budget(shard, steps_max))
            attempts.found = Found(None, 0, stuck, decided=True)
            attempts.start_late()
            if attempts.found.stretch is not None:
                return [attempts.found if other == at else UNTRIED for other in range(len(case.shards))]
    return None


def _search(engine: Searcher, some: Sequence[tuple[Attempts, int]]) -> None:
    found = engine.search_within([(attempts.shard, steps) for attempts, steps in some]) if some else []
    for (attempts, _), outcome in zip(some, found, strict=True):
        attempts.take(outcome)


def _by_facts(some: Sequence[Attempts], outside: Outside = "nothing") -> None:
    """Repair or sweep each of these shards of one history, where the model tells what its operations touch."""
    some = [each for each in some if each.remaining]
    if not some:
        return
    forms, engine = some[0].forms, some[0].engine
    codes, dense = numbered(np.concatenate([each.shard.form for each in some]))
    facts = facts_of(forms.model, [*map(forms.__getitem__, codes.tolist())], outside)
    if facts is None:
        return
    parts = zip(some, np.split(dense, np.cumsum([len(each.shard) for each in some[:-1]], dtype=int)), strict=True)
    asked = [(each, dataclasses.replace(each.shard, form=mine)) for each, mine in parts if facts.apply_to(mine)]
    if facts.evicts:
        for attempts, shard in asked:
            as_cache(attempts, facts, shard)
        return
    found = engine.repair(facts, [(shard, each.remaining // 2) for each, shard in asked])
    for (attempts, shard), outcome in zip(asked, found, strict=True):
        attempts.take_repair(outcome, facts, shard)


def searched_widely(shard: Shard, forms: Forms, engine: Searcher, steps_max: int, widened: Widened) -> Found:
    """What is found for the shard of such an object."""
    search = partial(engine.search_by, widened.step, widened.starts, shard, pure=widened.pure)
    attempts = Attempts(shard, forms, engine, steps_max, widened)
    attempts.take(search(steps_max=attempts.few_steps))
    if attempts.is_hard:
        _by_facts([attempts], widened.outside)
    if not attempts.found.decided and attempts.remaining:
        attempts.take(search(steps_max=attempts.remaining))
    return attempts.found
