"""Matching completions to invocations. Each process alternates between the two."""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Callable
from typing import Any, Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ... import native
from ..errors import MalformedHistory
from ..event import Event, Kind, Process
from ..values import same, to_json
from .columns import ABSENT, CODES, Columns

Rows: TypeAlias = npt.NDArray[np.int64]

READS: Final = frozenset({"read", "get"})
"""The actions whose ok completion must have a value. `null` observes absence, but a missing value observes nothing."""

_INVOKE, _OK, _INFO = (CODES[kind] for kind in (Kind.INVOKE, Kind.OK, Kind.INFO))

pair_in_turn: Final[Callable[..., list[Rows] | None]] = getattr(native.core, "pair_in_turn", lambda *_: None)
"""The Rust fast path. It returns None without the core, or unless processes alternate and stop after an `info`."""

Where: TypeAlias = Callable[[int], dict[str, Any]]
"""Returns the location of the event with a given index, as keyword arguments for `MalformedHistory`."""


class Matcher:
    """Pairs each process's events in line order. The history may be passed page by page.

    Attributes:
        where: Returns the location of an event.
        late: For each process, the number of completions that followed an `info`.
    """

    def __init__(self, where: Where) -> None:
        self.late, self._reused = Counter[Process](), Counter[Process]()
        self.where = where
        self._ended_by_info: set[Process] = set()

    @property
    def remarks(self) -> tuple[str, ...]:
        """Remarks about processes that have events after an `info`."""
        late = [
            _remark(process, "completes an operation after its info; it stays pending", self.late)
            for process in self.late
        ]
        return (*late, *(_remark(process, "is reused after its info", self._reused) for process in self._reused))

    def pair(self, columns: Columns) -> tuple[Rows, Rows]:
        """Return the rows of the invocations, and the row of each one's completion or -1.

        Raises:
            MalformedHistory: A completion has no invocation, or differs from it in action or key; a process has two
                open operations; or an ok read has no value.
        """
        pairs = self.pair_unchecked(columns)
        validate_completions(columns, *pairs, self.where)
        return pairs

    def pair_unchecked(self, columns: Columns, before: int = 0) -> tuple[Rows, Rows]:
        """Pair events like `pair`, but without validating the completions' contents.

        Args:
            columns: The events, or the next page of them.
            before: The number of leading rows that are open invocations carried over from earlier pages.

        Raises:
            MalformedHistory: A completion has no invocation, or a process has two open operations.
        """
        process, kind = columns.process.astype(np.int32, copy=False), columns.kind.astype(np.int8, copy=False)
        pairs = (
            pair_in_turn(process, kind, columns.clients) if self._ended_by_info.isdisjoint(columns.processes) else None
        )
        if pairs is None:
            return self._pair_in_python(columns, np.flatnonzero(columns.is_client()), before)
        infos = process[kind == _INFO]
        self._ended_by_info.update(map(columns.processes.__getitem__, infos[columns.clients[infos]].tolist()))
        return pairs[0], pairs[1]

    def _pair_in_python(self, columns: Columns, rows: Rows, before: int) -> tuple[Rows, Rows]:
        invocations, completions = array("q"), array("q")
        open_at = [ABSENT] * len(columns.processes)
        ended_by_info = [process in self._ended_by_info for process in columns.processes]
        events = zip(rows.tolist(), columns.process[rows].tolist(), columns.kind[rows].tolist(), strict=True)
        for row, process, kind in events:
            at = open_at[process]
            if kind == _INVOKE:
                if at != ABSENT:
                    raise _two_open_error(columns, invocations[at], row, self.where)
                if ended_by_info[process] and row >= before:
                    self._reused[columns.processes[process]] += 1
                open_at[process] = len(invocations)
                invocations.append(row)
                completions.append(ABSENT)
            elif at != ABSENT:
                completions[at] = row
                open_at[process] = ABSENT
                ended_by_info[process] |= kind == _INFO
            elif ended_by_info[process]:
                self.late[columns.processes[process]] += 1
            else:
                raise _no_invocation_error(columns, row, self.where)
        self._ended_by_info.update(
            name for name, has_info in zip(columns.processes, ended_by_info, strict=True) if has_info
        )
        return np.array(invocations, dtype=np.int64), np.array(completions, dtype=np.int64)


def _remark(process: Process, what: str, times: Counter[Process]) -> str:
    suffix = f" ({times[process]} times)" if times[process] > 1 else ""
    return f"process {process} {what}{suffix}"


def validate_completions(columns: Columns, invocation: Rows, completion: Rows, where: Where) -> None:
    """Check that each completion has its invocation's action and key (or no key), and that each ok read has a value."""
    invocations, is_open = invocation, completion == ABSENT
    completions = (
        np.where(is_open, invocations, completion) if is_open.any() else completion
    )  # an invocation matches itself
    other_action = columns.action[invocations] != columns.action[completions]
    key = columns.key[completions]
    other_key = (key != ABSENT) & (key != columns.key[invocations])
    no_value = is_ok_read(columns, completions) & (columns.value[completions] == ABSENT)
    wrong = np.flatnonzero(other_action | other_key | no_value)
    if len(wrong):
        first = wrong[np.argmin(completions[wrong])]
        raise _mismatch_error(columns.event(int(invocations[first])), columns.event(int(completions[first])), where)


def is_ok_read(columns: Columns, rows: Rows) -> npt.NDArray[np.bool_]:
    """Return a mask of the `rows` that are ok reads."""
    mask: npt.NDArray[np.bool_] = (columns.kind[rows] == _OK) & columns.has_action(READS)[rows]
    return mask


def _mismatch_error(begin: Event, end: Event, where: Where) -> MalformedHistory:
    if begin.action != end.action:
        return MalformedHistory(
            f"process {end.process} invoked {begin.action} but completed {end.action}",
            field="f",
            hint="A completion must have the same action as its invocation",
            **where(end.index),
        )
    if end.key is not None and not same(end.key, begin.key):
        return MalformedHistory(
            f"process {end.process} invoked on key {to_json(begin.key)} but completed on key {to_json(end.key)}",
            field="key",
            hint="A completion must have the same key as its invocation, or none",
            **where(end.index),
        )
    return MalformedHistory(
        f"process {end.process} completed {end.action} without a value",
        field="value",
        hint="Write null if it found nothing",
        **where(end.index),
    )


def _two_open_error(columns: Columns, begin: int, second: int, where: Where) -> MalformedHistory:
    open_event, event = columns.event(begin), columns.event(second)
    return MalformedHistory(
        f"process {event.process} invoked {event.action} while its {open_event.action} was still open",
        field="process",
        hint="A process runs one operation at a time; use a separate process for each concurrent operation",
        **where(event.index),
    )


def _no_invocation_error(columns: Columns, row: int, where: Where) -> MalformedHistory:
    event = columns.event(row)
    return MalformedHistory(
        f"process {event.process} completed {event.action} without an invocation",
        field="process",
        hint="Record the invocation before the request is sent, or pass --lenient to skip the line",
        **where(event.index),
    )
