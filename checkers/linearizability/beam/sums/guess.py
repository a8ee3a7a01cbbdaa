"""What the sums may be after some updates, and what can be done next."""

from __future__ import annotations

from bisect import insort
from collections.abc import Hashable
from typing import Final, NamedTuple

from ...prepare import NEVER
from .ledger import SumsLedger

READ_OF_ONE, READ, REFUSAL = 700, 2_000, 300
"""By how much the risk falls for a read of one sum that is answered, for one of several, and for an update that is rightly refused."""

SPARE_MAX: Final = 64
"""So many pending updates are kept in mind."""

START: Final = -1
"""Where the trail begins."""

LOST: Final = 2**32 - 1
"""How idle a guess is that has missed a read for good."""


class SumsGuess(NamedTuple):
    """The sums after some updates.

    Attributes:
        open: the complete operations that may come next, the one that is due first at the front.
        spare: the pending updates that may, the latest at the front.
        begun: how many operations have begun.
        paid: the risk of all that was done.
        near: how far the nearest open read was when it last came nearer; NEVER where there was none.
        idle: how many updates were done since, while something that adds nothing was due.
        trail: where its last update stands there.
    """

    sums: tuple[int, ...]
    open: tuple[int, ...] = ()
    spare: tuple[int, ...] = ()
    begun: int = 0
    paid: int = 0
    near: int = NEVER
    idle: int = 0
    trail: int = START

    def updates(self, ledger: SumsLedger) -> tuple[list[int], list[int]]:
        """The complete ones that may come next, and the pending ones; of those that do the same only the first."""
        first = dict[Hashable, int]()
        for each in (*self.open, *self.spare):
            first.setdefault(ledger.shifts[each], each)
        found = [each for each in first.values() if ledger.adds[each]]
        return [each for each in found if each in self.open], [each for each in found if each in self.spare]

    def after(self, ledger: SumsLedger, update: int) -> tuple[SumsGuess, list[int]]:
        """After an update; and what that answers."""
        sums = [*self.sums]
        for shift in ledger.shifts[update]:
            sums[shift.place] += shift.added
        left, spare = (tuple(each for each in some if each != update) for some in (self.open, self.spare))
        return self._replace(sums=tuple(sums), open=left, spare=spare).settled(ledger)

    def settled(self, ledger: SumsLedger) -> tuple[SumsGuess, list[int]]:
        """After all that adds nothing and is possible, which is told besides; so more operations come to be open."""

        def stays(each: int) -> bool:
            return ledger.adds[each] or ledger.off(each, self.sums) > 0

        answered = [each for each in self.open if not stays(each)]
        left, spare, begun = [each for each in self.open if each not in answered], self.spare, self.begun
        while begun < len(ledger.began) and (not left or ledger.began[begun] < ledger.ended[left[0]]):
            if ledger.ended[begun] == NEVER:
                spare = (begun, *spare)[:SPARE_MAX] if ledger.adds[begun] else spare
            elif stays(begun):
                insort(left, begun, key=ledger.ended.__getitem__)
            else:
                answered.append(begun)
            begun += 1
        read = READ if ledger.count > 1 else READ_OF_ONE
        paid = self.paid - sum(read if ledger.is_exact(each) else REFUSAL for each in answered)
        guess = self._replace(open=tuple(left), spare=spare, begun=begun, paid=paid)
        return guess.aged(ledger, has_answered=bool(answered)), answered

    def aged(self, ledger: SumsLedger, *, has_answered: bool) -> SumsGuess:
        """With how near it has come to a read, and how idle it is."""
        waiting = [each for each in self.open if not ledger.adds[each]]
        if any(ledger.is_missed(each, self.sums) for each in waiting):
            return self._replace(idle=LOST)
        near = min((ledger.off(each, self.sums) for each in waiting if ledger.is_exact(each)), default=NEVER)
        is_idle = not has_answered and near >= self.near and waiting and waiting[0] == self.open[0]
        return self._replace(idle=self.idle + 1) if is_idle else self._replace(near=near, idle=0)
