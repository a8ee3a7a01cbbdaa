"""Verdicts and explanations for the results of trace validation."""

from __future__ import annotations

import inspect
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Any, Final

from ...specs.protocols.values import format_value
from ..coverage import add_entries
from ..refinement_counts import CHECKER
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, conclude
from .errors import located_error
from .lines import Place, format_event
from .validate import try_entry
lazy from ..exploration.coverage import UNUSED_INITIAL_STATES
lazy from .accounting import Tally, vacuous_reason
lazy from .interleaving import InterleavingResult
lazy from .mismatch import closest_mismatch
lazy from .mutations import MutationResult
lazy from .prepared import Entry, PreparedLog, as_prepared
lazy from .validator import StopReason, Validator, count_actions, run_of_trail, unlink

__all__ = [
    "CHECKER", "format_event", "interleaving_verdict", "run_verdict", "tally_of", "trace_verdict", "with_mutations",
    "with_tally",
]  # fmt: skip


REJECTED: Final = "no-behaviour"
NO_STEP: Final = "the mapping has no step for this event; if the line is no step of the protocol, yield []"


def trace_verdict(validator: Validator, mutations: MutationResult | None = None) -> Verdict:
    """Return the verdict for a validated log, including the result of mutation testing if there is one."""
    verdict = run_verdict(validator)
    return with_mutations(with_tally(verdict, tally_of(validator)), mutations)


def interleaving_verdict(interleaving: InterleavingResult, paths: Iterable[str] = ()) -> Verdict:
    """Return the verdict for partially ordered events. `paths` names the logs that do not come from `open_logs`."""
    return with_tally(run_verdict(interleaving, paths), tally_of(interleaving))


def run_verdict(result: Validator | InterleavingResult, paths: Iterable[str] = ()) -> Verdict:
    """Return the verdict for one run, without its coverage."""
    validator, logs = _parts(result)
    _, steps = run_of_trail(validator)
    evidence: dict[str, Any] = {
        "events": validator.events,
        "steps": dict(count_actions(steps)),
        "compared": dict(validator.compared),
        "states": validator.peak_states,
    }
    basis: dict[str, Any] = {
        "checker": CHECKER,
        "model": type(validator.mapping.protocol).__name__,
        "method": f"validating {validator.events:,} event{'s' * (validator.events != 1)}",
    }
    if validator.rules.omissions.has_unused_initial_states:
        basis["notes"] = (f"{UNUSED_INITIAL_STATES.reason}; {UNUSED_INITIAL_STATES.remedy}",)
    if isinstance(result, InterleavingResult) and result.blocked:
        anomaly, reason, places = _explain_blocked(result, list(paths))
    elif validator.stop_reason:
        anomaly, reason, places = _explain_stop(validator, validator.stop_reason)
    else:
        if len(validator.relation.initial_states) > 1:
            evidence["initial"] = format_value(validator.rules.initial_states[unlink(validator.trail)[0] or 0])
        verdict = conclude(vacuous=vacuous_reason(validator, steps, logs), evidence=evidence, **basis)
        return replace(verdict, witness=tuple(map(tuple, steps))) if isinstance(verdict, Upheld) else verdict
    evidence["places"] = [place.to_json() for place in places if place]
    return conclude(None if reason else anomaly, undecided_reason=reason, evidence=evidence, **basis)


def tally_of(result: Validator | InterleavingResult, tally: Tally | None = None) -> Tally:
    """Return the counts of a run, added to `tally` if one is given."""
    tally = tally or Tally()
    tally.add(*_parts(result))
    return tally


def with_tally(verdict: Verdict, tally: Tally, accept: Collection[str] = ()) -> Verdict:
    """Add the coverage and its notes to the verdict for a log that was validated to its end."""
    if isinstance(verdict, Refuted) or (isinstance(verdict, Undecided) and not verdict.is_vacuous):
        return verdict
    return add_entries(replace(verdict, notes=(*verdict.notes, *tally.notes())), tally.entries(), accept=accept)


def with_mutations(verdict: Verdict, result: MutationResult | None) -> Verdict:
    """Add the result of mutation testing, if there is one."""
    if result is None:
        return verdict
    missed = f"; missed: {', '.join(result.missed)}" if result.missed else ""
    note = f"{result.noticed:,} of {result.noticed + len(result.missed):,} mutations of the log were detected{missed}"
    evidence = {**verdict.evidence, "noticed": result.noticed, "missed": list(result.missed)}
    return replace(verdict, evidence=evidence, notes=(*verdict.notes, note))


def _parts(result: Validator | InterleavingResult) -> tuple[Validator, Sequence[PreparedLog]]:
    if isinstance(result, InterleavingResult):
        return result.validator, result.logs
    return result, [] if result.log is None else [result.log]


def _explain_stop(validator: Validator, stop: StopReason) -> tuple[Anomaly, str, list[Place | None]]:
    """Return the anomaly, the reason if it is undecided, and the place of the event at which validation stopped."""
    entry = Entry(stop.event, validator.log or as_prepared(()), validator.events)
    problem = _problem(validator, entry, stop.broken)
    place = entry.place()
    number, quoted = f"{validator.events + 1:,}{f' ({place})' if place else ''}", f"  {format_event(stop.event)}"
    if stop.broken:
        head = f"After event {number} {problem}"
        anomaly = Anomaly(kind=stop.broken.replace("_", "-"), explanation=(head, quoted))
    else:
        head = f"Event {number} matches no enabled step of the protocol:"
        anomaly = Anomaly(kind=REJECTED, explanation=(head, quoted, f"  {problem}"))
    case = (
        "in the states that were tried" if validator.relation.unlogged_steps is None else "without more unlogged steps"
    )
    reason = stop.undecided_reason and f"{stop.undecided_reason}, at event {number}:\n{quoted}\n  {case}: {problem}"
    return anomaly, reason, [place]


def _explain_blocked(result: InterleavingResult, paths: list[str]) -> tuple[Anomaly, str, list[Place | None]]:
    """Return the anomaly, the reason if it is undecided, and the places of the events that could not come next."""
    validator, problems = result.validator, []
    for entry in result.blocked:
        stop = None if result.undecided_reason else try_entry(validator, entry).stop_reason
        problems.append(_problem(validator, entry, stop.broken if stop else ""))
    places, lines = [entry.place() for entry in result.blocked], []
    for entry, place, problem in zip(result.blocked, places, problems, strict=True):
        number = result.logs.index(entry.log)
        name = place or f"{paths[number] if paths else f'log {number + 1}'}, event {entry.position + 1:,}"
        lines += [f"  {name}: {format_event(entry.event)}", *([f"    {problem}"] if problem else [])]
    head = f"After {validator.events:,} events none of these can come next, in any interleaving:"
    opening = (
        f"{result.undecided_reason}. The longest interleaving found has {validator.events:,} events, before these:"
    )
    reason = result.undecided_reason and "\n".join((opening, *lines))
    return Anomaly(kind=REJECTED, explanation=(head, *lines)), reason, places


def _problem(validator: Validator, entry: Entry, broken: str) -> str:
    """Return what stands against an event, or "" if nothing does."""
    if broken:
        description = inspect.getdoc(validator.rules.invariants[broken]) or broken
        return f"an invariant is violated: {description.splitlines()[0]}"
    try:
        mismatch = closest_mismatch(validator, entry.event)
    except Exception as error:  # noqa: BLE001  # the user's code may raise anything
        raise located_error(error, entry.place(), entry.event)  # noqa: B904  # the cause is set
    return mismatch.problem if mismatch else NO_STEP
