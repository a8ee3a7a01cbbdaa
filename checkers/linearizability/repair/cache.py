"""Cells of which only those are kept that were used last: one is gone once as many others were used as there is room for."""

from __future__ import annotations

from collections.abc import Sequence

from .cells import FINDS, LEAVES, PlayedCells
from .doers import Doers
from .lineup import NONE, Times
from .remedies import Remedies


class PlayedCache(PlayedCells):
    """Each operation has one fact. Whoever finds what cells hold at first has found the cell gone; all others use theirs."""

    def __init__(self, facts: Sequence[list[list[int]]], spans: Sequence[Times], start: int, room: int) -> None:
        super().__init__(facts, spans, start, ())
        self._cell = [cell for ((_, cell, _),) in facts]
        self._is_use = [(kind, value) != (FINDS, start) for ((kind, _, value),) in facts]
        users = (each for each, is_use in enumerate(self._is_use) if is_use)
        self._users = Doers(((key, each) for each in users for key in (None, self._cell[each])), spans)
        self._room, self._uses = room, list[int]()
        self._last: dict[int, list[int]] = {cell: [] for cell in self._cell}

    def play(self, each: int, remedies: Remedies) -> bool:
        """Let it take effect; or else say what would have to be otherwise, and answer False."""
        last = self._last[self._cell[each]]
        if self._is_use[each] and not super().play(each, remedies):
            return False
        if last and self._facts[each][0][0] != LEAVES and not self._fits(each, last[-1], remedies):
            return False
        if self._is_use[each]:
            last.append(len(self._uses))
            self._uses.append(each)
        return True

    def undo(self, each: int) -> None:
        """Take back the last one."""
        super().undo(each)
        if self._is_use[each]:
            self._last[self._cell[self._uses.pop()]].pop()

    def _fits(self, each: int, last: int, remedies: Remedies) -> bool:
        """Whether its cell is kept or gone as it says, by the others that were used since this use."""
        user, others, lineup = self._uses[last], dict[int, int](), remedies.lineup
        for at in range(last + 1, len(self._uses)):
            if len(others) == self._room:
                break
            others.setdefault(self._cell[self._uses[at]], self._uses[at])
        if self._is_use[each] == (len(others) < self._room):
            return True
        times = lineup.began[user], lineup.ended[each]
        remedies.defer(user, each)
        if self._is_use[each]:
            for other in others.values():
                remedies.defer(other, each)
                remedies.swap(other, user)
        else:
            remedies.proof.add(NONE)  # it hangs on all who did not come
        for other in self._users.open(self._cell[each] if self._is_use[each] else None, times, remedies):
            if self._is_use[each] or self._cell[other] not in {*others, self._cell[each]}:
                remedies.between(user, other, each)
        return False
