"""Carries the best guesses from update to update."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator
from operator import itemgetter
from typing import Final, NamedTuple

import numpy as np

from ...prepare import NEVER, Shard
from ..retreats import Retreats, Swept, luck
from .guess import START, SumsGuess
from .ledger import Postings, SumsLedger

PENDING, OLD, EARLY, DISTANT, LUCK = 1_200, 3_000, 200, 128, 128
"""The risk of a pending update, and what its age adds at most; of a complete one, for each span by which it is early; of several sums,
for each unit that they are from the nearest read; and what luck adds at most, after a failure."""

BLAME, BLAME_MAX = 500, 2_000
"""By how much the risk falls for an operation, for each time that it was due when no guess was left; and at most."""

THRIFT: Final = 2
"""Where pending updates are rare, they are tried only from so many doublings on: one that is used up wrongly is missed much later."""

RECENT: Final = 4
"""Pending updates of older kinds than so many are tried only after failures, and where they answer something at once."""

BLIND: Final = 5
"""From so many doublings on, pending updates are tried that bring nothing nearer."""

WAYS_MIN: Final = 10_000
"""So many choices there may be in one place of a long history, however few the clients."""


class _Mark(NamedTuple):
    depth: int
    guesses: list[SumsGuess]
    trail: int


def sweep_sums(shard: Shard, forms: Postings, count: int, steps_max: int) -> Swept:
    """Look for an order of a shard of so many sums; the deeds are that order."""
    return _Beam(SumsLedger(shard, forms, count), steps_max).run()


class _Beam:
    def __init__(self, ledger: SumsLedger, steps_max: int) -> None:
        ways = min(len(ledger.began) ** 2, WAYS_MIN) + ledger.span**3
        self.ledger, self.retreats = ledger, Retreats[_Mark](steps_max, ways)
        self.first = SumsGuess((0,) * ledger.count).settled(ledger)
        self.depth, self.guesses, self.trail = 0, [self.first[0]], list[tuple[int, int]]()
        self.blame = Counter[int]()

    def run(self) -> Swept:
        retreats, gap, stuck = self.retreats, 10 + self.ledger.span // 8, None
        while (last := next((guess for guess in self.guesses if not guess.open), None)) is None:
            due = self.guesses[0].open[0]
            now = self.ledger.ended[due]
            stuck = due if now > retreats.furthest else stuck
            retreats.reach(now)
            if retreats.is_over:
                return Swept(np.zeros(0, dtype=np.uint32), retreats.steps, stuck)
            if self.depth % gap == 0:
                retreats.marks.append(_Mark(self.depth, self.guesses, len(self.trail)))
            self.guesses, self.depth = self.best(now), self.depth + 1
            if not self.guesses:
                self.blame[due] = min(self.blame[due] + BLAME, BLAME_MAX)
                self.depth, self.guesses, length = retreats.back()
                del self.trail[length:]
        return Swept(np.array(self.order(last.trail), dtype=np.uint32), retreats.steps, None)

    def best(self, now: int) -> list[SumsGuess]:
        """Of the guesses after one more update those with the least risk; one of all that have the same left to do."""
        found = dict[Hashable, SumsGuess]()
        moves = sorted((move for guess in self.guesses for move in self.moves(guess, now)), key=itemgetter(0))
        for _, guess, update in moves:
            outlook = guess.begun, guess.open, guess.sums
            if len(found) < 1 << self.retreats.doublings and outlook not in found:
                found[outlook] = guess._replace(trail=len(self.trail))
                self.trail.append((guess.trail, update))
        return [*found.values()]

    def moves(self, guess: SumsGuess, now: int) -> Iterator[tuple[int, SumsGuess, int]]:
        """The risk, the guess and the update, for each that is worth trying."""
        ledger, doublings = self.ledger, self.retreats.doublings
        work = (8 + len(guess.open)) * (4 + ledger.count) // 2
        self.retreats.work += work
        complete, pending = guess.updates(ledger)
        are_rare = len(guess.spare) < RECENT or ledger.began[guess.spare[RECENT - 1]] <= now - 8 * ledger.span
        pending = [] if are_rare and doublings < THRIFT else pending[: RECENT + 2 * doublings]
        for at, each in enumerate((*complete, *pending), -len(complete)):
            if ledger.off(each, guess.sums):
                continue
            self.retreats.work += work
            after, answered = guess.after(ledger, each)
            helps = (ledger.off(other, after.sums) < ledger.off(other, guess.sums) for other in guess.open)
            is_useful = at < 0 or ((at < RECENT or answered) and (doublings >= BLIND or any(helps)))
            if is_useful and after.idle <= 1 + doublings // 2:
                paid = after.paid + self.price(each, now) - sum(self.blame[done] for done in (each, *answered))
                distant = DISTANT * after.near // ledger.unit if ledger.count > 1 and after.near != NEVER else 0
                yield paid + distant, after._replace(paid=paid), each

    def price(self, update: int, now: int) -> int:
        """The risk of doing it now."""
        span, ended, age = self.ledger.span, self.ledger.ended[update], max(now - self.ledger.began[update], 0)
        price = (
            PENDING + OLD * age // (age + 2 * span) if ended == NEVER else EARLY * min(ended - now, 4 * span) // span
        )
        return int(price) + luck(self.retreats.failures, update + (self.depth // 4 << 32)) % LUCK

    def order(self, link: int) -> list[int]:
        """The updates of the trail up to there, each with what it answers."""
        updates, (guess, order) = list[int](), self.first
        while link != START:
            link, update = self.trail[link]
            updates.append(update)
        for update in reversed(updates):
            guess, answered = guess.after(self.ledger, update)
            order += update, *answered
        return order
