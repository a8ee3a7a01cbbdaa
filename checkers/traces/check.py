"""Trace validation of log files."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ...histories.coverage import CoverageEntry
from ...histories.errors import UsageError
from ...histories.io.limits import DEFAULT_LIMITS, Limits
from ...usercode.time_limits import TimeUp, time_limit
from ..coverage import add_entries
from ..refinement_counts import CHECKER
from ..verdict import Undecided, Upheld, Verdict
from .clocks import clock_in_field
from .interleaving import InterleavingResult
from .lines import format_event
from .logs import events_in, text_events_in
from .mapping import TraceMapping, get_run_of
from .mutations import run_mutations
from .patterns import compile_pattern
from .progress import Progress
from .runs import Settings, check_logs, validate_run
from .validator import Validator
from .verdicts import run_verdict, tally_of, with_mutations, with_tally

LOCATING_TIME_MAX_S: Final = 1.0
"""The time after a timeout that is spent on finding the exact line of the last event."""


def check(
    mapping: TraceMapping,
    paths: Sequence[str],
    *,
    window_s: float | None = None,
    vector_clock: str | None = None,
    pattern: str | None = None,
    mutations: int = 0,
    seed: int = 0,
    limits: Limits = DEFAULT_LIMITS,
    accept: Collection[str] = (),
    timeout_s: float | None = None,
    on_progress: Callable[[str], None] | None = None,
) -> Verdict:
    """Check that the logs together are a behavior of the protocol.

    Args:
        mapping: The trace mapping.
        paths: The log files.
        window_s: The maximum clock skew between logs, or None if it is unknown.
        vector_clock: The field with each event's vector clock. It replaces the mapping's method of that name.
        pattern: The regular expression that finds the events of text logs, or None if they are JSON.
        mutations: The number of mutations to apply to a valid log, to measure how many would be detected.
        seed: The random seed for the mutations.
        limits: Size limits for the logs.
        accept: The names of the unchecked coverage entries that the user accepts.
        timeout_s: The time after which the verdict is undecided.
        on_progress: Receives a description of how far validation has come.

    Raises:
        UsageError: A log is unreadable, the mapping failed or lacks `time` for a window, or mutations are requested for
            several runs.
        MalformedHistory: A line is not a JSON object.
    """
    if mutations and get_run_of(mapping) is not None:
        raise UsageError("--mutations needs logs of a single run, but this mapping splits them with run_of")
    get_clock = None if vector_clock is None else clock_in_field(vector_clock)
    settings = Settings(window_s=window_s, get_clock=get_clock, accept=accept, progress=Progress(on_progress))
    unmatched: dict[str, list[int]] = {path: [] for path in paths}
    if pattern is None:
        logs = {path: events_in(path, limits) for path in paths}
    else:
        logs = {path: text_events_in(path, compile_pattern(pattern), unmatched[path], limits) for path in paths}
    verdict = None
    try:
        with time_limit(timeout_s):
            if not mutations:
                return _with_unmatched(check_logs(mapping, logs, settings), unmatched, accept)
            result = validate_run(mapping, logs.values(), settings, keeps_events=True)
            verdict = _with_unmatched(with_tally(run_verdict(result), tally_of(result), accept), unmatched, accept)
            settings.progress.start("testing mutations")
            return _mutate(verdict, result, mutations, seed) if isinstance(verdict, Upheld) else verdict
    except TimeUp:
        limit = f"the time limit of {timeout_s:g} s was reached"
        if verdict is not None:
            return replace(verdict, notes=(*verdict.notes, f"{limit} before the mutations were tested"))
        return _timed_out(limit, settings.progress)


def _with_unmatched(verdict: Verdict, unmatched: Mapping[str, list[int]], accept: Collection[str]) -> Verdict:
    """Account for the lines of each log that the pattern did not match."""
    path = next((path for path, numbers in unmatched.items() if numbers), None)
    if path is None:
        return verdict
    entry = CoverageEntry(
        kind="line",
        name="unmatched",
        treatment="unchecked",
        reason=f"not matched by --pattern in {path}",
        count=sum(map(len, unmatched.values())),
        line=unmatched[path][0],
        remedy="extend the pattern if such a line is an event",
    )
    if not isinstance(verdict, Upheld):  # a missed line may be the cause
        verdict = replace(verdict, notes=(*verdict.notes, str(entry)))
    return add_entries(verdict, [entry], accept=accept)


def _mutate(verdict: Verdict, result: Validator | InterleavingResult, count: int, seed: int) -> Verdict:
    if isinstance(result, InterleavingResult):
        mapping, entries = result.validator.mapping, result.entries
    else:
        mapping, entries = result.mapping, [] if result.log is None else result.log.entries
    events = [entry.event for entry in entries]
    found = run_mutations(mapping, events, count=count, seed=seed, place_of=lambda index: entries[index].place())
    return with_mutations(verdict, found)


def _timed_out(limit: str, progress: Progress) -> Undecided:
    entry = progress.entry
    if entry is None:
        return Undecided(f"{limit} while the logs were read; raise --timeout", checker=CHECKER, evidence={"events": 0})
    try:
        with time_limit(LOCATING_TIME_MAX_S):
            place = entry.place()
    except TimeUp:
        place = entry.log.place(entry.position)
    return Undecided(
        f"{limit} at event {progress.events + 1:,} ({place}); raise --timeout\n  {format_event(entry.event)}",
        checker=CHECKER,
        evidence={"events": progress.events, "places": [place.to_json()] if place else []},
    )
