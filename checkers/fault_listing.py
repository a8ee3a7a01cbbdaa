"""The faults that an explanation lists: those during its operations, and earlier ones that had not ended.

Cost: one vectorized pass over the events, and then O(f) for f fault events.

See docs/reference/check-files.md.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Final

import numpy as np

from ..histories.columnar.columns import ABSENT, NO_TIME
from ..histories.event import NOTHING, PHASES, RETRIES, Event, Missing, Operation
from ..histories.history import History
from ..histories.text import escape
from ..histories.trace import format_cause, format_direction
from .abbreviation import abbreviate
from .fault_pairing import PairedFault, is_fault_event, pair_faults
from .operation_table import align, format_places
from .parts import Part

FAULTS_HEADING: Final = "Faults during these operations:"

LISTED_MAX: Final = 6
"""The maximum number of fault events that are listed between the operations. The first and the last ones are shown."""

CRASHES_MAX: Final = 20
"""The maximum number of crashes that are listed beyond the other limits. A long recording may have thousands."""

EARLIER_MAX: Final = 3
"""The maximum number of earlier faults that are listed. The latest ones are shown."""


def format_faults(operations: Sequence[Operation], history: History) -> list[str]:
    """Return the lines on the faults from the first to the last of `operations`, or nothing if there were none."""
    columns = history.columns
    is_fault = ~columns.clients & np.array([each != RETRIES for each in columns.processes], dtype=np.bool_)
    if not operations or not is_fault.any():
        return []
    rows = np.flatnonzero(is_fault[columns.process])
    if history.header.order == "lines":
        moments = columns.index[rows]
        ends = [at for each in operations for at in (each.invocation, each.completion) if at is not None]
    else:
        rows = rows[columns.time[rows] != NO_TIME]
        rows = rows[np.argsort(columns.time[rows], kind="stable")]
        moments = columns.time[rows]
        ends = [at for each in operations for at in (each.invoked_ns, each.completed_ns) if at is not None]
    if not ends:
        return []
    faults = _pair_by_row(rows.tolist(), history)
    crashes = {row for row, fault in faults.items() if fault.stops_nodes or fault.begin.action == "power-loss"}
    active = _find_active(faults, set(columns.index[rows[moments < min(ends)]].tolist()), history)
    earlier_crashes = [row for row in active[:-EARLIER_MAX] if row in crashes]
    active = earlier_crashes[-CRASHES_MAX:] + active[-EARLIER_MAX:]
    between = rows[(moments >= min(ends)) & (moments <= max(ends))]
    is_phase = np.array([each == PHASES for each in columns.processes])[columns.process[between]]
    if not active and is_phase.all():
        return []
    during = _without_repeats(between[~is_phase | columns.has_action({"heal"})[between]].tolist(), history)
    middle = during[LISTED_MAX // 2 : -LISTED_MAX // 2]
    omitted = set(middle).difference([row for row in middle if row in crashes][:CRASHES_MAX])
    during = [row for row in during if row not in omitted]
    events = [columns.event(row) for row in (*active, *during)]
    places = format_places([(event.index, None) for event in events], history)
    remarks = ["  (began earlier)"] * len(active) + [""] * len(during)
    lines = align(
        [(_format_fault(e), place + remark) for e, place, remark in zip(events, places, remarks, strict=True)]
    )
    if omitted:
        lines.insert(-LISTED_MAX // 2, f"  and {len(omitted):,} more")
    return [Part(line, "fault") for line in (FAULTS_HEADING, *lines)]


def _format_fault(event: Event) -> str:
    value = "" if isinstance(event.value, Missing) or event.value is None else f" {abbreviate(event.value)}"
    node = "" if event.node is None else f" on {event.node}"
    return escape(f"{event.action}{node}") + value + escape(format_selection(event))


def format_selection(event: Event) -> str:
    """Return a suffix that names the cause of a crash or the only messages that a fault affects, or ""."""
    if cause := format_cause(event.extra):
        return cause
    kinds = event.extra.get("messages")
    only = f", only {' and '.join(map(str, kinds))} messages" if isinstance(kinds, tuple) and kinds else ""
    return format_direction(event.extra) + only


def _without_repeats(rows: Sequence[int], history: History) -> list[int]:
    """Drop each event that the next one repeats or completes. Jepsen records both the request and the result of a fault."""
    action, value, node, values = (
        history.columns.action,
        history.columns.value,
        history.columns.node,
        history.columns.values,
    )

    def direction_of(row: int) -> str:
        return format_direction(history.columns.extras.get(int(history.columns.index[row]), NOTHING))

    def is_repeated(row: int, following: int) -> bool:
        says_no_more = value[row] in {ABSENT, value[following]} or values[value[row]] is None
        if direction_of(row) != direction_of(following):
            return False
        return bool(says_no_more and action[row] == action[following] and node[row] == node[following])

    return [row for at, row in enumerate(rows) if at + 1 == len(rows) or not is_repeated(row, rows[at + 1])]


def _pair_by_row(rows: Sequence[int], history: History) -> dict[int, PairedFault]:
    """Return the faults that these rows begin, in order, by their first row."""
    events = [history.columns.event(row) for row in rows]
    row_of = {event.index: row for event, row in zip(events, rows, strict=True)}
    return {row_of[fault.begin.index]: fault for fault in pair_faults(list(filter(is_fault_event, events)))}


def _find_active(faults: Mapping[int, PairedFault], earlier: Collection[int], history: History) -> list[int]:
    """Return the rows of the faults that the events with the `earlier` indices started and did not end, in order."""
    active = [
        row
        for row, fault in faults.items()
        if fault.begin.index in earlier and (fault.end is None or fault.end.index not in earlier)
    ]
    return _without_repeats(active, history)
