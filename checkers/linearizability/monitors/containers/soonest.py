"""By when something must have gone, since others show what it would hide."""

from __future__ import annotations

from .contents import Contents


class Soonest:
    """The earliest end of windows that begin after a moment (a Fenwick tree over their beginnings, the last one first).

    Begins with the operations that found nothing.
    """

    def __init__(self, contents: Contents) -> None:
        self._ends = [contents.moments.never] * (contents.moments.never + 2)
        for each in contents.vain:
            self.note(*contents.moments.windows[each])

    def note(self, first: int, last: int) -> None:
        """Add a window."""
        at = len(self._ends) - 1 - first
        while at < len(self._ends):
            self._ends[at] = min(self._ends[at], last)
            at += at & -at

    def after(self, moment: int) -> int:
        """The earliest end of what begins after this moment; never, where nothing does."""
        at, soonest = len(self._ends) - 2 - moment, self._ends[0]
        while at > 0:
            soonest = min(soonest, self._ends[at])
            at &= at - 1
        return soonest
