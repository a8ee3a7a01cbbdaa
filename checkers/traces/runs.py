"""Trace validation of one run in any number of logs, and of logs that interleave many runs, such as one per transaction."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...histories.coverage import CoverageEntry
from ..coverage import add_entries
from ..refinement_counts import CHECKER
from ..verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous
from .accounting import Tally
from .clocks import GetClock
from .errors import located_error
from .interleaving import InterleavingResult, find_interleaving
from .lines import Event, Line, Lines, Place, as_lines
from .mapping import TraceMapping, get_run_of, get_vector_clock, open_logs
from .progress import Progress
from .validate import validate
from .validator import Validator
from .verdicts import run_verdict, tally_of, with_tally


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The settings that apply to each run.

    Attributes:
        window_s: The maximum clock skew between logs, or None if it is unknown.
        get_clock: Replaces the mapping's `vector_clock`.
        accept: The names of the unchecked coverage entries that the user accepts.
        progress: Is kept up to date.
    """

    window_s: float | None = None
    get_clock: GetClock | None = None
    accept: Collection[str] = ()
    progress: Progress = field(default_factory=Progress)


def validate_run(
    mapping: TraceMapping, logs: Iterable[Iterable[Event]], settings: Settings, *, keeps_events: bool = False
) -> Validator | InterleavingResult:
    """Validate the logs of one run. One log without vector clocks is streamed, unless its events are to be kept."""
    mapping, prepared = open_logs(mapping, logs)
    get_clock = settings.get_clock or get_vector_clock(mapping)
    if len(prepared) > 1 or get_clock is not None:
        return find_interleaving(mapping, prepared, settings.window_s, get_clock=get_clock, progress=settings.progress)
    if keeps_events:
        prepared[0].keep_events()
    return validate(mapping, prepared[0], settings.progress)


def check_logs(mapping: TraceMapping, logs: Mapping[str, Iterable[Event]], settings: Settings | None = None) -> Verdict:
    """Check that the logs, given by name, are a behavior of the protocol, or that each of their runs is."""
    settings = settings or Settings()
    if get_run_of(mapping) is not None:
        return _check_runs(mapping, logs, settings)
    result = validate_run(mapping, (as_lines(events, path) for path, events in logs.items()), settings)
    return with_tally(run_verdict(result), tally_of(result), settings.accept)


def runs_in(mapping: TraceMapping, logs: Mapping[str, Iterable[Event]]) -> dict[Any, dict[str, Lines]]:
    """Group the events by run and then by log. Those that belong to no run are under None."""
    run_of = get_run_of(mapping)
    assert run_of is not None, "only a mapping with run_of has several runs"
    runs: dict[Any, dict[str, Lines]] = defaultdict(dict)
    for path, events in logs.items():
        lines = as_lines(events, path)
        groups: dict[Any, list[Line]] = defaultdict(list)
        for line in lines.source:
            try:
                groups[run_of(line[1])].append(line)
            except Exception as error:  # noqa: BLE001  # the user's code may raise anything
                raise located_error(error, Place(lines.path, line[:1], unit=lines.unit), line[1])  # noqa: B904  # the cause is set
        for run, group in groups.items():
            runs[run][path] = Lines(lines.path, group, lines.restore, lines.unit)
    return runs


def _check_runs(mapping: TraceMapping, logs: Mapping[str, Iterable[Event]], settings: Settings) -> Verdict:
    """Return the first refutation, else the first undecided verdict, else a summary. Vacuous runs count only if all are."""
    runs, tally = runs_in(mapping, logs), Tally()
    outside = [number for lines in runs.pop(None, {}).values() for number, _, _ in lines.source]
    verdicts: list[Verdict] = []
    for run, parts in runs.items():
        result = validate_run(mapping, parts.values(), settings)
        verdict = _with_run_name(run, run_verdict(result))
        if isinstance(verdict, Refuted):
            return verdict
        verdicts.append(verdict)
        tally_of(result, tally)
    for verdict in verdicts:
        if isinstance(verdict, Undecided) and not verdict.is_vacuous:
            return verdict
    entries = [
        CoverageEntry(kind=kind, name=name, treatment="ignored", reason=reason, count=count, line=line)
        for kind, name, reason, count, line in (
            ("line", "without a run", "run_of returned None", len(outside), next(iter(outside), None)),
            ("run", "vacuous", "valid, but could not have been rejected", sum(map(is_vacuous, verdicts)), None),
        )
        if count
    ]
    return with_tally(add_entries(_summary(verdicts, tally), entries), tally, settings.accept)


def _summary(verdicts: list[Verdict], tally: Tally) -> Verdict:
    upheld = [verdict for verdict in verdicts if isinstance(verdict, Upheld)]
    if not upheld:
        reason = "the log has no run; have run_of return a value other than None for its events"
        return verdicts[0] if verdicts else Undecided(reason, is_vacuous=True, checker=CHECKER)
    events = sum(verdict.evidence["events"] for verdict in upheld)
    steps = sum((Counter(verdict.evidence["steps"]) for verdict in upheld), Counter[str]())
    return Upheld(
        checker=CHECKER,
        model=upheld[0].model,
        method=f"validating {events:,} events of {len(upheld):,} runs",
        evidence={"runs": len(upheld), "events": events, "steps": dict(steps), "compared": dict(tally.compared)},
        witness=tuple(verdict.witness for verdict in upheld),
    )


def _with_run_name(run: Any, verdict: Verdict) -> Verdict:
    """Add the name of the run to an explanation or a reason."""
    if isinstance(verdict, Refuted):
        explanation = (f"In run {run}:", *verdict.anomaly.explanation)
        return replace(verdict, anomaly=replace(verdict.anomaly, explanation=explanation))
    if isinstance(verdict, Undecided) and not verdict.is_vacuous:
        return verdict.with_reason(f"in run {run}: ", *verdict.parts)
    return verdict
