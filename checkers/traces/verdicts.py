"""Verdicts and explanations for the results of trace validation."""

from __future__ import annotations

import inspect
import json
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ..verdict import Anomaly, Upheld, Verdict, conclude
from .interleaving import InterleavingResult
from .mapping import Event
from .mismatch import closest_mismatch
from .mutations import MutationResult
from .validate import StopReason, Validator, witness

CHECKER: Final = "behaviour"

QUOTED_MAX: Final = 200
"""The most characters of an event that are quoted."""

REJECTED: Final = "no-behaviour"
NO_STEP: Final = "the mapping has no step for this event"


def trace_verdict(validator: Validator, mutations: MutationResult | None = None) -> Verdict:
    """Return the verdict for a validated log, including the result of mutation testing if there is one."""
    steps = witness(next(iter(validator.states.values())))
    taken = Counter(step.action for each in steps for step in each)
    is_complete = taken and not validator.stop_reason
    unused_actions = [each.name for each in validator.rules.actions if is_complete and each.name not in taken]
    verdict = conclude(
        _anomaly(validator, validator.stop_reason)
        if validator.stop_reason and not validator.stop_reason.undecided_reason
        else None,
        undecided_reason=f"{validator.stop_reason.undecided_reason}, at event {validator.events + 1:,}"
        if validator.stop_reason
        else "",
        vacuous=_vacuous_reason(validator, taken),
        checker=CHECKER,
        model=type(validator.mapping.protocol).__name__,
        method=f"validating {validator.events:,} event{'s' * (validator.events != 1)}",
        evidence={
            "events": validator.events,
            "steps": dict(taken),
            "compared": dict(validator.compared),
            "states": validator.peak_states,
            **({"noticed": mutations.noticed, "missed": list(mutations.missed)} if mutations else {}),
        },
        notes=(
            *([f"the log has no {', '.join(unused_actions)}"] if unused_actions else []),
            *(_mutation_notes(mutations) if mutations else []),
        ),
    )
    return replace(verdict, witness=steps) if isinstance(verdict, Upheld) else verdict


def interleaving_verdict(interleaving: InterleavingResult, logs: Mapping[str, Sequence[Event]]) -> Verdict:
    """Return the verdict for several logs that were validated as one run."""
    verdict = trace_verdict(interleaving.validator)
    unfinished = {
        path: position
        for path, position in zip(logs, interleaving.positions, strict=True)
        if position < len(logs[path])
    }
    if not unfinished:
        return verdict
    basis = {name: getattr(verdict, name) for name in ("checker", "model", "method", "evidence")}
    lines = [f"After {interleaving.validator.events:,} events none of these can come next, in any interleaving:"]
    for path, position in unfinished.items():
        event = logs[path][position]
        mismatch = closest_mismatch(interleaving.validator, event)
        lines += [
            f"  {path}, event {position + 1:,}: {format_event(event)}",
            f"    {mismatch.problem if mismatch else NO_STEP}",
        ]
    return conclude(
        None if interleaving.undecided_reason else Anomaly(kind=REJECTED, explanation=tuple(lines)),
        undecided_reason=interleaving.undecided_reason,
        **basis,
    )


def _mutation_notes(result: MutationResult) -> list[str]:
    missed = f"; missed: {', '.join(result.missed)}" if result.missed else ""
    return [f"{result.noticed:,} of {result.noticed + len(result.missed):,} mutations of the log were detected{missed}"]


def _anomaly(validator: Validator, end: StopReason) -> Anomaly:
    number = validator.events + 1
    if end.broken:
        description = inspect.getdoc(validator.rules.invariants[end.broken]) or end.broken
        head = f"After event {number:,} an invariant is violated: {description.partition(chr(10))[0]}"
        return Anomaly(kind=end.broken.replace("_", "-"), explanation=(head, f"  {format_event(end.event)}"))
    mismatch = closest_mismatch(validator, end.event)
    problem = f"  {mismatch.problem if mismatch else NO_STEP}"
    head = f"Event {number:,} matches no enabled step of the protocol:"
    return Anomaly(kind=REJECTED, explanation=(head, f"  {format_event(end.event)}", problem))


def format_event(event: Event) -> str:
    """Format an event as JSON, truncated to `QUOTED_MAX` characters."""
    text = json.dumps(event, ensure_ascii=False, default=str)
    return text if len(text) <= QUOTED_MAX else text[:QUOTED_MAX] + "…"


def _vacuous_reason(validator: Validator, taken: Counter[str]) -> str:
    if not validator.events:
        return "the log has no events"
    if not taken:
        return "no event is a step of the protocol"
    return "" if validator.compared else "no field of the log was compared with the protocol's state"
