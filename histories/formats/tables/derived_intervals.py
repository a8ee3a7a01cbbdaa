"""Keeps each client sequential when its intervals are derived from a rounded time and a duration.

Rounding makes consecutive operations of a client seem to overlap. The derived bound of one is then cut at the recorded
time of the other, which loses no possible order once the intervals are widened by `Header.resolution_ns`.

A client has no order of its own if its durations do not fit between its times, or if it is only a process ID.

Cost: O(n log n) time, and a few integers of memory for each operation, also in a conversion.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from msgspec import structs

from ....platforms import shell
from ...columnar.matching import Rows
from ...coverage import CLIENT_ORDER
from ...event import Process
from ...header import LOGGER_DELAY_MAX_NS
from ..codec import PartialHistory
from ..parsing.duration_cells import unknown_unit_error
from .client_splitting import NEVER
from .operation_sink import OperationSink
from .time_columns import SECOND_NS, TimeColumns


class DerivedIntervals:
    """Collects operations like an `OperationSink`, and passes them to one once all of them are known."""

    def __init__(self, times: TimeColumns, draft: PartialHistory, process_id: str | None) -> None:
        self._process_id = process_id
        self._times = times
        self._draft = draft
        self._resolution_ns = times.time_resolution_ns + times.duration_resolution_ns
        self._batches = draft.spill_buffer()
        self._clients: dict[Process, int] = {}
        self._intervals = [np.empty((4, 0), dtype=np.int64)]

    def add(self, **fields: Any) -> None:
        clients = [self._clients.setdefault(each, len(self._clients)) for each in fields["process"]]
        ends = [NEVER if each is None else each for each in fields.pop("end")]
        self._intervals.append(np.array([clients, fields.pop("start"), ends, fields["lines"]], dtype=np.int64))
        self._batches.put(fields)

    def finish(self) -> bool:
        """Add the operations to the history, and the resolution to its header. Return whether a client was split."""
        draft = self._draft
        client, start, end, lines = np.concatenate(self._intervals, axis=1)
        if draft.header.logger_time:
            draft.header = structs.replace(draft.header, clock_step_line=self._find_clock_step(client, end, lines))
        concurrent = self._separate(client, start, end, lines)
        if unit := self._times.assumed_unit:
            name = self._times.duration_name
            draft.notes.append(
                f"{name} has no unit and is read in {unit}, like the times; "
                f"if that is wrong, name it {name}_s, _ms, _us or _ns"
            )
        sink = OperationSink(draft)
        first = 0
        for fields in self._batches:
            rows = slice(first, first + len(fields["rows"]))
            sink.add(start=start[rows].tolist(), end=end[rows].tolist(), **fields)
            first = rows.stop
            fields.clear()  # the sink has a copy
        margin_ns = self._resolution_ns + (LOGGER_DELAY_MAX_NS if draft.header.logger_time else 0)
        is_split = sink.finish({name: margin_ns for name, code in self._clients.items() if code in concurrent})
        is_sequential = len(self._clients) <= 1 and not concurrent and not draft.is_part
        # A clock error of 0 declares the times exact, and one of a second or more includes their resolution.
        is_error_given = draft.clock_error_ns is not None and not 0 < draft.clock_error_ns < SECOND_NS
        if self._resolution_ns and not is_sequential and not is_error_given:
            draft.header = structs.replace(draft.header, order="time", resolution_ns=self._resolution_ns)
        return is_split

    def _find_clock_step(self, client: Rows, end: Rows, lines: Rows) -> int | None:
        """Return the line at which a client's stamps go back furthest, or None if a late stamp explains it."""
        order = np.lexsort((lines, client))
        order = order[end[order] != NEVER]
        steps = np.where(np.diff(client[order]) == 0, np.diff(end[order]), 0)
        tolerance_ns = LOGGER_DELAY_MAX_NS + self._times.time_resolution_ns
        # A client with one line on each side of a step also looks reversed, so the whole log must agree.
        by_line = order[np.argsort(lines[order])]
        is_newest_first = (steps <= 0).all() and (np.diff(end[by_line]) <= tolerance_ns).all()
        if is_newest_first or -steps.min() <= tolerance_ns:
            return None
        return int(lines[order[steps.argmin() + 1]])

    def _separate(self, client: Rows, start: Rows, end: Rows, lines: Rows) -> set[int]:
        """Remove the overlaps that rounding explains, in place. Return the clients whose order remains unknown."""
        times = self._times
        recorded = start if "start" in times.by_role else end
        order = np.lexsort((recorded, client))
        is_same_client = client[order[:-1]] == client[order[1:]]
        earlier = order[:-1][is_same_client]
        later = order[1:][is_same_client]
        overlap = np.where(end[earlier] == NEVER, 0, end[earlier] - start[later])
        too_long = earlier[overlap > times.time_resolution_ns + times.duration_resolution_ns // 2]
        if times.assumed_unit is not None and len(too_long):
            cause = f": in the unit of the times ({times.assumed_unit}), a client's operations would overlap"
            raise unknown_unit_error(times.duration_name, cause, int(lines[too_long].min()))
        if not self._resolution_ns:
            return set()
        # The rows decide a tie only if the client's rows are in order of time.
        is_unsorted = np.isin(client[earlier], client[earlier[later < earlier]])
        gap = recorded[later] - recorded[earlier]
        overlapping = client[earlier[(is_unsorted & (gap == 0)) | (overlap > self._resolution_ns)]]
        # A duration may have been rounded up, but it was never negative.
        excess = np.maximum(overlap - times.duration_resolution_ns, -gap)
        overrun = client[earlier[_accumulate_excess(client[earlier], excess) > times.time_resolution_ns]]
        concurrent = np.union1d(overlapping, overrun)
        if self._process_id is not None:
            self._note_process_id(may_be_sequential=not len(concurrent))
            concurrent = np.unique(client)
        # If the times show neither an order nor an overlap, a pass may only be due to the order that was dropped.
        is_hidden = np.isin(client[earlier], np.setdiff1d(concurrent, overlapping)) & (overlap >= -self._resolution_ns)
        if is_hidden.any():
            self._draft.header = structs.replace(self._draft.header, lost_client_order=True)
            self._draft.tally.add(CLIENT_ORDER, int(lines[later[is_hidden]].min()), count=int(is_hidden.sum()))
        is_sequential = ~np.isin(client[earlier], concurrent)
        earlier = earlier[is_sequential]
        later = later[is_sequential]
        if recorded is start:
            end[earlier] = np.minimum(end[earlier], start[later])
        else:
            start[later] = np.maximum(start[later], np.where(end[earlier] == NEVER, start[later], end[earlier]))
        return set(concurrent.tolist())

    def _note_process_id(self, *, may_be_sequential: bool) -> None:
        note = f"{self._process_id} does not order operations, because threads and tasks share a process ID"
        if may_be_sequential:
            option = shell.quote(f"client={self._process_id}")
            note += f"; pass --columns {option} if each process runs one operation at a time"
        self._draft.notes.append(note)


def _accumulate_excess(client: Rows, excess: Rows) -> Rows:
    """Return for each row the largest sum of `excess` over consecutive rows of its client that end there.

    Rounded times explain one tick of overlap in a whole series of operations, not one in each pair: thirty operations
    of 50 ms with the same stamp in seconds were not sequential. The rows must be grouped by client.
    """
    totals = excess.copy()
    for row in np.flatnonzero(client[1:] == client[:-1]):
        if totals[row] > 0:
            totals[row + 1] += totals[row]
    return totals
