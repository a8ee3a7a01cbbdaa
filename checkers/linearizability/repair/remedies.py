"""What would have to be otherwise in an order, and what is tried first."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Self, TypeAlias

from .lineup import NONE, Lineup

DEAR: Final = 512
"""From this cost on a remedy uses up an operation that nobody answered, or reaches far back."""

CANCELLING: Final = 300
"""The cost of taking the effect from one."""

PROOF_MAX: Final = 256
"""A proof of more operations is not kept."""

Pair: TypeAlias = tuple[int, int, int]
"""Its cost, who would come first, and who behind."""


class Remedies:
    """Pairs that stand the wrong way round, of which one is the right way round in every linearization.

    Attributes:
        proof: the operations by which that is so. NONE among them says that it is a guess: it may lead to an order, and proves nothing.
        toll: what is added to the cost of the next ones.
    """

    def __init__(self, lineup: Lineup, pairs: Iterable[Pair] = (), proof: Iterable[int] = ()) -> None:
        self.lineup, self.pairs, self.proof, self.toll = lineup, [*pairs], {*proof}, 0

    def extend(self, other: Remedies) -> None:
        """Those, too."""
        self.pairs += other.pairs
        self.proof |= other.proof

    def tidied(self) -> Self:
        """Each pair once, the cheapest first."""
        self.pairs = sorted({pair[1:]: pair for pair in sorted(self.pairs, reverse=True)}.values())
        if len(self.proof) > PROOF_MAX or NONE in self.proof:
            self.proof = {NONE}
        return self

    def kept(self) -> Pair | None:
        """The first that is the right way round by now."""
        places = self.lineup.places
        return next((pair for pair in self.pairs if places[pair[1]] < places[pair[2]]), None)

    def swap(self, first: int, second: int) -> None:
        """The one comes before the other, if the times allow."""
        self.proof |= {first, second}
        if self.lineup.ended[second] >= self.lineup.began[first]:
            self.pairs.append((self.toll + _cost(self.lineup, first, second), first, second))

    def bring(self, each: int, before: int) -> None:
        """It takes effect before that one."""
        is_off = self.lineup.places[each] < self.lineup.places[before]
        self.swap(each, each + self.lineup.count if is_off else before)

    def between(self, after: int, each: int, before: int) -> None:
        """It takes effect between these two; NONE is the beginning."""
        if after != NONE and self.lineup.places[each] < self.lineup.places[after]:
            self.swap(after, each)
        elif each not in {after, before}:
            self.bring(each, before)

    def defer(self, each: int, behind: int) -> None:
        """It takes no effect before that one."""
        self.swap(behind, each)
        self.cancel(each)

    def cancel(self, each: int) -> None:
        """It takes no effect, if nobody answered it."""
        if each in self.lineup.optional:
            self.swap(each + self.lineup.count, each)


def _cost(lineup: Lineup, first: int, second: int) -> int:
    """How far it is moved.

    A pending operation stands where somebody needed it, so to move one from long ago is dear. So is one that begins long after now:
    all that ends before it comes into the order at once.
    """
    is_new, is_pending = lineup.places[first] == NONE, lineup.ended[first] == NONE
    back = len(lineup.order) - lineup.places[second]
    if lineup.ended[second] == NONE or (is_pending and not is_new):
        far = back * DEAR // lineup.crowd
    else:
        far = min(back, lineup.places[first] - lineup.places[second])
    far += max(lineup.began[first] - lineup.now, 0) // lineup.crowd * DEAR
    if not is_new:
        return far
    if is_pending:
        return far + (CANCELLING if first >= lineup.count else DEAR)
    return far + min(int(lineup.ended[first] - lineup.now) // 8, DEAR // 2)
