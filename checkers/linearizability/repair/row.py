"""A row of different elements that come and go at its ends: queues with and without bounds, stacks, deques.

An element is known by the operation that adds it. Which of two is nearer to an end hangs on the order in which they came, where
they came at the same end, and else on nothing. A take whose answer got lost is a mark at its beginning: from there on one element
more may *vanish* at its end of the row, by a pending operation that each element has which nobody took.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from .doers import Doers
from .lineup import NONE, Times
from .remedies import Remedies

ADDS, TAKES, SEES, EMPTY, FULL, LOST, NOTHING, VANISHES = range(8)

RECENT: Final = 32
"""So many of the elements that vanished last may have done so later."""


class PlayedRow:
    """What is in the row so far. It adds the operations by which elements may vanish to `spans`."""

    def __init__(self, facts: Sequence[list[list[int]]], spans: list[Times], room: int, reach: int) -> None:
        adders = {value: each for each, ((kind, _, value),) in enumerate(facts) if kind == ADDS}
        self._deeds = [(kind, end, adders.get(value, NONE)) for ((kind, end, value),) in facts]
        self._takers = {element: [NONE, NONE] for element in adders.values()}
        self._lost: list[list[int]] = [[], []]
        for each, (kind, end, element) in enumerate(self._deeds):
            if kind == LOST:
                self._lost[end].append(each)
                spans[each] = spans[each][0], spans[each][0]
            elif kind == TAKES and self._takers.get(element) == [NONE, NONE]:
                self._takers[element][end] = each
        for element, takers in self._takers.items():
            for end in [end for end in range(2) if self._lost[end] and takers == [NONE, NONE]]:
                takers[end] = len(self._deeds)
                self._deeds.append((VANISHES, end, element))
                spans.append((spans[element][0], NONE))
        self._changes = Doers(((deed[0], each) for each, deed in enumerate(self._deeds) if room), spans)
        self._room, self._reach, self._held = room, reach, list[int]()
        self._gone: dict[int, tuple[int, int]] = {}
        self._vanished: list[list[int]] = [[], []]

    def play(self, each: int, remedies: Remedies) -> bool:
        """Let it take effect; or else say what would have to be otherwise, and answer False."""
        kind, end, _ = self._deeds[each]
        is_full = 0 < self._room == len(self._held)
        if (kind == ADDS and is_full) or (kind == EMPTY and self._held):
            for other in self._held if kind == ADDS else self._held[:1]:
                self._to_be_away(other, each, remedies)
            return False
        if kind == FULL and not is_full:
            self._to_be_full(each, remedies)
            return False
        if kind == ADDS:
            if not self._fits(each, remedies):
                return False
            self._held.insert(end * len(self._held), each)
        return kind not in {TAKES, SEES, VANISHES} or self._take(each, remedies)

    def undo(self, each: int) -> None:
        """Take back the last one."""
        kind, end, element = self._deeds[each]
        if kind == ADDS:
            del self._held[self._at(end, 0)]
        elif kind in {TAKES, VANISHES}:
            self._held.insert(self._gone.pop(element)[1], element)
        if kind == VANISHES:
            self._vanished[end].pop()

    def about(self, each: int) -> int:
        """The operation of the shard that this one is about."""
        kind, _, element = self._deeds[each]
        return element if kind == VANISHES else each

    def witness(self, played: list[int]) -> list[int]:
        """The operations of the shard for which these were played."""
        lost, told = [*map(iter, self._lost)], ((each, *self._deeds[each]) for each in played)
        return [next(lost[end]) if kind == VANISHES else each for each, kind, end, _ in told if kind != LOST]

    def _at(self, end: int, depth: int) -> int:
        return len(self._held) - 1 - depth if end else depth

    def _take(self, each: int, remedies: Remedies) -> bool:
        kind, end, element = self._deeds[each]
        at = None if element == NONE else self._find(each, remedies)
        if at is None or (kind == VANISHES and not self._may_vanish(each, end, remedies)):
            return False
        if kind == VANISHES:
            self._vanished[end].append(each)
        if kind != SEES:
            self._gone[self._held.pop(at)] = each, at
        return True

    def _find(self, each: int, remedies: Remedies) -> int | None:
        """Where its element stands, if that is there and within reach."""
        (_, end, element), lineup = self._deeds[each], remedies.lineup
        if not lineup.is_before(element, each):
            remedies.bring(element, each)
        elif element in self._gone:
            remedies.defer(self._gone[element][0], each)
        else:
            places = (self._at(end, depth) for depth in range(min(self._reach, len(self._held))))
            near = {self._held[at]: at for at in places}
            if element in near:
                return near[element]
            for other in near:
                self._to_be_away(other, each, remedies)
                if self._deeds[other][1] == self._deeds[element][1]:
                    remedies.swap(*((element, other) if lineup.is_before(other, element) else (other, element)))
        return None

    def _to_be_away(self, element: int, each: int, remedies: Remedies) -> None:
        remedies.defer(element, each)
        for taker in self._takers[element]:
            if taker != NONE:
                remedies.bring(taker, each)

    def _to_be_full(self, each: int, remedies: Remedies) -> None:
        lineup = remedies.lineup
        for kind in (ADDS, TAKES, VANISHES):
            for other in self._changes.open(kind, (lineup.began[each], lineup.ended[each]), remedies):
                if lineup.is_before(other, each) != (kind == ADDS):
                    (remedies.bring if kind == ADDS else remedies.defer)(other, each)

    def _fits(self, each: int, remedies: Remedies) -> bool:
        """Whether it may come behind the last elements of a long row. Else that would show when they are taken, far from here."""
        end, lineup = self._deeds[each][1], remedies.lineup
        if self._reach > 1 or len(self._held) < 4 * lineup.crowd or lineup.ended[each] == NONE:
            return True
        for other in (self._held[self._at(end, depth)] for depth in range(2 * lineup.crowd)):
            for taken, side, blocking in ((each, 1 - end, other), (other, end, each)):
                taker, later = self._takers[taken][side], min(self._takers[blocking])
                is_blocked = taker != NONE and (later == NONE or lineup.ended[taker] < lineup.began[later])
                if is_blocked and lineup.ended[taker] != NONE and self._deeds[other][1] == end:
                    remedies.proof.add(taker)
                    remedies.defer(other, each)
                    if taken == other:
                        remedies.bring(taker, each)
                    return False
        return True

    def _may_vanish(self, each: int, end: int, remedies: Remedies) -> bool:
        """Whether a take is left by which its element can vanish."""
        vanished = self._vanished[end]
        spare = self._lost[end][len(vanished) : len(vanished) + 1]
        if spare and remedies.lineup.is_before(spare[0], each):
            return True
        for other in (*vanished[-RECENT:], each):
            remedies.cancel(other)
            if spare:
                remedies.swap(spare[0], other)
        if len(vanished) > RECENT:
            remedies.proof.add(NONE)
        return False
