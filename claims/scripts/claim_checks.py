"""Checks one claim on the run of a script, with the notes, checker and antecedent that a campaign uses."""

from __future__ import annotations

from typing import Any, Final

from msgspec.structs import replace

from ...checkers.evidence import vacuity_reason
from ...checkers.inference import infer
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous
from ...harness.campaigns.checking import apply_checker, count_at_risk
from ...harness.campaigns.notes import missing_kinds, recorded_kinds
from ...harness.plan import Plan
from ...harness.services.campaign.tactics import planner_of
from ...harness.services.description.properties import properties_of
from ...harness.services.machines.observer import read_results
from ...harness.shrinking.failure import find_move
from ...harness.system import System
from ...histories.errors import MalformedHistory, UsageError
from ...histories.event import PHASES, Event, Kind
from ...histories.evidence import Evidence
from ...histories.history import History
from ...specs.model import Model
from ..applicability import why_not_applicable
from ..claim import Claim, Trials
from ..conformance.exceptions import exception_claim
from ..conformance.suite import needed_notes
from ..services.damage import damaged_nodes
from ..sessions import SESSIONS_ENDED
from .actions import find_unplanned_repeat, plans_all_calls, unplanned_actions
from .ending import FINISH_FIRST
from .services import without_final_writes
from .updates import calls_of, effects_under, why_no_update, why_untested

NOT_AT_RISK: Final = (
    "the script has nothing that the claim examines, which may be a second read, concurrent updates, a certain fault or "
    'the final reads of cluster.finish(); check a consistency model, as in check("linearizable"), or run a campaign'
)
NOT_FINISHED: Final = f"it is about the time after all faults and updates; {FINISH_FIRST}"
NOT_OBSERVED: Final = f"`always` and `eventually` are checked after all faults and calls; {FINISH_FIRST}"


def check_claim(claim: Claim, plan: Plan, evidence: Evidence, system: System, *, is_finished: bool) -> Verdict:
    """Return the verdict on a claim. It is upheld only if the script put it at risk."""
    assert isinstance(claim.by, Trials)
    if remedy := why_not_applicable(claim):
        return _vacuous(claim, f"it does not apply: {remedy}")
    if system.clients_pinned and (move := find_move(plan.operations)):
        reason = (
            f"the claims of {system.name} assume that a client stays with one node, but one moves {move}; "
            "use another client at each node"
        )
        return Undecided(reason, checker=claim.id)
    if claim.kind == "eventually" and not is_finished:
        return _vacuous(claim, NOT_FINISHED)
    if missing := missing_kinds(needed_notes(claim), recorded_kinds(evidence.trace)):
        return _vacuous(claim, f"the nodes recorded no note {' or '.join(missing)}")
    workload = system.variant(plan.variant).workloads.get(claim.by.workload)
    try:
        verdict = apply_checker(claim.id, claim.by.checker, evidence)
    except MalformedHistory:
        if workload is None or plans_all_calls(workload, plan):
            raise
        return _vacuous(claim, f"it is about the calls of the workload {claim.by.workload}, and the script has others")
    is_about_model = bool(verdict.consistency) or verdict.checker == "linearizability"
    if isinstance(verdict, Refuted):
        # The checkers of consistency models test their own preconditions. Others may rely on their workload.
        if workload is not None and not is_about_model and (repeat := find_unplanned_repeat(workload, plan)):
            reason = (
                f"its checker rejects the run, but may assume unique values: unlike the workload {claim.by.workload}, "
                f"the script writes {repeat}; write distinct values, or check a consistency model"
            )
            return Undecided(reason, checker=claim.id)
        return verdict
    if is_vacuous(verdict) and damaged_nodes(evidence):  # its reason names the damage
        return verdict
    planner = planner_of(system)
    is_unobserved = planner and properties_of(planner.service) and not read_results(evidence)
    if is_unobserved and isinstance(verdict, Undecided) and not verdict.retries:
        return _vacuous(claim, NOT_OBSERVED)
    own = without_final_writes(evidence, system)
    reason = _why_not_at_risk(claim, own)
    # A checker that has reached a limit stays undecided, so that no other claim can carry the pass.
    is_within_limits = isinstance(verdict, Upheld) or is_vacuous(verdict)
    if not reason and is_within_limits and workload is not None and (others := unplanned_actions(workload, plan)):
        reason = (
            f"its workload {claim.by.workload} never calls {', '.join(sorted(others))}, so its checker may have ignored "
            "those calls; check it before them, or add them to the workload"
        )
    if not reason and isinstance(verdict, Upheld) and is_about_model:
        model, calls = model_of(system, own), calls_of(own)
        reason = why_no_update(calls, effects_under(model, own.history)) or why_untested(model, calls)
    if not reason and isinstance(verdict, Undecided) and verdict.is_vacuous:
        # Any other reason of a checker assumes a campaign or a command.
        reason = verdict.reason if SESSIONS_ENDED in verdict.coverage else NOT_AT_RISK
    if (
        not reason
        and not is_finished
        and isinstance(verdict, Undecided)
        and _waits_for_the_end(claim, verdict, evidence)
    ):
        reason = NOT_FINISHED
    return _vacuous(claim, reason) if reason else verdict


def model_of(system: System, evidence: Evidence) -> Model[Any] | None:
    """Return the model of a service, or else the one that the calls suggest, or None."""
    if planner := planner_of(system):
        return planner.host.model
    try:
        return infer(evidence.history).model
    except MalformedHistory, UsageError:
        return None


def _why_not_at_risk(claim: Claim, evidence: Evidence) -> str:
    """Return why a run that does not refute a claim says nothing about it, or ""."""
    calls = calls_of(evidence)
    # Without calls, a script may still test a claim about the nodes' notes, such as one about elections.
    if calls and not any(each.outcome is Kind.OK for each in calls):
        return vacuity_reason(calls)
    if claim.antecedent is None and (reason := why_no_update(calls)):
        return reason
    if exception_claim([claim]):
        return "no node raised an exception, which alone proves nothing"
    return "" if count_at_risk(claim.id, claim.antecedent, evidence) else NOT_AT_RISK


def _vacuous(claim: Claim, reason: str) -> Undecided:
    return Undecided(reason, is_vacuous=True, checker=claim.id)


def _waits_for_the_end(claim: Claim, verdict: Undecided, evidence: Evidence) -> bool:
    """Return whether a claim is undecided for want of the last phases. If so, adding them changes its verdict or reason."""
    assert isinstance(claim.by, Trials)
    if verdict.until_ns:
        return True
    history = evidence.history
    end_ns = max(history[-1].time or 0, evidence.trace[-1].time)
    phases = [Event(process=PHASES, kind=Kind.INFO, action=name, time=end_ns) for name in ("heal", "quiet", "final")]
    ended = replace(evidence, history=History.of_events([*history, *phases], header=history.header))
    other = apply_checker(claim.id, claim.by.checker, ended)
    return not isinstance(other, Undecided) or other.reason != verdict.reason
