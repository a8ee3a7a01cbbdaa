"""Conversion of operations with start and end times to a sequence of events sorted by time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

import msgspec
import numpy as np

from ...columnar.external_sort import (
    Batch,
    Key,
    Sorter,
    concatenate,
    constant_column,
    merge_pages,
    object_column,
    size_of,
    take,
)
from ...columnar.pages import PageBuffer
from ...event import Kind
from ..codec import PartialHistory
from .client_splitting import NEVER, split_overlapping_clients

_BATCH_EVENTS: Final = 10_000
_FIRST: Final = -(2**63)
_BEGIN, _END, _INFERRED_END = range(3)
"""The role of an event: a start, a recorded end, or an inferred end of an operation that has none."""


class OperationSink:
    """Collects any number of operations, and adds their events to a history in time order.

    An operation that ends exactly when another starts is concurrent with it; the history is then ordered by time. A
    client with
    overlapping operations is split into several.
    """

    def __init__(self, draft: PartialHistory) -> None:
        self._draft = draft
        self._sorter = Sorter(("start", "end", "row"), draft.spill_buffer())

    def add(
        self, *, rows: Sequence[int], start: Sequence[int], end: Sequence[int | None], **fields: Sequence[Any]
    ) -> None:
        """Add operations, given their row numbers and their times in nanoseconds.

        `fields` holds the columns `lines`, `process`, `action`, `key`, `argument`, `session`, `node`, `outcome`,
        `result` and `error`.
        """
        if rows:
            self._sorter.add(
                {
                    "row": np.array(rows, dtype=np.int64),
                    "start": np.array(start, dtype=np.int64),
                    "end": np.array([NEVER if each is None else each for each in end], dtype=np.int64),
                    **{name: object_column(column, len(rows)) for name, column in fields.items()},
                }
            )

    def finish(self) -> None:
        """Sort the events and add them to the history."""
        fields, intervals = self._draft.spill_buffer(), self._draft.spill_buffer()
        firsts = []
        for page in self._sorter:
            firsts.append(int(page["start"][0]))
            intervals.put({name: page.pop(name) for name in ("process", "start", "end", "row")})
            fields.put(page)
        intervals, ended = split_overlapping_clients(intervals, self._draft)
        bounds = [*((first, _FIRST, _FIRST) for first in firsts[1:]), None][: len(firsts)]
        touches, note_position = False, len(self._draft.notes)
        for events in merge_pages(_events(fields, intervals, ended, bounds), ("time", "turn", "row")):
            touches = touches or _others_begin_at_an_end(events)
            self._add(events)
        if touches:
            self._draft.header = msgspec.structs.replace(self._draft.header, order="time")
            self._draft.notes.insert(
                note_position, "some operations end exactly when others start; they are treated as concurrent"
            )

    def _add(self, events: Batch) -> None:
        names = ("process", "kind", "action", "key", "value", "time", "session", "node", "error")
        for begin in range(0, size_of(events), _BATCH_EVENTS):
            part = take(events, slice(begin, begin + _BATCH_EVENTS))
            self._draft.add_rows(part["lines"].tolist(), **{name: part[name].tolist() for name in names})


def _events(
    fields: PageBuffer, intervals: PageBuffer, ended: PageBuffer, bounds: Sequence[Key | None]
) -> Iterator[tuple[Batch, Key | None]]:
    """Yield the events of each page of operations, with a lower bound on the keys of later pages.

    Among events at the same time, completions come first, then invocations in order of their end times. An operation of
    zero
    duration still completes after its invocation.
    """
    for page, interval, end, bound in zip(fields, intervals, reversed(ended), bounds, strict=True):
        size, start, has_end = len(end), interval["start"], end != NEVER
        shared = {name: page[name] for name in ("lines", "action", "key", "session", "node")}
        shared["process"] = interval["process"]
        begins = {
            **shared,
            "kind": constant_column(Kind.INVOKE, size),
            "value": page["argument"],
            "error": constant_column(None, size),
            "time": start,
            "turn": end,
            "row": 2 * interval["row"],
            "what": np.full(size, _BEGIN),
        }
        ends = {
            **shared,
            "kind": page["outcome"],
            "value": page["result"],
            "error": page["error"],
            "time": end,
            "turn": np.where(end == start, end, _FIRST),
            "row": 2 * interval["row"] + 1,
            "what": np.where(interval["end"] == NEVER, _INFERRED_END, _END),
        }
        yield concatenate([begins, take(ends, has_end)]), bound


def _others_begin_at_an_end(events: Batch) -> bool:
    """Return whether one process's operation ends exactly when another's starts. No timestamp spans two batches."""
    is_begin, is_end = events["what"] == _BEGIN, events["what"] == _END
    touching = np.intersect1d(events["time"][is_begin], events["time"][is_end])
    if not len(touching):
        return False
    found = take(events, np.isin(events["time"], touching) & (is_begin | is_end))
    processes_at: dict[int, set[Any]] = {}
    for time, process in zip(found["time"].tolist(), found["process"].tolist(), strict=True):
        processes_at.setdefault(time, set()).add(process)
    return any(len(processes) > 1 for processes in processes_at.values())
