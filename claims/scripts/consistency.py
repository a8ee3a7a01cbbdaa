"""Checks the history of a script against a consistency model."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.assess import assess
from ...checkers.assessment import TWO_READINGS
from ...checkers.coverage import add_entries
from ...checkers.evidence import vacuity_reason
from ...checkers.inference.optional_results import set_aside_optional_results
from ...checkers.staleness.decision import MODEL_OF, UNITS
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous
from ...harness.services.campaign.tactics import planner_of
from ...harness.system import System
from ...histories.errors import MalformedHistory, UsageError
from ...histories.event import Kind
from ...histories.evidence import Evidence
from ...histories.history import History
from ...impl.node import SECOND
from ...specs.consistency.elle_names import model_named
from ...specs.consistency.lattice import family
from ...specs.consistency.models import MODELS
from ...specs.model import Model
from ..services.responders import check_by_replica
from ..sessions import account_for_ended_sessions
from .ending import FINISH_FIRST, Ending
from .sessions import why_no_session_at_risk
from .updates import calls_of, effects_under, why_no_update, why_untested

AMBIGUOUS_NAMES: Final = {
    "convergence": ("eventual", "causal.convergence"),
    "strong": ("linearizable", "eventual.strong"),
}
"""Last parts of ids whose usual meaning is another model. A store that never replicates is `causal.convergence`."""


def consistency_named(name: str) -> str:
    """Return the consistency model or family with this id or last part, such as `read-your-writes`, or ""."""
    try:
        members = family(name)
    except UsageError:
        return next((each for each in MODELS if each.endswith(f".{name}")), "")
    return members[0] if len(members) == 1 else name


def name_to_check(name: str) -> str:
    """Return the result of `consistency_named`, but keep a loose name, which has a stronger reading than its id."""
    model = consistency_named(name)
    return name if model in TWO_READINGS and model_named(name) else model


def require_unambiguous(name: str) -> None:
    """Raise `UsageError` for one of `AMBIGUOUS_NAMES`. A saved script is not checked, so it keeps its meaning."""
    if name in AMBIGUOUS_NAMES:
        raise UsageError(f"{name!r} is ambiguous; write {' or '.join(AMBIGUOUS_NAMES[name])}")


def check_consistency(name: str, model: str, evidence: Evidence, system: System) -> Verdict:
    """Check with the named model, or else with the system's own if it has all actions, or else with an inferred one."""
    calls = calls_of(evidence)
    if not any(each.outcome is Kind.OK for each in calls):
        return Undecided(vacuity_reason(calls), is_vacuous=True, checker=name)
    if not model and (planner := planner_of(system)) and planner.host.model is not None:
        history, set_aside = set_aside_optional_results(evidence.history, planner.host.model, {})
        return add_entries(_check_with_model(name, planner.host.model, history), set_aside)
    if model or system.experiment is None:
        return _check_with_model(name, model or None, evidence.history)
    own = system.experiment.model
    others = sorted({each.action for each in calls}.difference(own.actions))
    if not others:
        return _check_with_model(name, own, evidence.history)
    with suppress(MalformedHistory):  # the names of the actions suggested a model with other results
        verdict = _check_with_model(name, None, evidence.history)
        if verdict.model or is_vacuous(verdict) or not isinstance(verdict, Undecided):
            return verdict
    reason = f"the model of {system.name} has the actions {', '.join(sorted(own.actions))}, but not {', '.join(others)}"
    return Undecided(reason, checker=name)


def check_convergence(name: str, model: str, evidence: Evidence, ending: Ending) -> Verdict:
    """Check a model of convergence on the final reads: those of `finish`, or else those that came late enough."""
    is_finished = ending.is_reached(evidence)
    if not is_finished:
        evidence = replace(evidence, history=ending.mark_settled(evidence.history))
    check = partial(check_final_reads, name, model, ending=ending, is_finished=is_finished)
    planner = planner_of(ending.system)
    return check_by_replica(check, evidence, planner.service) if planner else check(evidence)


def check_final_reads(name: str, model: str, evidence: Evidence, ending: Ending, *, is_finished: bool) -> Verdict:
    """Check a model of convergence, taking the node that the history names for the replica of each call."""
    verdict = check_consistency(name, model, evidence, ending.system)
    unread = ending.describe_unread(evidence.history)
    if isinstance(verdict, Refuted) or not unread:
        return verdict
    if reason := why_no_update(calls_of(evidence)):
        return Undecided(reason, is_vacuous=True, checker=name)
    if is_finished:
        return Undecided(unread, checker=name) if isinstance(verdict, Upheld) else verdict
    reason = f"{unread} at least {ending.recovery_ns / SECOND:g} s after the last fault and update; {FINISH_FIRST}"
    return Undecided(reason, is_vacuous=True, checker=name)


def _check_with_model(name: str, model: Model[Any] | str | None, history: History) -> Verdict:
    """Return the verdict on a consistency model. It is upheld only if the script put it at risk."""
    assessment = assess(history, model=model, consistency=name)
    verdict = assessment.verdict
    if not isinstance(verdict, Upheld) and not is_vacuous(verdict):
        return verdict
    check = assessment.models
    calls = check.history.operations
    effects = effects_under(check.model, check.history)
    reason = why_no_update(calls, effects) or why_no_session_at_risk(name, check, effects)
    if not reason and isinstance(verdict, Upheld):
        reason = why_untested(check.model, calls)
    if reason:
        return Undecided(reason, is_vacuous=True, checker=name)
    verdict = account_for_ended_sessions(verdict, check.history, family(name), effects)
    return _withhold_unbounded(name, verdict)


def _withhold_unbounded(name: str, verdict: Verdict) -> Verdict:
    """Withhold the pass of a staleness model if a read was stale. Some bound fits even the loss of all data."""
    for measure, model in MODEL_OF.items():
        unit = UNITS[measure]
        strictest = 1 if measure == "k" else 0
        least = verdict.evidence.get(unit, strictest)
        if name == model and isinstance(verdict, Upheld) and least != strictest:
            reason = (
                f"the reads are stale by {unit}={least}, and this model sets no limit; "
                f'compare the evidence["{unit}"] of its verdict with your own'
            )
            return Undecided(reason, evidence=verdict.evidence, checker=name)
    return verdict
