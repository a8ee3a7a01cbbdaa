"""Conversion of operations with start and end times to a sequence of events sorted by time."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

import msgspec
import numpy as np

from ...columnar.columns import common_numbers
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
from ...event import Kind, Process
from ..codec import PartialHistory
from .client_splitting import NEVER, split_overlapping_clients

_BATCH_EVENTS: Final = 10_000
_KEY_MIN: Final = -(2**63)
_BEGIN, _END, _INFERRED_END = range(3)
"""The role of an event: a start, a recorded end, or an inferred end of an operation that has none."""


class OperationSink:
    """Collects any number of operations, and adds their events to a history in time order.

    If one client's operation ends at the exact time when another client's starts, the two count as concurrent. Line
    order cannot express that, so the header's `order` is then set to `time`. A client whose own operations overlap is
    split into several processes.
    """

    def __init__(self, draft: PartialHistory) -> None:
        self._draft = draft
        self._sorter = Sorter(("start", "end", "row"), draft.spill_buffer())

    def add(
        self, *, rows: Sequence[int], start: Sequence[int], end: Sequence[int | None], **fields: Sequence[Any]
    ) -> None:
        """Add operations, given their row numbers and their times in nanoseconds.

        `fields` holds the columns `lines`, `process`, `action`, `key`, `argument`, `session`, `node`, `outcome`,
        `result` and `error`. It may also hold `request` and `response`, the extra fields of the two events.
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

    def finish(self, margins_ns: Mapping[Process, int] | None = None) -> bool:
        """Sort the events and add them to the history. Return whether a client was split.

        See `split_overlapping_clients` for `margins_ns`.
        """
        fields, intervals = self._draft.spill_buffer(), self._draft.spill_buffer()
        first_starts = []
        for page in self._sorter:
            first_starts.append(int(page["start"][0]))
            intervals.put({name: page.pop(name) for name in ("process", "start", "end", "row")})
            fields.put(page)
        sequential, end_times = split_overlapping_clients(intervals, self._draft, margins_ns or {})
        bounds = [*((first, _KEY_MIN, _KEY_MIN) for first in first_starts[1:]), None][: len(first_starts)]
        has_ties, note_position = False, len(self._draft.notes)
        for events in merge_pages(_events(fields, sequential, end_times, bounds), ("time", "tiebreak", "row")):
            has_ties = has_ties or _has_end_start_tie(events)
            self._add(events)
        if has_ties:
            self._draft.header = msgspec.structs.replace(self._draft.header, order="time")
            self._draft.notes.insert(
                note_position, "some operations end exactly when others start; they are treated as concurrent"
            )
        return sequential is not intervals

    def _add(self, events: Batch) -> None:
        names: tuple[str, ...] = ("process", "kind", "action", "key", "value", "time", "session", "node", "error")
        names += ("extra",) if "extra" in events else ()
        for begin in range(0, size_of(events), _BATCH_EVENTS):
            part = take(events, slice(begin, begin + _BATCH_EVENTS))
            self._draft.add_rows(
                part["lines"].tolist(), is_decided=True, **{name: part[name].tolist() for name in names}
            )


def _events(
    fields: PageBuffer, intervals: PageBuffer, end_times: PageBuffer, bounds: Sequence[Key | None]
) -> Iterator[tuple[Batch, Key | None]]:
    """Yield the events of each page of operations, with a lower bound on the sort keys of later pages.

    The `tiebreak` column orders events with the same time: completions come first, then invocations in order of their
    end times. An operation of zero duration still completes after its invocation.
    """
    for page, interval, end, bound in zip(fields, intervals, reversed(end_times), bounds, strict=True):
        size, start, has_end = len(end), interval["start"], end != NEVER
        shared = {name: page[name] for name in ("lines", "action", "key", "session", "node")}
        shared["process"] = interval["process"]
        invocations = {
            **shared,
            "kind": constant_column(Kind.INVOKE, size),
            "value": page["argument"],
            "error": constant_column(None, size),
            "time": start,
            "tiebreak": end,
            "row": 2 * interval["row"],
            "role": np.full(size, _BEGIN),
        }
        completions = {
            **shared,
            "kind": page["outcome"],
            "value": page["result"],
            "error": page["error"],
            "time": end,
            "tiebreak": np.where(end == start, end, _KEY_MIN),
            "row": 2 * interval["row"] + 1,
            "role": np.where(interval["end"] == NEVER, _INFERRED_END, _END),
        }
        if "request" in page:
            invocations["extra"], completions["extra"] = page["request"], page["response"]
        yield concatenate([invocations, take(completions, has_end)]), bound


def _has_end_start_tie(events: Batch) -> bool:
    """Return whether one process's operation ends exactly when another's starts.

    Each batch can be tested on its own, because events with the same time are in the same batch.
    """
    is_begin, is_end = events["role"] == _BEGIN, events["role"] == _END
    tied_times = common_numbers(events["time"][is_begin], events["time"][is_end])
    if not len(tied_times):
        return False
    tied = take(events, np.isin(events["time"], tied_times) & (is_begin | is_end))
    processes_at: dict[int, set[Any]] = {}
    for time, process in zip(tied["time"].tolist(), tied["process"].tolist(), strict=True):
        processes_at.setdefault(time, set()).add(process)
    return any(len(processes) > 1 for processes in processes_at.values())
