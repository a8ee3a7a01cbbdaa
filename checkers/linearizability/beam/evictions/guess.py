"""What the cache may hold now, and what can be done to it."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from itertools import islice, takewhile
from typing import Final, NamedTuple, TypeAlias

from .moment import CacheMoment, pool
from .timetable import HIT, LOST_GET, LOST_PUT, NEVER, PUT

PRICE: Final = 8 << 10
"""The risk of using up a lost operation."""

SCARCITY: Final = 256 << 10
"""What is added to that for the last one of a pool; each other one that is left halves it, up to four."""

Offer: TypeAlias = tuple[int, int]
"""An operation that can be done, and its price."""

Trail: TypeAlias = list[tuple[int, int, int]]
"""Deeds: where the one before stands, the operation, and its time."""


class CacheEntry(NamedTuple):
    """A key in the cache.

    Attributes:
        gone_by: the first end of a miss that began since the key came.
        wanted_from, wanted_by: the first beginning and the first end of a hit that began since it was used.
    """

    key: int
    put: int
    gone_by: int
    wanted_from: int
    wanted_by: int


class CacheGuess(NamedTuple):
    """The cache after some deeds.

    Attributes:
        spent: how many operations of each pool are used up, those in `used` aside.
        kept: what it holds, the one that was used last at the end.
        owed: the open puts that have no place yet.
        used: the open operations that were done; so many of them are `noted` in the `trail`.
        paid: the price of all lost operations that were done.
    """

    spent: tuple[int, ...]
    kept: tuple[CacheEntry, ...] = ()
    owed: tuple[int, ...] = ()
    used: tuple[int, ...] = ()
    noted: int = 0
    trail: int = NEVER
    paid: int = 0
    risk: int = 0

    def outlook(self) -> Hashable:
        """What it has to do yet."""
        return tuple((entry.key, entry.gone_by, entry.wanted_by) for entry in self.kept), self.owed

    def identity(self) -> Hashable:
        """That, and what it can do it with."""
        return self.outlook(), tuple(entry.put for entry in self.kept), frozenset(self.used), self.paid

    def is_in_time(self, at: CacheMoment) -> bool:
        """Whether all has a place that is due."""
        is_kept_well = all(min(entry.gone_by, entry.wanted_by) > at.now for entry in self.kept)
        return is_kept_well and all(at.rows[put].due > at.now for put in self.owed)

    def can_do(self, at: CacheMoment, each: int) -> bool:
        """Whether an open operation is a put or finds its value, and was not done."""
        row = at.rows[each]
        return each not in self.used and (row.role != HIT or any(entry.put == row.source for entry in self.kept))

    def lets_pass(self, at: CacheMoment) -> bool:
        """Whether something could be done now that cannot later."""
        return any(self.can_do(at, each) for each in takewhile(lambda each: at.rows[each].due == at.now, at.open))

    def moves(self, at: CacheMoment, lost_max: int) -> Iterator[CacheGuess | None]:
        """After each get and put that is worth trying; None where it is not possible.

        Of the puts of a key whose hits have all begun it is the one that is due first: the others have their place before it.
        """
        for place, entry in enumerate(self.kept):
            if place + 1 < len(self.kept) or entry.wanted_from < at.now:
                yield self.get(at, place)
        keys = set[int]()
        for put in at.open:
            row = at.rows[put]
            if row.role == PUT and put not in self.used and not (row.whole < at.now and row.key in keys):
                keys |= {row.key} if row.whole < at.now else set()
                yield self._put(at, put, 0)
        first = at.now % max(len(at.losing), 1)
        offers = (self._lost(at, key, LOST_PUT) for key in at.losing[first:] + at.losing[:first] if key not in keys)
        yield from (self._put(at, *offer) for offer in islice(filter(None, offers), lost_max))

    def settled(self, at: CacheMoment, trail: Trail) -> CacheGuess:
        """With what was done now in the trail, and without what is past."""
        link, spent = self.trail, self.spent
        for each in self.used[self.noted :]:
            trail.append((link, each, at.now))
            link, row = len(trail) - 1, at.rows[each]
            if row.due == NEVER:
                which = pool(row.key, row.role)
                spent = (*spent[:which], spent[which] + 1, *spent[which + 1 :])
        used = tuple(each for each in self.used if at.now < at.rows[each].due < NEVER)
        return self._replace(spent=spent, used=used, noted=len(used), trail=link)

    def _lost(self, at: CacheMoment, key: int, role: int) -> Offer | None:
        lost, spent = at.lost[pool(key, role)], self.spent[pool(key, role)]
        begun = takewhile(lambda each: at.rows[each].began < at.now, map(lost.__getitem__, range(spent, len(lost))))
        free = [*islice((each for each in begun if each not in self.used), 5)]
        return (free[0], PRICE + (SCARCITY >> len(free) - 1)) if free else None

    def get(self, at: CacheMoment, place: int) -> CacheGuess | None:
        """After the entry in this place was found: by the hit that is due first, or else by a lost get."""
        entry = self.kept[place]
        hits = ((each, 0) for each in at.open if at.rows[each].source == entry.put and each not in self.used)
        offer = next(hits, None) or self._lost(at, entry.key, LOST_GET)
        return offer and self.without(place).keeping(at, entry.put, entry.gone_by, offer)

    def _put(self, at: CacheMoment, put: int, price: int) -> CacheGuess | None:
        row = at.rows[put]
        if (ready := self._with_room(at, row.key)) is None:
            return None
        same = (entry.gone_by for entry in self.kept if entry.key == row.key)
        gone_by = next(same, None) or at.misses.after(row.key, at.now)[1]
        mine = [other for other in self.owed if at.rows[other].key == row.key]
        placed = {put, *(other for other in mine if at.rows[other].whole < at.now)}
        if gone_by < row.whole or any(at.rows[other].due < row.whole for other in mine if other not in placed):
            return None
        owed = tuple(other for other in self.owed if other not in placed)
        return ready._replace(owed=owed).keeping(at, put, gone_by, (put, price))

    def _with_room(self, at: CacheMoment, key: int) -> CacheGuess | None:
        """Without the entry that a put of this key drives out. One that is wanted yet is found first, and so outlives the next."""
        guess: CacheGuess | None = self
        while guess is not None:
            mine = next((place for place, entry in enumerate(guess.kept) if entry.key == key), None)
            if mine is None and len(guess.kept) < at.room:
                return guess
            if guess.kept[mine or 0].wanted_by == NEVER:
                return guess.without(mine or 0)
            rivals = guess.kept if mine is None else (guess.kept[mine],)
            guess = guess.get(at, mine or 0) if any(at.rows[entry.put].whole < at.now for entry in rivals) else None
        return None

    def without(self, place: int) -> CacheGuess:
        """Without the entry in this place."""
        return self._replace(kept=self.kept[:place] + self.kept[place + 1 :])

    def keeping(self, at: CacheMoment, put: int, gone_by: int, offer: Offer) -> CacheGuess:
        """With the value of this put as the one that was used last, by that operation."""
        entry = CacheEntry(at.rows[put].key, put, gone_by, *at.hits.after(put, at.now))
        return self._replace(kept=(*self.kept, entry), used=(*self.used, offer[0]), paid=self.paid + offer[1])
