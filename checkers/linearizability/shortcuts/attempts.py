"""One shard on its way to an answer: what the ways have found, as far as it is confirmed, and the shortcuts."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from typing import Final, NamedTuple, cast

import numpy as np
from msgspec.structs import replace

from ....specs.consistency.lattice import Contradiction
from ....specs.model import is_shipped
from ....specs.objects.mutex import OwnedMutex
from ....specs.objects.queue import Queue
from ...reads_from.traced import Outside
from ..engine import Searcher
from ..prepare import Forms, Integers, Shard
from ..repair import FormFacts, Repaired, counter_example, follows, in_turn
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

UNTRIED: Final = Found(None, 0, None, decided=False)


class Widened(NamedTuple):
    """An object of which a history does not tell all: what it does, from which states, and which forms change nothing."""

    outside: Outside
    step: Transition
    starts: Sequence[int]
    pure: Sequence[bool] | None = None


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
    def is_long(self) -> bool:
        """Whether other ways come before a search."""
        return len(self.shard) > SOME

    @property
    def few_steps(self) -> int:
        """The steps of a short search."""
        return min(_short(self.shard), self.remaining)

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
            self.take_order(np.asarray(outcome.order, dtype=np.int64), facts, shard, is_repaired=True)

    def take_order(self, order: Integers, facts: FormFacts, shard: Shard, *, is_repaired: bool) -> None:
        """Take in an order by the facts, as far as it is confirmed."""
        is_order = shard.is_order(order, optional=facts.optional[shard.form])
        if not is_order or (facts.is_exact and not follows(facts, shard.form[order])):
            raise Contradiction("an order by the facts does not hold when it is replayed")
        if (proven := order if facts.is_exact else self._confirmed(order)) is not None:
            self.found = Found(proven.astype(np.uint32), self.found.steps, None, decided=True, is_repaired=is_repaired)

    def spend(self, steps: int, stuck: int | None) -> None:
        """Count the steps of an attempt, and where it was stuck."""
        self.found = replace(self.found, steps=min(self.found.steps + steps, self.steps_max))
        self.furthest = max(self.furthest, stuck or 0)

    def take_proof(self, outcome: Repaired, facts: FormFacts, shard: Shard) -> None:
        """Take in the steps of a repair and its proof, and not its order."""
        self.spend(outcome.steps, outcome.stuck)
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
        model, is_told = self.forms.model, self.found.stretch or (self.found.decided and not self.is_long)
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
