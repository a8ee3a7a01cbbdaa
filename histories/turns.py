"""Which completion belongs to which invocation: processes take turns in asking and being answered."""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Callable
from typing import Any, Final, TypeAlias

import numpy as np
import numpy.typing as npt

from .. import native
from .columns import ABSENT, CODES, Columns
from .errors import MalformedHistory
from .event import Event, Kind, Process
from .values import same, to_json

Rows: TypeAlias = npt.NDArray[np.int64]

READS: Final = frozenset({"read", "get"})
"""Actions whose ok completion must have a value: `null` observes absence, and nothing at all observes nothing."""

_INVOKE, _OK, _INFO = (CODES[kind] for kind in (Kind.INVOKE, Kind.OK, Kind.INFO))

pair_in_turn: Final[Callable[..., list[Rows] | None]] = getattr(native.core, "pair_in_turn", lambda *_: None)
"""Pairs where processes invoke and complete in turn and do nothing after an info, and the native core is there."""

Where: TypeAlias = Callable[[int], dict[str, Any]]
"""The path and line of the event with this index, as keyword arguments of `MalformedHistory`."""


class Turns:
    """Pairs the events of each process in the order of its lines; a history may come page by page.

    Attributes:
        where: tells the place of an event.
        late: the processes that answered after an info, and how often.
    """

    def __init__(self, where: Where) -> None:
        self.late, self._reused = Counter[Process](), Counter[Process]()
        self.where = where
        self._given_up: set[Process] = set()

    @property
    def remarks(self) -> tuple[str, ...]:
        """What a reader should know."""
        late = [_counted(process, "answers after its info; it stays pending", self.late) for process in self.late]
        return (*late, *(_counted(process, "goes on after its info", self._reused) for process in self._reused))

    def pair(self, columns: Columns) -> tuple[Rows, Rows]:
        """The rows of invocations, and for each that of its completion, -1 where there is none.

        Raises:
            MalformedHistory: a completion without an invocation, or with another action or key; two open operations of one
                process; an ok read that does not say what it read.
        """
        found = self.take(columns)
        must_match(columns, *found, self.where)
        return found

    def take(self, columns: Columns, before: int = 0) -> tuple[Rows, Rows]:
        """The same, whatever a completion says.

        Args:
            columns: the events, or those of the next page.
            before: how many of them stand on an earlier page, too: what was asked there and not answered.

        Raises:
            MalformedHistory: a completion without an invocation, or two open operations of one process.
        """
        process, kind = columns.process.astype(np.int32, copy=False), columns.kind.astype(np.int8, copy=False)
        found = pair_in_turn(process, kind, columns.clients) if self._given_up.isdisjoint(columns.processes) else None
        if found is None:
            return self._one_by_one(columns, np.flatnonzero(columns.is_client()), before)
        infos = process[kind == _INFO]
        self._given_up.update(map(columns.processes.__getitem__, infos[columns.clients[infos]].tolist()))
        return found[0], found[1]

    def _one_by_one(self, columns: Columns, rows: Rows, before: int) -> tuple[Rows, Rows]:
        begins, ends = array("q"), array("q")
        open_at = [ABSENT] * len(columns.processes)
        ended_by_info = [process in self._given_up for process in columns.processes]
        events = zip(rows.tolist(), columns.process[rows].tolist(), columns.kind[rows].tolist(), strict=True)
        for row, process, kind in events:
            at = open_at[process]
            if kind == _INVOKE:
                if at != ABSENT:
                    raise _two_open(columns, begins[at], row, self.where)
                if ended_by_info[process] and row >= before:
                    self._reused[columns.processes[process]] += 1
                open_at[process] = len(begins)
                begins.append(row)
                ends.append(ABSENT)
            elif at != ABSENT:
                ends[at] = row
                open_at[process] = ABSENT
                ended_by_info[process] |= kind == _INFO
            elif ended_by_info[process]:
                self.late[columns.processes[process]] += 1
            else:
                raise _unasked(columns, row, self.where)
        self._given_up.update(name for name, gave_up in zip(columns.processes, ended_by_info, strict=True) if gave_up)
        return np.array(begins, dtype=np.int64), np.array(ends, dtype=np.int64)


def _counted(process: Process, what: str, times: Counter[Process]) -> str:
    often = f" ({times[process]} times)" if times[process] > 1 else ""
    return f"process {process} {what}{often}"


def must_match(columns: Columns, invocation: Rows, completion: Rows, where: Where) -> None:
    """A completion repeats the action of its invocation, and its key or none; an ok read says what it read."""
    begins, is_open = invocation, completion == ABSENT
    ends = np.where(is_open, begins, completion) if is_open.any() else completion  # an invocation matches itself
    other_action = columns.action[begins] != columns.action[ends]
    key = columns.key[ends]
    other_key = (key != ABSENT) & (key != columns.key[begins])
    silent = is_ok_read(columns, ends) & (columns.value[ends] == ABSENT)
    wrong = np.flatnonzero(other_action | other_key | silent)
    if len(wrong):
        first = wrong[np.argmin(ends[wrong])]
        raise _mismatch(columns.event(int(begins[first])), columns.event(int(ends[first])), where)


def is_ok_read(columns: Columns, rows: Rows) -> npt.NDArray[np.bool_]:
    """Which of these rows say what was read."""
    found: npt.NDArray[np.bool_] = (columns.kind[rows] == _OK) & columns.does(READS)[rows]
    return found


def _mismatch(begin: Event, end: Event, where: Where) -> MalformedHistory:
    if begin.action != end.action:
        return MalformedHistory(
            f"process {end.process} invoked {begin.action} and completes {end.action}",
            field="f",
            hint="A completion repeats the action of its invocation",
            **where(end.index),
        )
    if end.key is not None and not same(end.key, begin.key):
        return MalformedHistory(
            f"process {end.process} asked for key {to_json(begin.key)} and completes {to_json(end.key)}",
            field="key",
            hint="A completion repeats the key of its invocation, or leaves it out",
            **where(end.index),
        )
    return MalformedHistory(
        f"process {end.process} completes {end.action} and does not say what it saw",
        field="value",
        hint="Write null where it found nothing",
        **where(end.index),
    )


def _two_open(columns: Columns, begin: int, again: int, where: Where) -> MalformedHistory:
    waiting, event = columns.event(begin), columns.event(again)
    return MalformedHistory(
        f"process {event.process} invokes {event.action} while its {waiting.action} is open",
        field="process",
        hint="A process does one thing at a time; give concurrent operations processes of their own",
        **where(event.index),
    )


def _unasked(columns: Columns, row: int, where: Where) -> MalformedHistory:
    event = columns.event(row)
    return MalformedHistory(
        f"process {event.process} completes {event.action} without an invocation",
        field="process",
        hint="Record the invocation before the request is sent, or leave the line out with --lenient",
        **where(event.index),
    )
