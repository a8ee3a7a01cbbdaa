"""Operations that somebody wrote down whole, as events in the order of their times."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

import msgspec
import numpy as np

from ..event import Kind
from ..pages import PageBuffer
from ..sorting import Batch, Key, Sorter, joined, objects, same_in_all, size_of, swept, take
from .codec import Draft
from .one_at_a_time import NEVER, one_at_a_time

_AT_ONCE: Final = 10_000
_FIRST: Final = -(2**63)
_BEGIN, _END, _LOST = range(3)
"""What an event is: a begin, an end, or what is taken for one where an operation has none."""


class OperationSink:
    """Takes operations, however many there are, and adds their events in the order of their times.

    What ends at the very time at which something else begins overlaps it: then the history is ordered by time. Where a client
    did several things at once, it is taken for as many clients.
    """

    def __init__(self, draft: Draft) -> None:
        self._draft = draft
        self._sorter = Sorter(("start", "end", "row"), draft.shelf())

    def add(
        self, *, rows: Sequence[int], start: Sequence[int], end: Sequence[int | None], **told: Sequence[Any]
    ) -> None:
        """Take in operations with their places among all, and their times in nanoseconds.

        The others are the lines, who did what to which object (`process`, `action`, `key`, `argument`, `session`, `node`), and
        how it ended (`outcome`, `result`, `error`).
        """
        if rows:
            self._sorter.add(
                {
                    "row": np.array(rows, dtype=np.int64),
                    "start": np.array(start, dtype=np.int64),
                    "end": np.array([NEVER if each is None else each for each in end], dtype=np.int64),
                    **{name: objects(column, len(rows)) for name, column in told.items()},
                }
            )

    def finish(self) -> None:
        """Add all events to the draft."""
        told, turns = self._draft.shelf(), self._draft.shelf()
        firsts = []
        for page in self._sorter:
            firsts.append(int(page["start"][0]))
            turns.put({name: page.pop(name) for name in ("process", "start", "end", "row")})
            told.put(page)
        turns, ended = one_at_a_time(turns, self._draft)
        bounds = [*((first, _FIRST, _FIRST) for first in firsts[1:]), None][: len(firsts)]
        touches, said = False, len(self._draft.notes)
        for events in swept(_events(told, turns, ended, bounds), ("time", "turn", "row")):
            touches = touches or _others_begin_at_an_end(events)
            self._add(events)
        if touches:
            self._draft.header = msgspec.structs.replace(self._draft.header, order="time")
            self._draft.notes.insert(said, "some operations end at the very time at which others begin: those overlap")

    def _add(self, events: Batch) -> None:
        names = ("process", "kind", "action", "key", "value", "time", "session", "node", "error")
        for begin in range(0, size_of(events), _AT_ONCE):
            part = take(events, slice(begin, begin + _AT_ONCE))
            self._draft.add_rows(part["lines"].tolist(), **{name: part[name].tolist() for name in names})


def _events(
    told: PageBuffer, turns: PageBuffer, ended: PageBuffer, bounds: Sequence[Key | None]
) -> Iterator[tuple[Batch, Key | None]]:
    """The events of each page of operations, and what nothing on later pages is before.

    Of events at one time the ends come first, and then the begins in the order in which they ended. What ends at the time at
    which it began does so after its begin.
    """
    for page, turn, end, bound in zip(told, turns, reversed(ended), bounds, strict=True):
        size, start, has_end = len(end), turn["start"], end != NEVER
        shared = {name: page[name] for name in ("lines", "action", "key", "session", "node")}
        shared["process"] = turn["process"]
        begins = {
            **shared,
            "kind": same_in_all(Kind.INVOKE, size),
            "value": page["argument"],
            "error": same_in_all(None, size),
            "time": start,
            "turn": end,
            "row": 2 * turn["row"],
            "what": np.full(size, _BEGIN),
        }
        ends = {
            **shared,
            "kind": page["outcome"],
            "value": page["result"],
            "error": page["error"],
            "time": end,
            "turn": np.where(end == start, end, _FIRST),
            "row": 2 * turn["row"] + 1,
            "what": np.where(turn["end"] == NEVER, _LOST, _END),
        }
        yield joined([begins, take(ends, has_end)]), bound


def _others_begin_at_an_end(events: Batch) -> bool:
    """Whether somebody's operation ends at the time at which one of somebody else begins; no time goes on in other events."""
    is_begin, is_end = events["what"] == _BEGIN, events["what"] == _END
    touching = np.intersect1d(events["time"][is_begin], events["time"][is_end])
    if not len(touching):
        return False
    found = take(events, np.isin(events["time"], touching) & (is_begin | is_end))
    who: dict[int, set[Any]] = {}
    for time, process in zip(found["time"].tolist(), found["process"].tolist(), strict=True):
        who.setdefault(time, set()).add(process)
    return any(len(processes) > 1 for processes in who.values())
