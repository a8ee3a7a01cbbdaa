"""The rules for intervals that were derived from a wall-clock time and a duration.

Real-time order already allows for their resolution (`Header.resolution_ns`). That can leave nothing ordered, so a pass
also needs a read that follows a write.

A logger stamps a line after the duration was measured (`Header.logger_time`), so the derived start is too late. A
violation counts only if a second check finds one with earlier starts. A pass needs no second check.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection
from typing import Final

import numpy as np
from msgspec import structs

from ..histories.acceptance import ACCEPT_ALL, is_accepted
from ..histories.columnar.columns import ABSENT, CODES, NO_TIME
from ..histories.columnar.real_time import event_times, session_successions
from ..histories.coverage import CLIENT_ORDER, IGNORED_SO_FAR, CoverageEntry
from ..histories.event import Kind
from ..histories.header import LOGGER_DELAY_MAX_NS
from ..histories.history import History
from ..histories.outcomes.actions import classify_action, stores_value
from ..histories.text import as_names
from ..platforms import shell
from .verdict import Refuted, Verdict

COARSE_TIMES: Final = "coarse-times"
LOGGER_TIMES: Final = "logger-times"


def decide_with_uncertain_times(
    decide: Callable[[History], Verdict], history: History, accept: Collection[str]
) -> tuple[Verdict, History]:
    """Return the verdict of one checker, and the history whose coverage applies to it."""
    history = account_for_times(history, accept)
    verdict = decide(history)
    if isinstance(verdict, Refuted) and may_start_earlier(history, accept):
        relaxed = with_earlier_starts(history)
        if isinstance(confirmed := decide(relaxed), Refuted):
            return confirmed, relaxed
    return verdict, history


def account_for_times(history: History, accept: Collection[str]) -> History:
    """Return the history with notes and coverage entries on its times. Accepting `coarse-times` makes them exact."""
    header = history.header
    if header.logger_time is not None:
        note = f"the logger's timestamp ({header.logger_time}) is read as the end of each operation"
        history = history.replace(notes=(*history.notes, note), entries=[logger_entry(history)])
    if header.clock_step_line is not None:
        history = history.replace(entries=[_clock_step_entry(history)])
    if header.lost_client_order and all(entry.name != CLIENT_ORDER.name for entry in history.coverage):
        history = history.replace(entries=[CLIENT_ORDER])  # a converted file has only the header
    if not header.resolution_ns or header.order == "lines":
        return history
    reason = f"intervals are widened by {header.resolution_ns / 10**6:g} ms, the resolution of the times and durations"
    entry = CoverageEntry(kind="line", name=COARSE_TIMES, treatment="interpreted", reason=reason)
    has_evidence = not _lacks_read_after_write(history)
    if has_evidence:  # nothing is unchecked, so only the name itself makes the times exact
        accept = set(as_names(accept)) - {ACCEPT_ALL}
    if is_accepted("line", COARSE_TIMES, accept):
        entry = structs.replace(entry, treatment="accepted", reason="the times are taken as exact")
        return history.replace(header=structs.replace(header, resolution_ns=0), entries=[entry])
    if has_evidence:
        note = f"{reason}, so a violation of real-time order by less than that cannot be seen"
        return history.replace(notes=(*history.notes, note), entries=[entry])
    reason += ", and no read then follows a write"
    entry = structs.replace(entry, treatment="unchecked", reason=reason, remedy="log more digits, or read later")
    return history.replace(entries=[entry])


def logger_entry(history: History) -> CoverageEntry:
    """Return the entry that keeps a refutation from resting on the logger's timestamps."""
    name = shell.quote(history.header.logger_time or "")
    return CoverageEntry(
        kind="line",
        name=LOGGER_TIMES,
        treatment="interpreted",
        reason="a logger stamps a line late, so an operation may have started up to 1 s earlier",
        remedy=f"log the start, or read the log with --columns end={name} if the stamp is the exact end",
        ambiguous_events=range(int(history.columns.index.max(initial=0)) + 1),
        code=IGNORED_SO_FAR,
    )


def _clock_step_entry(history: History) -> CoverageEntry:
    line = history.header.clock_step_line
    return CoverageEntry(
        kind="line",
        name="clock-step",
        treatment="unchecked",
        reason=f"a client's timestamps go back on line {line} of the log, so real-time order is unknown",
        remedy="log in UTC with a steady clock; accept this only if the times are right and the lines were reordered",
        ambiguous_events=logger_entry(history).ambiguous_events,
    )


def may_start_earlier(history: History, accept: Collection[str]) -> bool:
    """Return whether a violation must be confirmed on `with_earlier_starts(history)`."""
    return history.header.logger_time is not None and not is_accepted("line", LOGGER_TIMES, accept)


def with_earlier_starts(history: History) -> History:
    """Return the history with each start moved back by the logger's delay, but not before its client's previous line."""
    columns = history.columns
    is_start = (columns.kind == CODES[Kind.INVOKE]) & (columns.time != NO_TIME)
    time = np.where(is_start, columns.time - LOGGER_DELAY_MAX_NS, columns.time)
    rows = np.argsort(columns.process, kind="stable")
    follows = (columns.process[rows[:-1]] == columns.process[rows[1:]]) & is_start[rows[1:]]
    in_process = (rows[:-1][follows], rows[1:][follows])
    for previous, start in (in_process, session_successions(event_times(columns))):
        time[start] = np.maximum(time[start], columns.time[previous])
    # Times count from the start of the history, so none may become negative.
    time[is_start] = np.maximum(time[is_start], columns.time[is_start].min(initial=0))
    note = "each start was moved back by up to 1 s, because a logger stamps a line late"
    return history.replace(
        columns=structs.replace(columns, time=time),
        header=structs.replace(history.header, order="time", logger_time=None),
        notes=(*history.notes, note),
        entries=[CoverageEntry(kind="line", name=LOGGER_TIMES, treatment="interpreted", reason=note)],
    )


def _lacks_read_after_write(history: History) -> bool:
    """Return whether there are updates, but no observation of its key follows one in real time.

    A client's own order is enough only if no client observes a key that another updates.
    """
    columns = history.columns
    pairing = history.pairing
    ok = pairing.take((pairing.ended != ABSENT) & (columns.kind[pairing.completion] == CODES[Kind.OK]))
    first_ends: dict[int, int] = {}
    writers: defaultdict[int, set[int]] = defaultdict(set)
    readers: defaultdict[int, set[int]] = defaultdict(set)
    follows_own_write = False
    error_ns = history.header.time_error_ns
    for row, end in zip(ok.invocation, ok.completion, strict=True):
        # Positions would not do, because they include each client's own order.
        began = int(columns.time[row]) - error_ns
        ended = int(columns.time[end]) + error_ns
        key = int(columns.key[row])
        process = int(columns.process[row])
        action = columns.actions[columns.action[row]]
        kind = classify_action(action)
        may_observe = kind not in {"write", "delete"} or (columns.value[end] != ABSENT and not stores_value(action))
        if may_observe:
            if first_ends.get(key, began) < began:
                return False
            readers[key].add(process)
            follows_own_write |= process in writers[key]
        if kind != "read":
            for updated in (key, ABSENT):  # an operation without a key may observe all of them
                first_ends[updated] = min(ended, first_ends.get(updated, ended))
                writers[updated].add(process)
    is_shared = any(writers[key] and len(writers[key] | readers[key]) > 1 for key in readers)
    return bool(first_ends) and (is_shared or not follows_own_write)
