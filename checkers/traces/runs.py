"""Logs of many runs at a time, such as one for each transaction: each is followed by itself."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, TypeAlias

from ..verdict import Refuted, Undecided, Upheld, Verdict
from .judge import CHECKER, judged, judged_together
from .mapping import Event, LogMap, opened, opened_together
from .together import follow_together
from .validate import validate

Logs: TypeAlias = "dict[str, list[Event]]"
"""What each file has of one run."""


def judged_apart(mapping: LogMap, logs: Mapping[str, Iterable[Event]], window_s: float | None = None) -> Verdict:
    """Whether each run in the logs is a behaviour of the protocol.

    Args:
        mapping: its `run_of(event)` tells the run that an event belongs to, or None for one that says nothing of any.
        logs: by their paths.
        window_s: how far their clocks may be apart.
    """
    return combined(_named(run, _judged(mapping, parts, window_s)) for run, parts in runs_in(mapping, logs).items())


def runs_in(mapping: LogMap, logs: Mapping[str, Iterable[Event]]) -> dict[Any, Logs]:
    """The events of each run, by its name."""
    runs: dict[Any, Logs] = defaultdict(lambda: defaultdict(list))
    for path, events in logs.items():
        for event in events:
            run = mapping.run_of(event)  # type: ignore[attr-defined]  # asked only of a map that has it
            if run is not None:
                runs[run][path].append(event)
    return runs


def _judged(mapping: LogMap, parts: Logs, window_s: float | None) -> Verdict:
    if len(parts) == 1:
        (events,) = parts.values()
        return judged(validate(*opened(mapping, events)))
    mapping, read = opened_together(mapping, parts.values())
    logs = dict(zip(parts, map(list, read), strict=True))
    return judged_together(follow_together(mapping, list(logs.values()), window_s), logs)


def _named(run: Any, verdict: Verdict) -> Verdict:
    """A refuted run is told by its name."""
    if not isinstance(verdict, Refuted):
        return verdict
    return replace(verdict, anomaly=replace(verdict.anomaly, story=(f"In run {run}:", *verdict.anomaly.story)))


def combined(verdicts: Iterator[Verdict]) -> Verdict:
    """The first that refutes, or else the first doubt; a run in which nothing could have been wrong counts for nothing beside others."""
    found = []
    for verdict in verdicts:
        if isinstance(verdict, Refuted):
            return verdict
        found.append(verdict)
    doubt = next((verdict for verdict in found if isinstance(verdict, Undecided) and not verdict.is_vacuous), None)
    upheld = [verdict for verdict in found if isinstance(verdict, Upheld)]
    if doubt is not None or not upheld:
        return doubt or next(iter(found), Undecided("the log has no run", is_vacuous=True, checker=CHECKER))
    events = sum(verdict.evidence["events"] for verdict in upheld)
    steps = sum((Counter(verdict.evidence["steps"]) for verdict in upheld), Counter[str]())
    return Upheld(
        checker=CHECKER,
        model=upheld[0].model,
        method=f"following {events:,} events of {len(upheld):,} runs",
        evidence={"runs": len(upheld), "events": events, "steps": dict(steps)},
        witness=tuple(verdict.witness for verdict in upheld),
    )
