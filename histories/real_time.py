"""Real-time order where times tell it: what may have been at once overlaps, and a session does one thing after the other."""

from __future__ import annotations

from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from .columns import ABSENT, CODES, NO_TIME, Columns, sorted_by
from .errors import MalformedHistory
from .event import Kind
from .turns import Rows, Where

_INVOKE, _OK, _FAIL = (CODES[kind] for kind in (Kind.INVOKE, Kind.OK, Kind.FAIL))


class EventTimes(msgspec.Struct, frozen=True, kw_only=True):
    """What tells the order of events: their number, time and kind, whether it is one of a client, and the number of its session."""

    index: Rows
    time: Rows
    kind: npt.NDArray[np.int8]
    is_client: npt.NDArray[np.bool_]
    session: Rows


def moments(columns: Columns) -> EventTimes:
    """Those of these events."""
    return EventTimes(
        index=columns.index,
        time=columns.time,
        kind=columns.kind,
        is_client=columns.is_client(),
        session=sessions(columns),
    )


def real_time_places(columns: Columns, *, clock_error_ns: int, where: Where) -> Rows:
    """The place of each row when real-time order is that of the times.

    Intervals are widened by the error of the clocks, and what may have been at once overlaps. But a session does one thing
    after the other, so where one of its intervals ends as the next begins, the end comes first. Where several sessions do so
    at once, that holds for one of them: no order of places says that each of them does, and that neither was before the
    other (see `keeps_own_order`).

    Raises:
        MalformedHistory: an event of a client has no time.
    """
    must_have_times(columns, where)
    return places_by_time(moments(columns), clock_error_ns)


def places_by_time(events: EventTimes, clock_error_ns: int) -> Rows:
    """The same for events of which those of clients have times."""
    is_later = events.kind != _INVOKE
    return _in_turn(events, ranks(events.index, is_later, widened(events.time, is_later, clock_error_ns)))


def widened(times: Rows, is_later: npt.NDArray[np.bool_], clock_error_ns: int) -> Rows:
    """The earliest times at which something can have begun, and the latest at which it can have ended."""
    return np.where(is_later, times + clock_error_ns, times - clock_error_ns)


def must_have_times(columns: Columns, where: Where) -> None:
    """Refuse an event of a client that has no time.

    Raises:
        MalformedHistory: there is one.
    """
    without = np.flatnonzero((columns.time == NO_TIME) & columns.is_client())
    if len(without):
        raise MalformedHistory(
            "the header orders by time, and this event has none",
            field="time",
            hint='Give every event of a client its time, or order by lines ("order":"lines")',
            **where(int(columns.index[without[0]])),
        )


def ranks(*keys: npt.NDArray[Any]) -> Rows:
    """The place of each row when they are sorted by these, the last one first."""
    places = np.empty(len(keys[0]), dtype=np.int64)
    places[np.lexsort(keys)] = np.arange(len(places))
    return places


def _in_turn(events: EventTimes, places: Rows) -> Rows:
    """The same order, but that a session goes on where nothing else is between.

    In order of places, beginnings and ends take turns. Among the beginnings and the ends that follow them nothing has ended
    before anything else began, and that stays so when the ends and beginnings of one session stand in the middle.
    """
    ends = is_end(events.kind)
    in_order = ends[np.argsort(places)]
    turn = np.cumsum(np.append(0, in_order[:-1] & ~in_order[1:])[: len(places)])[places]
    end, begin = goes_on(events)
    touches = (places[begin] < places[end]) & (turn[begin] == turn[end])
    end, begin = end[touches], begin[touches]
    if not len(end):
        return places
    session = events.session
    turns, first = np.unique(turn[end], return_index=True)
    its, at = session[end[first]], np.searchsorted(turns, turn[end])
    mine = session[end] == its[at]
    told = ranks(events.index, events.time)
    since, until = told[end[first]], told[begin[first]]  # of the one session in each turn
    np.minimum.at(since, at[mine], told[end[mine]])
    np.maximum.at(until, at[mine], told[begin[mine]])
    at = np.minimum(np.searchsorted(turns, turn), len(turns) - 1)
    between = (turns[at] == turn) & (its[at] == session)
    between &= np.where(ends, told < until[at], told > since[at])
    part = np.where(between, 1, 2 * ends)
    return ranks(np.where(between, told, places), part, turn)


def is_end(kind: npt.NDArray[np.int8]) -> npt.NDArray[np.bool_]:
    """Which events are certainly the last of their operation."""
    return np.isin(kind, (_OK, _FAIL))


def goes_on(events: EventTimes) -> tuple[Rows, Rows]:
    """The rows in which a session was answered, and those in which it went on with its next operation."""
    rows = np.flatnonzero(events.is_client)
    in_turn = rows[np.lexsort((events.time[rows], events.session[rows]))]
    session, kind = events.session[in_turn], events.kind[in_turn]
    follows = (session[:-1] == session[1:]) & (kind[1:] == _INVOKE) & is_end(kind[:-1])
    return in_turn[:-1][follows], in_turn[1:][follows]


def sessions(columns: Columns) -> Rows:
    """A number for the session of each row: of its process, unless sessions have names, as invocations tell them."""
    by_process = sorted_by(columns.process)
    named = columns.session[by_process]
    asked = np.maximum.accumulate(np.where(columns.kind[by_process] == _INVOKE, np.arange(len(by_process)), 0))
    found = np.empty(len(by_process), dtype=np.int64)
    found[by_process] = named[asked]
    return np.where(found == ABSENT, len(columns.sessions) + columns.process, found)


def keeps_own_order(columns: Columns, places: Rows) -> bool:
    """Whether everything that a session was answered has a place before what it did next."""
    end, begin = goes_on(moments(columns))
    return bool(np.all(places[end] < places[begin]))
