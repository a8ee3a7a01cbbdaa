"""Trace validation of logs that interleave many independent runs, such as one per transaction."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, TypeAlias

from ..verdict import Refuted, Undecided, Upheld, Verdict
from .interleaving import find_interleaving
from .mapping import Event, TraceMapping, get_run_of, open_log, open_logs
from .validate import validate
from .verdicts import CHECKER, interleaving_verdict, trace_verdict

Logs: TypeAlias = "dict[str, list[Event]]"
"""The events of one run, by file."""


def check_each_run(
    mapping: TraceMapping, logs: Mapping[str, Iterable[Event]], window_s: float | None = None
) -> Verdict:
    """Check that each run in the logs is a behavior of the protocol.

    Args:
        mapping: A trace mapping with `run_of`.
        logs: The events, by file.
        window_s: The maximum clock skew between logs.
    """
    return combine_verdicts(
        _with_run_name(run, _check_run(mapping, parts, window_s)) for run, parts in runs_in(mapping, logs).items()
    )


def runs_in(mapping: TraceMapping, logs: Mapping[str, Iterable[Event]]) -> dict[Any, Logs]:
    """Group the events by run."""
    run_of = get_run_of(mapping)
    assert run_of is not None, "only a mapping with run_of has several runs"
    runs: dict[Any, Logs] = defaultdict(lambda: defaultdict(list))
    for path, events in logs.items():
        for event in events:
            run = run_of(event)
            if run is not None:
                runs[run][path].append(event)
    return runs


def _check_run(mapping: TraceMapping, parts: Logs, window_s: float | None) -> Verdict:
    if len(parts) == 1:
        (events,) = parts.values()
        return trace_verdict(validate(*open_log(mapping, events)))
    mapping, preprocessed = open_logs(mapping, parts.values())
    logs = dict(zip(parts, map(list, preprocessed), strict=True))
    return interleaving_verdict(find_interleaving(mapping, list(logs.values()), window_s), logs)


def _with_run_name(run: Any, verdict: Verdict) -> Verdict:
    """Add the name of the run to the explanation of a refutation."""
    if not isinstance(verdict, Refuted):
        return verdict
    return replace(
        verdict, anomaly=replace(verdict.anomaly, explanation=(f"In run {run}:", *verdict.anomaly.explanation))
    )


def combine_verdicts(verdicts: Iterator[Verdict]) -> Verdict:
    """Return the first refutation, else the first undecided verdict, else a summary. Vacuous runs count only if all are."""
    unrefuted = []
    for verdict in verdicts:
        if isinstance(verdict, Refuted):
            return verdict
        unrefuted.append(verdict)
    undecided = next(
        (verdict for verdict in unrefuted if isinstance(verdict, Undecided) and not verdict.is_vacuous), None
    )
    upheld = [verdict for verdict in unrefuted if isinstance(verdict, Upheld)]
    if undecided is not None or not upheld:
        return undecided or next(iter(unrefuted), Undecided("the log has no run", is_vacuous=True, checker=CHECKER))
    events = sum(verdict.evidence["events"] for verdict in upheld)
    steps = sum((Counter(verdict.evidence["steps"]) for verdict in upheld), Counter[str]())
    return Upheld(
        checker=CHECKER,
        model=upheld[0].model,
        method=f"validating {events:,} events of {len(upheld):,} runs",
        evidence={"runs": len(upheld), "events": events, "steps": dict(steps)},
        witness=tuple(verdict.witness for verdict in upheld),
    )
