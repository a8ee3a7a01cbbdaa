"""The columns of a timeline: assignment of processes to columns, column widths, and the choice of those that fit."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final, TypeAlias

from ..histories.event import RETRIES, Event, Kind, Missing, Operation, Process, echoes_argument
from ..histories.session_names import client_of_session
from ..histories.values import to_json
from .text import cell_text, truncate, width_of

TEXT_MAX: Final = 36
"""Maximum width of an event's text; longer values are truncated."""

WIDTHS: Final = (TEXT_MAX + 2, 28, 20, 15)
"""Candidate column widths, including the operation's line. The first with which all columns fit is used."""

COLUMN_GAP: Final = 2
"""The gap between two columns."""

PENDING_LABEL: Final = "┊ pending"
"""The label at the end of an operation that never completed."""

Owners: TypeAlias = dict[int, Operation]
"""The operation of each event, by event index."""


class Column:
    """A column of a timeline, which successive processes may share.

    Attributes:
        processes: Its processes, in order.
        preferred_width: The width of its widest text.
        width: The width that it was given.
        is_marked: Whether it contains an operation of the anomaly.
    """

    def __init__(self) -> None:
        self.processes: list[Process] = []
        self.preferred_width = self.width = 0
        self.is_marked = False

    @property
    def name(self) -> str:
        """The column's processes, such as `0, 2`."""
        return truncate(cell_text(", ".join(map(str, self.processes))), TEXT_MAX)

    @property
    def heading(self) -> str:
        """The heading of the column, such as `process 0`."""
        return truncate(f"{'processes' if len(self.processes) > 1 else 'process'} {self.name}", TEXT_MAX)

    def text(self, event: Event, operation: Operation) -> str:
        """Return the text of an event. In a shared column, an invocation also names its process."""
        if event.process == RETRIES:
            text = "retry" if event.node is None else f"retry to {event.node}"
        elif event.kind is Kind.INVOKE:
            prefix = f"{operation.process}: " if len(self.processes) > 1 else ""
            parts = ", ".join(to_json(part) for part in (operation.key, operation.argument) if part is not None)
            text = f"{prefix}{event.action}({parts})"
        elif event.kind is not Kind.OK:
            text = str(event.kind) + ("" if event.error is None else f" {to_json(event.error)}")
        elif isinstance(event.value, Missing) or (operation.argument is not None and echoes_argument(operation)):
            text = "ok"
        else:
            text = f"ok {to_json(event.value)}"
        if event.kind in {Kind.OK, Kind.FAIL} and event.node is not None:
            text += f" from {event.node}"
        return truncate(cell_text(text), TEXT_MAX)


def columns_of(shown: Sequence[Event], owners: Owners, marked: Collection[int]) -> dict[Process, Column]:
    """Return the column of each visible process, with its preferred width."""
    by_process = _assign_columns(shown, owners)
    for event in shown:
        owner = owners[event.index]
        column = by_process[owner.process]
        texts = [column.heading, f"  {column.text(event, owner)}", PENDING_LABEL if owner.completion is None else ""]
        column.preferred_width = max(column.preferred_width, *map(width_of, texts))
        column.is_marked |= owner.invocation in marked
    return by_process


def _assign_columns(shown: Sequence[Event], owners: Owners) -> dict[Process, Column]:
    """Assign each process a column, reusing one whose process ended with `info` (preferably of the same client)."""
    columns: list[Column] = []
    free: list[Column] = []
    by_process: dict[Process, Column] = {}
    by_client: dict[Process, Column] = {}
    for event in shown:
        owner = owners[event.index]
        if owner.process not in by_process:
            client = client_of_session(owner.session)
            same_client = [each for each in free if each is by_client.get(client)]
            column = next(iter(same_client or free), None) or Column()
            columns += [] if column in columns else [column]
            free = [each for each in free if each is not column]
            column.processes.append(owner.process)
            by_process[owner.process] = by_client[client] = column
        if event.index == owner.completion and event.kind is Kind.INFO:
            free.append(by_process[owner.process])
    return by_process


def fit_columns(columns: Sequence[Column], available: int) -> list[Column]:
    """Return the columns that fit in the available width, and set their widths.

    Columns are narrowed first. If they still do not fit, those of the anomaly are chosen first, then those on the left.
    """
    for width in WIDTHS:
        for column in columns:
            column.width = min(column.preferred_width, width)
        if _total_width(columns) <= available:
            return list(columns)
    chosen: list[Column] = []
    for column in sorted(columns, key=lambda column: not column.is_marked):
        if _total_width([*chosen, column]) > available:
            break
        chosen.append(column)
    if chosen:
        return fit_columns([column for column in columns if column in chosen], available)
    only = min(columns, key=lambda column: not column.is_marked)
    only.width = available
    return [only]


def _total_width(columns: Sequence[Column]) -> int:
    return sum(column.width for column in columns) + COLUMN_GAP * (len(columns) - 1)
