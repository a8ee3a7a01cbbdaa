"""When an object is swept, and how the order of a sweep is proven."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

import numpy as np

from ....specs.consistency.lattice import Contradiction
from ..beam.evictions import order_of, timetable_of
from ..prepare import Shard
from ..repair import FormFacts, Repaired, in_turn
from ..search import Found
from .attempts import SHARES, Attempts

TIGHT: Final = 8
"""A cache with room for up to so many keys is swept before it is repaired; one with more room afterwards."""

ROOM_MAX: Final = 64
"""One with more room than this is not swept: a choice shows too late whether it was right."""


def as_cache(attempts: Attempts, facts: FormFacts, shard: Shard) -> None:
    """First as if nothing were evicted: that is quick, what it refutes has no order, and its order tells who found whose value."""
    wider = facts.without_room()
    (roomy,) = attempts.engine.repair(wider, [(shard, attempts.remaining // SHARES)])
    attempts.take_proof(roomy, wider, shard)
    ways = [partial(_repair_cache, attempts, facts, shard)]
    if roomy.stuck is None and attempts.widened is None and facts.room <= ROOM_MAX:
        ways.insert(facts.room > TIGHT, partial(_sweep_cache, attempts, facts, shard, roomy))
    for way in ways:
        if not attempts.found.decided:
            way()


def _repair_cache(attempts: Attempts, facts: FormFacts, shard: Shard) -> None:
    attempts.take_repair(attempts.engine.repair(facts, [(shard, attempts.remaining // 2)])[0], facts, shard)


def _sweep_cache(attempts: Attempts, facts: FormFacts, shard: Shard, roomy: Repaired) -> None:
    timetable = timetable_of(shard, facts, np.asarray(roomy.order, dtype=np.int64))
    deeds, steps, stuck = attempts.engine.sweep_cache(timetable, facts.room, attempts.remaining // 2)
    attempts.spend(steps, stuck)
    if stuck is None:
        attempts.take_order(order_of(timetable, facts.room, deeds), facts, shard, is_repaired=False)


def as_sums(some: Sequence[Attempts]) -> None:
    """Sweep these shards of one history, if they are sums. A search that tries the sweep's order first proves it.

    Raises:
        Contradiction: it finds none.
    """
    swept = some and some[0].engine.sweep_sums([(each.shard, each.remaining // 2) for each in some])
    if not swept:
        return
    along = list[tuple[Attempts, Shard]]()
    for attempts, (order, steps, stuck) in zip(some, swept, strict=True):
        attempts.spend(steps, stuck)
        if stuck is None:
            if not attempts.shard.is_order(order.astype(np.int64)):
                raise Contradiction("the order of a sweep does not keep real time")
            along.append((attempts, in_turn(attempts.shard, order.astype(np.int64))))
    found = some[0].engine.search_within([(shard, attempts.remaining) for attempts, shard in along]) if along else []
    for (attempts, shard), outcome in zip(along, found, strict=True):
        attempts.spend(outcome.steps, None)
        if outcome.refuted:
            raise Contradiction("the sums are not what the order of a sweep needs")
        if outcome.order is not None:
            proven = attempts.shard.places(shard.invocation[np.asarray(outcome.order)])
            attempts.found = Found(proven.astype(np.uint32), attempts.found.steps, None, decided=True)
