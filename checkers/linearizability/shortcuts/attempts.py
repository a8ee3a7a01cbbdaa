"""In which order the ways are tried: a short search, the shortcuts, a long search. All share one budget of steps."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final, NamedTuple

import numpy as np
from msgspec.structs import replace

from ....specs.consistency.lattice import Contradiction
from ....specs.model import is_shipped, member
from ....specs.objects.bounded_queue import BoundedQueue
from ....specs.objects.queue import Queue
from ....specs.objects.relaxed_queue import RelaxedQueue
from ...reads_from.traced import Outside
from ..direct.operations import Core, Order
from ..engine import Searcher, budget
from ..prepare import Forms, Prepared, Shard
from ..search import Found, Stretch, Transition
from ..transitions import START
from .anchors import stretches
from .elements import Elements
from .narrowed import contradiction, narrowed, with_origins
from .narrowing import Intervals
from .sources import Sources

FEW: Final = 40
"""A counter-example is looked for among so many operations without a shortcut."""

SOME: Final = 200
"""Among so many, it is about the very first impossible event where a short search has found that."""

SHARES: Final = 4
"""An attempt gets one of so many parts of the steps that are left."""


def searched(case: Prepared, engine: Searcher, steps_max: int | None, *, one_refutes: bool) -> list[Found]:
    """What is found for each shard, in at most `steps_max` configurations each.

    Where `one_refutes`, no long search is begun once a shard has no order.

    Raises:
        Contradiction: a shortcut gave an order that does not keep real time.
    """
    if not any(member(case.model, name) for name in ("touches", "leaves")):
        return engine.search(case.shards, steps_max=steps_max)
    found = engine.search_within([(shard, min(_short(shard), budget(shard, steps_max))) for shard in case.shards])
    hard = {
        at: Attempts(shard, case.forms, engine, each, budget(shard, steps_max))
        for at, (shard, each) in enumerate(zip(case.shards, found, strict=True))
        if _is_hard(shard, each)
    }
    for attempts in hard.values():
        if not attempts.found.decided or len(attempts.shard) > SOME:
            attempts.by_cells()
            attempts.by_elements()
        attempts.start_late()
    is_refuted = one_refutes and any(each.refuted for each in (*found, *(attempts.found for attempts in hard.values())))
    left = [each for each in hard.values() if not is_refuted and not each.found.decided and each.remaining]
    longer = engine.search_within([(each.shard, each.remaining) for each in left]) if left else []
    for attempts, outcome in zip(left, longer, strict=True):
        attempts.take(outcome)
        attempts.start_late()
    return [hard[at].found if at in hard else each for at, each in enumerate(found)]


class Widened(NamedTuple):
    """An object of which a history does not tell all: what it does, from which states, and which forms change nothing."""

    outside: Outside
    step: Transition
    starts: Sequence[int]
    pure: Sequence[bool] | None = None


def searched_widely(shard: Shard, forms: Forms, engine: Searcher, steps_max: int, widened: Widened) -> Found:
    """What is found for the shard of such an object."""
    search = partial(engine.search_by, widened.step, widened.starts, shard, pure=widened.pure)
    attempts = Attempts(shard, forms, engine, search(steps_max=min(_short(shard), steps_max)), steps_max, widened)
    if _is_hard(shard, attempts.found):
        attempts.by_cells()
    if not attempts.found.decided and attempts.remaining:
        attempts.take(search(steps_max=attempts.remaining))
    return attempts.found


def _is_hard(shard: Shard, found: Found) -> bool:
    return not found.decided or (found.refuted and len(shard) > FEW)


def _short(shard: Shard) -> int:
    """So many steps do for what an honest system answered to a few clients."""
    return 5_000 + 8 * len(shard)


@dataclass
class Attempts:
    """One shard that a search has left open, or has refuted as a whole.

    Attributes:
        found: all that is known, with the steps of all attempts.
        steps_max: the budget of all of them.
        widened: what the object does, where that is more than its model says.
        furthest: the last operation at which one of them was stuck.
    """

    shard: Shard
    forms: Forms
    engine: Searcher
    found: Found
    steps_max: int
    widened: Widened | None = None
    furthest: int = 0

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

    def by_cells(self) -> None:
        """Look for a contradiction in who read from whom, and else for an order within the intervals that this leaves."""
        if not self.remaining or not member(self.forms.model, "touches"):
            return
        outside, _, starts, _ = self._object
        sources = Sources(self.shard, self.forms, outside)
        intervals = Intervals(self.shard, sources, sources.reads)
        cores = [[min(sources.unwritten, key=lambda each: int(self.shard.ended[each]))]] if sources.unwritten else []
        cores += [] if intervals.impossible is None else [contradiction(self.shard, sources, intervals.impossible)]
        if cores:
            self._refute(Stretch(with_origins(self.shard, sources, min(cores, key=max)), starts))
        elif not self.found.decided:
            self._uphold(narrowed(self.shard, sources, intervals))

    def by_elements(self) -> None:
        """The same for a container, by what came and went."""
        model = self.forms.model
        if not (self.remaining and isinstance(model, Queue) and is_shipped(model)) or model.initial():
            return
        elements = Elements(self.shard, self.forms)
        if (part := elements.overdrawn()) is not None:
            self._refute(Stretch(part, START))
        elif isinstance(model, BoundedQueue | RelaxedQueue):
            match elements.as_queue():
                case Core() as core:
                    self._refute(Stretch(elements.about(core.operations), START))
                case Order() as order if not self.found.decided:
                    self._uphold(elements.in_turn(order))

    def _uphold(self, narrower: Shard) -> None:
        """Search the same operations in narrower intervals; if they have an order, it is one of the shard."""
        if self.widened is None:
            (outcome,) = self.engine.search_within([(narrower, self.remaining // 2)])
        else:
            outcome = self._search(Stretch(narrower, self.widened.starts), self.remaining // 2)
        self._note(narrower, outcome)
        if outcome.order is not None:
            order = self.shard.places(narrower.invocation[np.asarray(outcome.order, dtype=np.int64)])
            if np.any(self.shard.ended[order] < np.maximum.accumulate(self.shard.began[order])):
                raise Contradiction("narrower intervals gave an order that does not keep real time")
            self.found = Found(order.tolist(), self.found.steps, None, decided=True)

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

    def _refute(self, stretch: Stretch) -> Found:
        """Search a part; if it has no order, it is the proof, unless it gets past what is known to be impossible."""
        steps = min(self.remaining // SHARES, max(self.remaining // SHARES**3, SHARES * _short(stretch.shard)))
        outcome = self._search(stretch, steps)
        stuck = self._note(stretch.shard, outcome)
        is_later = stretch.anchor is not None and self.found.decided and stuck != self.found.stuck
        if outcome.refuted and not is_later:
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
