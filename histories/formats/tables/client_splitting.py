"""Splitting a client with overlapping operations into several sequential processes."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from heapq import heappop, heappush
from typing import Final

from ...columnar.pages import PageBuffer
from ...event import Process
from ..codec import PartialHistory

NEVER: Final = 2**63 - 1
"""The end time of an operation that has no recorded end."""


def split_overlapping_clients(
    intervals: PageBuffer, draft: PartialHistory, margins_ns: Mapping[Process, int]
) -> tuple[PageBuffer, PageBuffer]:
    """Split each client with overlapping operations into several processes, and compute each operation's end time.

    An operation without a recorded end is ended at its client's next start, since the client had given up by then.

    Args:
        intervals: Pages with the process, start and end of each operation, sorted by these times.
        draft: Receives a note, and provides spill buffers.
        margins_ns: For clients that may overlap, the gap below which two operations may have been concurrent.

    Returns:
        The pages with the new processes (`intervals` itself if no client was split), and a buffer with each page's end
        times, last page first.
    """
    while True:
        end_times = draft.spill_buffer()
        overlapping, clients = _compute_ends(intervals, end_times)
        if not overlapping and not margins_ns:
            return intervals, end_times
        intervals = _split_clients(intervals, {**dict.fromkeys(overlapping, 0), **margins_ns}, clients, draft)
        margins_ns = {}


def _compute_ends(intervals: PageBuffer, end_times: PageBuffer) -> tuple[Collection[Process], Collection[Process]]:
    """Write each page's end times to `end_times`. Return the clients with overlapping operations, and all clients."""
    next_starts: dict[Process, int] = {}
    overlapping: set[Process] = set()
    for page in reversed(intervals):
        ends = page["end"].copy()
        operations = zip(page["process"].tolist(), page["start"].tolist(), ends.tolist(), strict=True)
        for from_end, (process, start, end) in enumerate(reversed([*operations]), 1):
            next_start = next_starts.get(process, NEVER)
            if end == NEVER:
                ends[-from_end] = next_start
            elif next_start < end:
                overlapping.add(process)
            next_starts[process] = start
        end_times.put(ends)
    return overlapping, next_starts.keys()


def _split_clients(
    intervals: PageBuffer, overlapping: Mapping[Process, int], clients: Collection[Process], draft: PartialHistory
) -> PageBuffer:
    """Assign each operation of an `overlapping` client to the first of that client's slots that is free by its margin."""
    result = draft.spill_buffer()
    used_names = {str(name) for name in clients}
    slots = {client: _Slots() for client in overlapping}
    first: tuple[int, Process] | None = None
    for page in intervals:
        process = page["process"].copy()
        operations = zip(
            page["row"].tolist(), process.tolist(), page["start"].tolist(), page["end"].tolist(), strict=True
        )
        for index, (row, client, start, end) in enumerate(operations):
            if client not in overlapping:
                continue
            if first is None or row < first[0]:
                first = row, client
            if slot := slots[client].reserve(start, end + overlapping[client]):
                name = f"{client}/{slot + 1}"
                process[index] = name + "'" if name in used_names else name
        result.put({**page, "process": process})
    assert first is not None, "an overlapping client has an operation"
    others = f"and {len(overlapping) - 1} other{'s' * (len(overlapping) > 2)} " if len(overlapping) > 1 else ""
    ran = "may have run" if any(overlapping.values()) else "ran"
    draft.notes.append(
        f"client {first[1]} {others}{ran} overlapping operations: each such client is split into several"
    )
    return result


class _Slots:
    """The slots of one client. A slot runs one operation at a time, and becomes a process in the history."""

    def __init__(self) -> None:
        self._free: list[int] = []
        self._reserved: list[tuple[int, int]] = []
        self._size = 0

    def reserve(self, start: int, end: int) -> int:
        """Return the lowest slot that is free at `start`, and reserve it until `end`."""
        while self._reserved and self._reserved[0][0] <= start:
            heappush(self._free, heappop(self._reserved)[1])
        if not self._free:
            heappush(self._free, self._size)
            self._size += 1
        number = heappop(self._free)
        heappush(self._reserved, (end, number))
        return number
