"""Plays the order, mends what goes wrong, and learns from remedies that exclude each other."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from ..prepare import Shard
from .cache import PlayedCache
from .cells import PlayedCells
from .facts import FormFacts
from .lineup import NONE, Lineup
from .precedences import Name, Precedences
from .remedies import DEAR, Pair, Remedies
from .row import PlayedRow

MEMORY: Final = 1 << 12
"""After so many operations all that was settled and learnt is forgotten; the order stays."""

STEP: Final = 1 << 8
"""So many operations are played or walked by in one step."""

PATIENCE: Final = 16
"""One of so many parts of the steps may go into one place, and each end that is passed earns so many again."""

THRIFT: Final = 100
"""Until so many conflicts at one end, dear remedies are used only where no others will do: somebody may need them later."""

CAUTION: Final = 1_000
FAR: Final = 8 * DEAR
"""Until `CAUTION` conflicts the same holds for those that cost so much more than the cheapest: they would upset a long stretch that
is in order, while a choice near by is the likelier mistake."""

RESTART: Final = 40
"""After so many conflicts all choices are made anew."""

WEARINESS: Final = 8
"""What a remedy costs more for each time that it was chosen."""


class Repaired(NamedTuple):
    """What came of a repair; operations are places in the shard.

    Attributes:
        order: a linearization by the facts, or its beginning where it is `stuck` at the end of an operation.
        proof: operations that prove that there is none; empty where nothing does.
    """

    order: Sequence[int] | npt.NDArray[np.uint32]
    steps: int
    stuck: int | None
    proof: Sequence[int]


def repair(shard: Shard, facts: FormFacts, steps_max: int) -> Repaired:
    """Look for an order of a shard."""
    forms = shard.form.tolist()
    told, spans = (
        [*map(facts.of, forms)],
        [*zip(shard.began.tolist(), shard.ended.clip(max=NONE).tolist(), strict=True)],
    )
    played: PlayedCells | PlayedRow
    if facts.kind == "row":
        played = PlayedRow(told, spans, facts.room, facts.reach)
    elif facts.room:
        played = PlayedCache(told, spans, facts.start, facts.room)
    else:
        played = PlayedCells(told, spans, facts.start, facts.joins.tolist())
    return _Solver(played, Lineup(spans, facts.optional[shard.form].tolist())).run(steps_max)


class _Solver:
    def __init__(self, played: PlayedCells | PlayedRow, lineup: Lineup) -> None:
        self.object, self.lineup, self.precedences = played, lineup, Precedences(lineup)
        self.played = self.conflicts = 0
        self.watched: dict[int, list[Remedies]] = defaultdict(list)
        """For an operation: the lessons that may be broken when it is moved forward."""
        self.doubted: list[Remedies] = []
        self.chosen = Counter[tuple[int, int]]()

    @property
    def steps(self) -> int:
        return self.precedences.work // STEP

    def run(self, steps_max: int) -> Repaired:
        lineup, forgotten, stuck, limit = self.lineup, 0, None, steps_max // PATIENCE
        while True:
            if remedies := self.broken_lesson() or self.play():
                proof = self.mend(remedies) if self.steps < limit else ()
                if proof is not None:
                    return self.outcome(stuck, proof)
            elif lineup.passed < len(lineup.due):
                if self.played >= forgotten + MEMORY:
                    forgotten = self.played
                    self.precedences.retract(0)
                    self.watched.clear()
                    self.chosen.clear()
                limit = min(steps_max, limit + PATIENCE, self.steps + steps_max // PATIENCE)
                stuck, self.conflicts = lineup.due[lineup.passed], 0
                lineup.advance()
            else:
                return self.outcome(None, ())

    def outcome(self, stuck: int | None, proof: Iterable[int]) -> Repaired:
        order = self.object.witness([*filter(self.lineup.counts, self.lineup.order[: self.played])])
        told = [self.object.about(each % self.lineup.count) for each in sorted(proof) if each != NONE]
        return Repaired(order, self.steps, stuck, told)

    def play(self) -> Remedies | None:
        """Play the rest of the order, up to what is not possible."""
        remedies = Remedies(self.lineup)
        for each in self.lineup.order[self.played :]:
            self.precedences.work += 1
            if self.lineup.counts(each) and not self.object.play(each, remedies):
                remedies.proof.add(each)
                remedies.cancel(each)
                pairs = {
                    (cost + WEARINESS * self.chosen[one, other], one, other) for cost, one, other in remedies.pairs
                }
                return Remedies(self.lineup, sorted(pairs), remedies.proof)
            self.played += 1
        return None

    def broken_lesson(self) -> Remedies | None:
        while self.doubted:
            self.precedences.work += 1 + len(self.doubted[-1].pairs) // 8
            if (kept := self.doubted[-1].kept()) is None:
                return self.doubted[-1]
            self.watched[kept[2]].append(self.doubted.pop())
        return None

    def mend(self, remedies: Remedies) -> set[int] | None:
        """Apply the first remedy that is left, or learn why none is; answers a proof where no choice is to blame."""
        pairs, leads, reasons = remedies.pairs, self.precedences.leads, list[Name]()
        self.precedences.work += STEP // 8 + len(pairs)
        tried = self.affordable(pairs)
        left, spared = iter(pairs[:tried]), Remedies(self.lineup, pairs[tried:], remedies.proof)
        found = next(((first, second) for _, first, second in left if not leads(second, first, reasons)), None)
        if found is None:
            return self.learn(reasons, spared)
        if any(cost >= DEAR or not leads(second, first, reasons) for cost, first, second in left):
            self.precedences.choose(*found)
            self.chosen[found] += 1
        else:
            self.precedences.conclude(*found, reasons, spared)
        while self.played > self.lineup.places[found[1]]:
            self.played -= 1
            if self.lineup.counts(each := self.lineup.order[self.played]):
                self.object.undo(each)
        self.lineup.admit(found[0])
        for each in self.precedences.bring_forward(*found):
            self.doubted += self.watched.pop(each, ())
        return None

    def affordable(self, pairs: Sequence[Pair]) -> int:
        """How many of these remedies are tried; the others are kept for when none of them will do."""
        if not pairs or self.conflicts >= CAUTION:
            return len(pairs)
        least = pairs[0][0]
        bound = DEAR if least < DEAR and self.conflicts < THRIFT else least + FAR
        return sum(cost < bound for cost, _, _ in pairs)

    def learn(self, reasons: Sequence[Name], spared: Remedies) -> set[int] | None:
        lesson = self.precedences.learn(reasons, spared)
        if not lesson.pairs:
            return lesson.proof
        self.conflicts += 1
        if lesson.kept() or self.conflicts in {THRIFT, CAUTION}:
            self.precedences.retract(0)  # what was concluded without the dear remedies holds no more
        elif self.conflicts % RESTART == 0:
            self.precedences.retract(1)
        self.doubted.append(lesson)
        return None
