"""Splitting a client with overlapping operations into several sequential processes."""

from __future__ import annotations

from collections.abc import Collection
from heapq import heappop, heappush
from typing import Final

from ...columnar.pages import PageBuffer
from ...event import Process
from ..codec import PartialHistory

NEVER: Final = 2**63 - 1
"""The end time of an operation that has no recorded end."""


def split_overlapping_clients(intervals: PageBuffer, draft: PartialHistory) -> tuple[PageBuffer, PageBuffer]:
    """Split each client with overlapping operations into several processes, and compute each operation's end time.

    Args:
        intervals: Pages with the process, start and end of each operation, sorted by these times.
        draft: Receives a note, and provides spill buffers.

    Returns:
        The pages, and each page's end times with the pages in reverse order. An operation without an end is ended at
            its client's next start, since the client had given up by then.
    """
    while True:
        ended = draft.spill_buffer()
        busy, clients = _compute_ends(intervals, ended)
        if not busy:
            return intervals, ended
        intervals = _split_clients(intervals, busy, clients, draft)


def _compute_ends(intervals: PageBuffer, ended: PageBuffer) -> tuple[Collection[Process], Collection[Process]]:
    """Write each page's end times to `ended`. Return the clients with overlapping operations, and all clients."""
    next_starts: dict[Process, int] = {}
    busy: set[Process] = set()
    for page in reversed(intervals):
        ends = page["end"].copy()
        operations = zip(page["process"].tolist(), page["start"].tolist(), ends.tolist(), strict=True)
        for back, (process, start, end) in enumerate(reversed([*operations]), 1):
            next_start = next_starts.get(process, NEVER)
            if end == NEVER:
                ends[-back] = next_start
            elif next_start < end:
                busy.add(process)
            next_starts[process] = start
        ended.put(ends)
    return busy, next_starts.keys()


def _split_clients(
    intervals: PageBuffer, busy: Collection[Process], clients: Collection[Process], draft: PartialHistory
) -> PageBuffer:
    """Assign each operation of a `busy` client to the first of that client's slots that is free."""
    result = draft.spill_buffer()
    taken = {str(name) for name in clients}
    slots = {client: _Slots() for client in busy}
    first: tuple[int, Process] | None = None
    for page in intervals:
        process = page["process"].copy()
        operations = zip(
            page["row"].tolist(), process.tolist(), page["start"].tolist(), page["end"].tolist(), strict=True
        )
        for place, (row, client, start, end) in enumerate(operations):
            if client not in busy:
                continue
            if first is None or row < first[0]:
                first = row, client
            if slot := slots[client].free_at(start, end):
                name = f"{client}/{slot + 1}"
                process[place] = name + "'" if name in taken else name
        result.put({**page, "process": process})
    assert first is not None, "a busy client has an operation"
    others = f"and {len(busy) - 1} others " if len(busy) > 1 else ""
    draft.notes.append(f"client {first[1]} {others}ran overlapping operations: each such client is split into several")
    return result


class _Slots:
    """The sequential slots into which one client is split."""

    def __init__(self) -> None:
        self._free: list[int] = []
        self._working: list[tuple[int, int]] = []
        self._size = 0

    def free_at(self, start: int, end: int) -> int:
        """Return the lowest slot that is free at `start`, and reserve it until `end`."""
        while self._working and self._working[0][0] <= start:
            heappush(self._free, heappop(self._working)[1])
        if not self._free:
            heappush(self._free, self._size)
            self._size += 1
        number = heappop(self._free)
        heappush(self._working, (end, number))
        return number
