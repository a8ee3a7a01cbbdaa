"""Clients of recorded operations, so that each does one thing after the other."""

from __future__ import annotations

from collections.abc import Collection
from heapq import heappop, heappush
from typing import Final

from ..event import Process
from ..pages import PageBuffer
from .codec import Draft

NEVER: Final = 2**63 - 1
"""When an operation ends that has no end."""


def one_at_a_time(turns: PageBuffer, draft: Draft) -> tuple[PageBuffer, PageBuffer]:
    """The same operations, in which a client that did several things at once is several; and when each ended.

    Args:
        turns: pages with who began something when, and when it ended, in the order of these times.
        draft: takes a note, and has room for more pages.

    Returns:
        The pages, and the times of each in the opposite order. One that has no end ended when its client went on: by then it had
        given up.
    """
    while True:
        ended = draft.shelf()
        busy, clients = _end(turns, ended)
        if not busy:
            return turns, ended
        turns = _apart(turns, busy, clients, draft)


def _end(turns: PageBuffer, ended: PageBuffer) -> tuple[Collection[Process], Collection[Process]]:
    """Say when everything ended; answers who began something before that, and who there is at all."""
    went_on: dict[Process, int] = {}
    busy: set[Process] = set()
    for page in reversed(turns):
        its = page["end"].copy()
        operations = zip(page["process"].tolist(), page["start"].tolist(), its.tolist(), strict=True)
        for back, (process, start, end) in enumerate(reversed([*operations]), 1):
            next_start = went_on.get(process, NEVER)
            if end == NEVER:
                its[-back] = next_start
            elif next_start < end:
                busy.add(process)
            went_on[process] = start
        ended.put(its)
    return busy, went_on.keys()


def _apart(turns: PageBuffer, busy: Collection[Process], clients: Collection[Process], draft: Draft) -> PageBuffer:
    """The same operations, those of busy clients given to the first of their several selves that is free."""
    apart = draft.shelf()
    taken = {str(name) for name in clients}
    selves = {client: _Selves() for client in busy}
    first: tuple[int, Process] | None = None
    for page in turns:
        process = page["process"].copy()
        operations = zip(
            page["row"].tolist(), process.tolist(), page["start"].tolist(), page["end"].tolist(), strict=True
        )
        for place, (row, client, start, end) in enumerate(operations):
            if client not in busy:
                continue
            if first is None or row < first[0]:
                first = row, client
            if self := selves[client].free_at(start, end):
                name = f"{client}/{self + 1}"
                process[place] = name + "'" if name in taken else name
        apart.put({**page, "process": process})
    assert first is not None, "somebody is busy"
    others = f"and {len(busy) - 1} others " if len(busy) > 1 else ""
    draft.notes.append(f"{first[1]} {others}did several things at once: each is taken for several clients")
    return apart


class _Selves:
    """The several clients that one is taken for."""

    def __init__(self) -> None:
        self._free: list[int] = []
        self._working: list[tuple[int, int]] = []
        self._size = 0

    def free_at(self, start: int, end: int) -> int:
        """The number of the first that is free at this time, and now works until the other."""
        while self._working and self._working[0][0] <= start:
            heappush(self._free, heappop(self._working)[1])
        if not self._free:
            heappush(self._free, self._size)
            self._size += 1
        number = heappop(self._free)
        heappush(self._working, (end, number))
        return number
