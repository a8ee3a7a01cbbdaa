"""Operations by what they do, for the question who may have done that within some time."""

from __future__ import annotations

from bisect import bisect
from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from itertools import accumulate, chain, islice, takewhile
from typing import Final

from .lineup import NONE, Times
from .remedies import Remedies

FEW: Final = 16
"""So many that nobody answered are looked at, and so many others beyond the time that has come."""

MANY: Final = 256
"""So many that completed are."""


class Doers:
    """Operations by a key, and by whether they are pending."""

    def __init__(self, keyed: Iterable[tuple[Hashable, int]], spans: Sequence[Times]) -> None:
        self._all: dict[Hashable, list[int]] = defaultdict(list)
        for key, each in sorted(keyed, key=lambda entry: (spans[entry[1]][0], entry[1])):
            self._all[key, spans[each][1] == NONE].append(each)
        self._latest = {key: [*accumulate((spans[each][1] for each in some), max)] for key, some in self._all.items()}
        self._spent: dict[Hashable, int] = defaultdict(int)

    def open(self, key: Hashable, times: Times, remedies: Remedies) -> list[int]:
        """Those of a key that were open within these times. Where they are too many, the remedies are a guess."""
        return self._open((key, False), MANY, times, remedies) + self._open((key, True), FEW, times, remedies)

    def _open(self, key: Hashable, most: int, times: Times, remedies: Remedies) -> list[int]:
        some, lineup, (since, until) = self._all.get(key, []), remedies.lineup, times
        middle = bisect(some, min(until, lineup.now), key=lineup.began.__getitem__)
        later = takewhile(lambda each: lineup.began[each] <= until, (some[at] for at in range(middle, len(some))))
        near = takewhile(lambda at: self._latest[key][at] >= since, reversed(range(middle)))
        earlier = (some[at] for at in near if lineup.ended[some[at]] >= since)
        found = [*islice(earlier, most), *islice(later, FEW)]
        if next(chain(earlier, later), None) is not None:
            remedies.proof.add(NONE)
            if most == FEW:  # the oldest one that is not in the order is offered, too
                while self._spent[key] < middle and lineup.places[some[self._spent[key]]] != NONE:
                    self._spent[key] += 1
                found += some[self._spent[key] : min(self._spent[key] + 1, middle)]
        return found
