"""Real-time order from timestamps: operations that may have been concurrent overlap, and sessions stay sequential."""

from __future__ import annotations

from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from ..errors import MalformedHistory
from ..event import Kind
from .columns import ABSENT, CODES, NO_TIME, Columns, stable_argsort
from .matching import Rows, Where

_INVOKE, _OK, _FAIL = (CODES[kind] for kind in (Kind.INVOKE, Kind.OK, Kind.FAIL))


class EventTimes(msgspec.Struct, frozen=True, kw_only=True):
    """The columns that determine real-time order. `session` holds the numbers computed by `session_numbers`."""

    index: Rows
    time: Rows
    kind: npt.NDArray[np.int8]
    is_client: npt.NDArray[np.bool_]
    session: Rows


def event_times(columns: Columns) -> EventTimes:
    return EventTimes(
        index=columns.index,
        time=columns.time,
        kind=columns.kind,
        is_client=columns.is_client(),
        session=session_numbers(columns),
    )


def real_time_positions(columns: Columns, *, clock_error_ns: int, where: Where) -> Rows:
    """Return each row's position in the real-time order given by the timestamps.

    Each interval is widened by the clock error, and intervals that share an instant are concurrent. The exception is a
    session, which is sequential: if one of its operations completes when the next is invoked, the completion comes
    first. If several sessions do this at the same time, only one of them can be ordered that way, because no total
    order keeps each session sequential and the sessions concurrent with one another (see `keeps_own_order`).

    Raises:
        MalformedHistory: A client event has no time.
    """
    require_times(columns, where)
    return positions_by_time(event_times(columns), clock_error_ns)


def positions_by_time(events: EventTimes, clock_error_ns: int) -> Rows:
    """Return each event's position in real-time order. All client events must have a time."""
    is_later = events.kind != _INVOKE
    return _keep_sessions_sequential(
        events, ranks(events.index, is_later, widen(events.time, is_later, clock_error_ns))
    )


def sequential_positions(columns: Columns, lines: Rows, resolution_ns: int) -> Rows:
    """Return the positions in one order that rounded times allow, and in which every session is sequential.

    Lines break ties. Each invocation moves back by the resolution, but stays after its session's previous event.
    """
    timed = ranks(columns.index, lines, columns.time)
    is_start = columns.kind == _INVOKE
    earliest = np.searchsorted(np.sort(columns.time), columns.time - resolution_ns) - 1
    place = np.where(is_start, earliest, timed)  # an invocation follows the event of this rank
    session = session_numbers(columns)
    rows = np.lexsort((timed, session))
    follows = session[rows[:-1]] == session[rows[1:]]
    later = rows[1:][follows]
    place[later] = np.maximum(place[later], timed[rows[:-1][follows]])
    return ranks(timed, place)


def widen(times: Rows, is_later: npt.NDArray[np.bool_], clock_error_ns: int) -> Rows:
    """Return the earliest possible time of each invocation and the latest possible time of each other event."""
    return np.where(is_later, times + clock_error_ns, times - clock_error_ns)


def require_times(columns: Columns, where: Where) -> None:
    """Raise `MalformedHistory` if a client event has no time."""
    untimed = np.flatnonzero((columns.time == NO_TIME) & columns.is_client())
    if len(untimed):
        raise MalformedHistory(
            "the event has no time, but the history is ordered by time",
            field="time",
            hint='Add a time to every client event, or order by line ("order":"lines")',
            **where(int(columns.index[untimed[0]])),
        )


def ranks(*keys: npt.NDArray[Any]) -> Rows:
    """Return each row's rank when sorted by `keys`. The last key is the primary one, as in `np.lexsort`."""
    positions = np.empty(len(keys[0]), dtype=np.int64)
    positions[np.lexsort(keys)] = np.arange(len(positions))
    return positions


def _keep_sessions_sequential(events: EventTimes, positions: Rows) -> Rows:
    """Adjust `positions` so that a session's completion precedes its next invocation if no other event forces otherwise.

    The order consists of rounds: a run of invocations followed by a run of completions. All operations in a round are
    concurrent, and they stay so when one session's completions and invocations are moved to the middle of the round.
    """
    ends = is_end(events.kind)
    in_order = ends[np.argsort(positions)]
    round_of = np.cumsum(np.append([0], in_order[:-1] & ~in_order[1:])[: len(positions)])[positions]
    end, begin = session_successions(events)
    touches = (positions[begin] < positions[end]) & (round_of[begin] == round_of[end])
    end, begin = end[touches], begin[touches]
    if not len(end):
        return positions
    session = events.session
    rounds, first = np.unique(round_of[end], return_index=True)
    chosen, at = session[end[first]], np.searchsorted(rounds, round_of[end])
    is_chosen = session[end] == chosen[at]
    time_rank = ranks(events.index, events.time)
    since, until = time_rank[end[first]], time_rank[begin[first]]  # bounds of the chosen session in each round
    np.minimum.at(since, at[is_chosen], time_rank[end[is_chosen]])
    np.maximum.at(until, at[is_chosen], time_rank[begin[is_chosen]])
    at = np.minimum(np.searchsorted(rounds, round_of), len(rounds) - 1)
    between = (rounds[at] == round_of) & (chosen[at] == session)
    between &= np.where(ends, time_rank < until[at], time_rank > since[at])
    part = np.where(between, 1, 2 * ends)
    return ranks(np.where(between, time_rank, positions), part, round_of)


def is_end(kind: npt.NDArray[np.int8]) -> npt.NDArray[np.bool_]:
    """Return a mask of the definite completions: ok and fail."""
    return np.isin(kind, (_OK, _FAIL))


def session_successions(events: EventTimes) -> tuple[Rows, Rows]:
    """Return the rows of definite completions, and the rows of their sessions' next invocations."""
    rows = np.flatnonzero(events.is_client)
    by_session = rows[np.lexsort((events.time[rows], events.session[rows]))]
    session, kind = events.session[by_session], events.kind[by_session]
    follows = (session[:-1] == session[1:]) & (kind[1:] == _INVOKE) & is_end(kind[:-1])
    return by_session[:-1][follows], by_session[1:][follows]


def session_numbers(columns: Columns) -> Rows:
    """Return a session number for each row: that of the session named by its invocation, or else that of its process."""
    by_process = stable_argsort(columns.process)
    sessions = columns.session[by_process]
    last_invocation = np.maximum.accumulate(
        np.where(columns.kind[by_process] == _INVOKE, np.arange(len(by_process)), 0)
    )
    numbers = np.empty(len(by_process), dtype=np.int64)
    numbers[by_process] = sessions[last_invocation]
    return np.where(numbers == ABSENT, len(columns.sessions) + columns.process, numbers)


def keeps_own_order(columns: Columns, positions: Rows) -> bool:
    """Return whether `positions` puts each definite completion before its session's next invocation."""
    end, begin = session_successions(event_times(columns))
    return bool(np.all(positions[end] < positions[begin]))
