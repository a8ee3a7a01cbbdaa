"""In which order the ways are tried: a repair or a sweep, a short search, the shortcuts, a long search. All share one budget of steps."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from functools import partial
from typing import Final, NamedTuple, cast

import numpy as np
from msgspec.structs import replace

from ....histories.columns import numbered
from ....specs.consistency.lattice import Contradiction
from ....specs.model import is_shipped, member
from ....specs.objects.mutex import OwnedMutex
from ....specs.objects.queue import Queue
from ...reads_from.traced import Outside
from ..engine import Searcher, budget
from ..evictions import order_of, timetable_of
from ..prepare import Forms, Integers, Prepared, Shard
from ..repair import FormFacts, Repaired, counter_example, facts_of, follows, in_turn
from ..search import Found, Stretch, Transition
from ..transitions import START
from .anchors import stretches
from .elements import overdrawn
from .holders import both_holding

FEW: Final = 40
"""A counter-example is looked for among so many operations without a shortcut."""

SOME: Final = 200
"""So many are searched first: where that is short, their story is about the very first impossible event."""

SHARES: Final = 4
"""An attempt gets one of so many parts of the steps that are left."""

TIGHT: Final = 8
"""A cache with room for up to so many keys is swept before it is repaired; one with more room afterwards."""

ROOM_MAX: Final = 64
"""One with more room than this is not swept: a choice shows too late whether it was right."""

UNTRIED: Final = Found(None, 0, None, decided=False)


def searched(case: Prepared, engine: Searcher, steps_max: int | None, *, one_refutes: bool) -> list[Found]:
    """What is found for each shard, in at most `steps_max` configurations each.

    Where `one_refutes`, no long search is begun once a shard has no order.

    Raises:
        Contradiction: a repair gave an order that is none, or a proof that has an order.
    """
    is_owned = isinstance(case.model, OwnedMutex) and is_shipped(case.model) and not case.model.initial().times
    if not is_owned and not any(member(case.model, name) for name in ("touches", "as_row", "leaves", "meets")):
        return engine.search(case.shards, steps_max=steps_max)
    every = [Attempts(shard, case.forms, engine, budget(shard, steps_max)) for shard in case.shards]
    long = [each for each in every if len(each.shard) > SOME]
    for attempts in long if is_owned else ():
        attempts.by_holders()
    _repair(long)
    _search(engine, [(each, min(_short(each.shard), each.remaining)) for each in every if not each.found.decided])
    _repair([each for each in every if len(each.shard) <= SOME and not each.found.decided])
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


def _repair(some: Sequence[Attempts], outside: Outside = "nothing") -> None:
    """Repair an order of each of these shards of one history, where the model tells how."""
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
            attempts.as_cache(facts, shard)
        return
    found = engine.repair(facts, [(shard, each.remaining // 2) for each, shard in asked])
    for (attempts, shard), outcome in zip(asked, found, strict=True):
        attempts.take_repair(outcome, facts, shard)


class Widened(NamedTuple):
    """An object of which a history does not tell all: what it does, from which states, and which forms change nothing."""

    outside: Outside
    step: Transition
    starts: Sequence[int]
    pure: Sequence[bool] | None = None


def searched_widely(shard: Shard, forms: Forms, engine: Searcher, steps_max: int, widened: Widened) -> Found:
    """What is found for the shard of such an object."""
    search = partial(engine.search_by, widened.step, widened.starts, shard, pure=widened.pure)
    attempts = Attempts(shard, forms, engine, steps_max, widened)
    attempts.take(search(steps_max=min(_short(shard), steps_max)))
    if attempts.is_hard:
        _repair([attempts], widened.outside)
    if not attempts.found.decided and attempts.remaining:
        attempts.take(search(steps_max=attempts.remaining))
    return attempts.found


def _short(shard: Shard) -> int:
    """So many steps do for what an honest system answered to a few clients."""
    return 5_000 + 8 * len(shard)


@dataclasses.dataclass
class Attempts:
    """One shard, on its way to an answer.

    Attributes:
        found: all that is known, with the steps of all attempts.
        steps_max: the budget of all of them.
        widened: what the object does, where that is more than its model says.
        furthest: the last operation at which one of them was stuck.
    """

    shard: Shard
    forms: Forms
    engine: Searcher
    steps_max: int
    widened: Widened | None = None
    furthest: int = 0
    found: Found = UNTRIED

    @property
    def is_hard(self) -> bool:
        """Whether it is open, or refuted as a whole that is too long for a story."""
        return not self.found.decided or (self.found.refuted and len(self.shard) > FEW)

    @property
    def remaining(self) -> int:
        """How many steps are left."""
        return self.steps_max - self.found.steps

    @property
    def _object(self) -> Widened:
        return self.widened or Widened("nothing", self.engine.transitions, START)

    def take(self, outcome: Found) -> None:
        """Take in what a search of the whole shard has found."""
        self.found = replace(outcome, steps=self.found.steps + outcome.steps)

    def take_repair(self, outcome: Repaired, facts: FormFacts, shard: Shard) -> None:
        """Take in what a repair has found, as far as it is confirmed; `shard` is the one that it had."""
        self.take_proof(outcome, facts, shard)
        if outcome.stuck is None and not self.found.decided:
            self._take_order(np.asarray(outcome.order, dtype=np.int64), facts, shard, is_repaired=True)

    def _take_order(self, order: Integers, facts: FormFacts, shard: Shard, *, is_repaired: bool) -> None:
        is_order = shard.is_order(order, optional=facts.optional[shard.form])
        if not is_order or (facts.is_exact and not follows(facts, shard.form[order])):
            raise Contradiction("an order by the facts does not hold when it is replayed")
        if (proven := order if facts.is_exact else self._confirmed(order)) is not None:
            self.found = Found(proven.astype(np.uint32), self.found.steps, None, decided=True, is_repaired=is_repaired)

    def as_cache(self, facts: FormFacts, shard: Shard) -> None:
        """First as if nothing were evicted: that is quick, what it refutes has no order, and its order tells who found whose value."""
        wider = facts.without_room()
        (roomy,) = self.engine.repair(wider, [(shard, self.remaining // SHARES)])
        self.take_proof(roomy, wider, shard)
        ways = [partial(self._repair_alone, facts, shard)]
        if roomy.stuck is None and self.widened is None and facts.room <= ROOM_MAX:
            ways.insert(facts.room > TIGHT, partial(self._sweep, facts, shard, roomy))
        for way in ways:
            if not self.found.decided:
                way()

    def _repair_alone(self, facts: FormFacts, shard: Shard) -> None:
        self.take_repair(self.engine.repair(facts, [(shard, self.remaining // 2)])[0], facts, shard)

    def _sweep(self, facts: FormFacts, shard: Shard, roomy: Repaired) -> None:
        timetable = timetable_of(shard, facts, np.asarray(roomy.order, dtype=np.int64))
        deeds, steps, stuck = self.engine.sweep(timetable, facts.room, self.remaining // 2)
        self._spend(steps, stuck)
        if stuck is None:
            self._take_order(order_of(timetable, facts.room, deeds), facts, shard, is_repaired=False)

    def _spend(self, steps: int, stuck: int | None) -> None:
        self.found = replace(self.found, steps=min(self.found.steps + steps, self.steps_max))
        self.furthest = max(self.furthest, stuck or 0)

    def take_proof(self, outcome: Repaired, facts: FormFacts, shard: Shard) -> None:
        """The same, but for an order."""
        self._spend(outcome.steps, outcome.stuck)
        if part := counter_example(shard, facts, outcome):
            searched = self._refute(Stretch(self.shard.only(part), self._object.starts), self.remaining // 2)
            if searched.order is not None and facts.is_exact:
                raise Contradiction("no order could be repaired, and there is one of the operations that prove it")
            self.found = replace(self.found, is_repaired=searched.refuted)

    def _confirmed(self, order: Integers) -> Integers | None:
        """An order by the model itself; the search tries this one first."""
        narrower = in_turn(self.shard, order)
        outcome = self._search(Stretch(narrower, self._object.starts), self.remaining // 2)
        self._note(narrower, outcome)
        return None if outcome.order is None else self.shard.places(narrower.invocation[[*outcome.order]])

    def by_holders(self) -> None:
        """Look for two who held a lock at once."""
        if part := both_holding(self.shard, self.forms, cast("OwnedMutex", self.forms.model)):
            self._refute(Stretch(self.shard.only(part), START))

    def by_elements(self) -> None:
        """Look for an element that left a container more often than it came."""
        model, is_told = self.forms.model, self.found.stretch or (self.found.decided and len(self.shard) <= SOME)
        is_container = isinstance(model, Queue) and is_shipped(model) and not model.initial()
        if is_container and self.remaining and not is_told and (part := overdrawn(self.shard, self.forms)):
            self._refute(Stretch(self.shard.only(part), START))

    def start_late(self) -> None:
        """Look for a refutation near the operation at which searches were stuck, and again while they are stuck later."""
        tried, enough = -1, self.remaining // 2
        while self.found.stuck is not None and self.found.stretch is None and self.remaining > enough:
            stuck = self.found.stuck if self.found.decided else max(self.found.stuck, self.furthest)
            if stuck == tried:
                return
            tried = stuck
            for stretch in stretches(self.shard, stuck, self.forms, self.engine.transitions):
                if not self._refute(stretch).decided or self.found.stretch or self.remaining <= enough:
                    break

    def _refute(self, stretch: Stretch, steps_min: int = 0) -> Found:
        """Search a part; if it has no order, it is the proof, unless it gets past what is known to be impossible."""
        steps = min(self.remaining // SHARES, max(self.remaining // SHARES**3, SHARES * _short(stretch.shard)))
        outcome = self._search(stretch, max(steps, steps_min))
        stuck, ends = self._note(stretch.shard, outcome), self.shard.ended
        is_known = stretch.anchor is not None and self.found.decided
        if outcome.refuted and not (is_known and ends[stuck] > ends[self.found.stuck]):
            self.found = Found(None, self.found.steps, stuck, decided=True, stretch=stretch)
        return outcome

    def _search(self, stretch: Stretch, steps_max: int) -> Found:
        _, step, _, pure = self._object
        return self.engine.search_by(step, stretch.starts, stretch.shard, steps_max=steps_max, pure=pure)

    def _note(self, part: Shard, outcome: Found) -> int | None:
        """Count the steps of a search; answers at which operation of the whole shard it was stuck."""
        self.found = replace(self.found, steps=self.found.steps + outcome.steps)
        if outcome.stuck is None:
            return None
        (stuck,) = self.shard.places(part.invocation[[outcome.stuck]]).tolist()
        self.furthest = max(self.furthest, stuck)
        return int(stuck)
