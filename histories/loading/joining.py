"""Joins the files that the clients of one run wrote into one history, which is ordered by time.

See docs/reference/check-files.md.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import asdict, replace

from ..coverage import NO_COVERAGE
from ..errors import UsageError, input_error
from ..event import Event
from ..formats.codec import PartialHistory
from ..formats.log_lines import mark_explainable
from ..formats.lookalikes import Lookalikes
from ..header import EMPTY_HEADER, OPTIONAL_RESULTS, Header
from ..history import History
from ..tally import Tally
from ..values import Map

_MAY_DIFFER: Final = frozenset({"seed", "note", "extra", "resolution_ns", "logger_time", "clock_step_line"})
"""The fields of the header on which the files need not agree."""


class Part(NamedTuple):
    """One file that was read in order of time, and the state of its reader."""

    history: History
    draft: PartialHistory


def join(parts: Sequence[Part]) -> History:
    """Return one history. Clients and sessions that have the same name in several files are kept apart.

    Raises:
        UsageError: The files were read in ways that do not fit together.
    """
    _validate(parts)
    histories = [part.history for part in parts]
    header, tally, offset = _join_headers(histories), Tally(), 0
    for history in histories:
        for entry in history.coverage:
            tally.add(entry, entry.line, count=entry.count)
            for event in entry.ambiguous_events:
                tally.add(entry, count=0, event=offset + event)
        offset += len(history)
    columns = History.of_events(_events(parts)).columns
    lines = [line for history in histories for line in history.lines]
    lookalikes = Lookalikes(
        has_final_commas=any(part.draft.log_lines.has_final_commas for part in parts),
        is_joined=True,
    )
    entries = mark_explainable(tally.entries(), [part.draft.log_lines for part in parts], columns)
    return History(
        columns,
        header=header,
        notes=[*dict.fromkeys(note for history in histories for note in history.notes)],
        path=histories[0].path if len(parts) == 1 else f"{histories[0].path} and {len(parts) - 1} more",
        lines=lines,
        coverage=NO_COVERAGE.with_entries((*entries, *lookalikes.find(columns, lines))),
    )


def _validate(parts: Sequence[Part]) -> None:
    for history, draft in parts:
        if history.kept is not None:
            raise input_error(history.path, "this file was kept for a claim, and has a whole run; omit --join")
        if draft.anonymous:
            raise input_error(history.path, "cannot be joined with other files, because it has no invocations")
    units = {unit for part in parts for unit in part.draft.time_units}
    if len(units) > 1 and "date" in units:
        raise UsageError("the files' times have different origins; record dates or Unix times in all of them")
    if len(units) > 1 and any(part.draft.has_guessed_unit for part in parts):
        raise UsageError("the files' times seem to have different units; name the columns like start_ms")
    if len({bool(part.draft.pairs) for part in parts if part.history.clients}) > 1:
        raise UsageError("only some files seem to have [key value] pairs; concatenate them, and pass --order time")


def _join_headers(histories: Sequence[History]) -> Header:
    header = EMPTY_HEADER
    for history in histories:
        for name, value in asdict(history.header).items():
            default, known = getattr(EMPTY_HEADER, name), getattr(header, name)
            if value != default and known not in (default, value) and name not in _MAY_DIFFER:
                raise input_error(history.path, f"cannot be joined, because another file has another {name}")
            if value != default:
                header = replace(header, **{name: value})
    if not all(history.header.extra.get(OPTIONAL_RESULTS) is True for history in histories):
        extra = Map({name: each for name, each in header.extra.items() if name != OPTIONAL_RESULTS})
        header = replace(header, extra=extra)  # it would excuse the results in the other files
    return replace(header, resolution_ns=max(history.header.resolution_ns for history in histories))


def _events(parts: Sequence[Part]) -> Iterator[Event]:
    """Yield the events of all files, with the name of their file and with times that have one origin."""
    clients = Counter(client for part in parts for client in part.history.clients)
    sessions = Counter[object](session for part in parts for session in part.history.columns.sessions)
    origin = min(part.draft.time_origin or 0 for part in parts)
    names = Counter(Path(part.history.path or "").name for part in parts)
    for history, draft in parts:
        name = Path(history.path or "").name
        file, shift = name if names[name] == 1 else history.path, (draft.time_origin or 0) - origin
        for event in history:
            yield replace(
                event,
                process=f"{file}:{event.process}" if clients[event.process] > 1 else event.process,
                session=f"{file}:{event.session}" if sessions[event.session] > 1 else event.session,
                time=None if event.time is None else event.time + shift,
                extra=Map({**event.extra, "file": file}),
            )
