"""Checks the run of a script. `SimulatedCluster.check` and `upheld replay` both do so here.

A script has no heal and no final reads, and its faults are arbitrary. So of a system's claims, only the *safety claims*
apply by default: those of the kind *always* that its campaigns test under all usual faults, with the settings of the script.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from msgspec.structs import replace

from ...checkers.assess import assess
from ...checkers.effects import REGISTER_EFFECTS
from ...checkers.evidence import vacuity_reason
from ...checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, is_vacuous, most_severe_name, verdict_name
from ...harness.campaigns.checking import apply_checker, count_at_risk
from ...harness.campaigns.notes import missing_kinds, recorded_kinds
from ...harness.faults import kinds_of
from ...harness.plan import Plan
from ...harness.simulator.driver import NodeRaised
from ...harness.simulator.run import Run
from ...harness.system import System
from ...histories.errors import MalformedHistory, UsageError
from ...histories.event import MISSING, PHASES, Event, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.truth import require_upheld
from ...specs.consistency.lattice import family
from ...specs.consistency.models import MODELS
from ..claim import Claim, Trials, ids_matching
from ..conformance.exceptions import exception_claim
from ..conformance.suite import needed_notes
from ..registry import Registry
from .actions import plans_all_calls

NO_EXCEPTIONS: Final = "no-exceptions"
SCRIPT: Final = "script"
"""The names of the verdicts that come from none of a script's checks."""


@dataclass(frozen=True, repr=False)
class ClusterCheckResult:
    """The result of `SimulatedCluster.check`. It is true if it is upheld, and otherwise `bool` raises `TypeError`.

    Attributes:
        verdicts: The verdict on each consistency model or claim.
        deciding: Those that determine the result. A claim that the script never put at risk is left out if another
            claim of the same check was at risk.
    """

    verdicts: Mapping[str, Verdict]
    deciding: Mapping[str, Verdict]

    @property
    def verdict(self) -> str:
        """`upheld`, `refuted` or `undecided`."""
        return most_severe_name(map(verdict_name, self.deciding.values()))

    @property
    def is_vacuous(self) -> bool:
        """Whether it is undecided only because a check could not have been refuted."""
        undecided = [each for each in self.deciding.values() if isinstance(each, Undecided)]
        return self.verdict == "undecided" and all(map(is_vacuous, undecided))

    @property
    def anomaly(self) -> Anomaly | None:
        """The counterexample of the first refutation, or None."""
        return next((each.anomaly for each in self.verdicts.values() if isinstance(each, Refuted)), None)

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return require_upheld(self.verdict, str(self))

    def __str__(self) -> str:
        """Return the verdicts that decide the result, with their explanations. Equal ones appear once."""
        names: dict[tuple[str, ...], list[str]] = {}
        for name, verdict in self.deciding.items():
            if verdict_name(verdict) == self.verdict:
                names.setdefault(_explain(verdict), []).append(name)
        return "\n".join("\n    ".join((f"{self.verdict}: {', '.join(names[lines])}", *lines)) for lines in names)

    __repr__ = __str__


def _explain(verdict: Verdict) -> tuple[str, ...]:
    if isinstance(verdict, Refuted):
        return verdict.anomaly.explanation
    return (verdict.reason,) if isinstance(verdict, Undecided) else ()


def check_script(plan: Plan, evidence: Evidence, registry: Registry, checks: Mapping[str, str]) -> ClusterCheckResult:
    """Check the run of a script. Each check must be conclusive itself, and an exception in a node refutes the run.

    Args:
        plan: The script.
        evidence: Its history and trace.
        registry: The registry of its system.
        checks: As in `Script.checks`.

    Raises:
        UsageError: A name is neither a consistency model nor a safety claim.
    """
    verdicts: dict[str, Verdict] = {}
    deciding: dict[str, Verdict] = {}
    for name, model in checks.items():
        found = _run_check(name, model, plan, evidence, registry)
        conclusive = {each: verdict for each, verdict in found.items() if not is_vacuous(verdict)}
        verdicts |= found
        deciding |= conclusive or found
    if evidence.raised:
        anomaly = Anomaly("exception", (str(NodeRaised(evidence.raised[0][1])),))
        verdicts[NO_EXCEPTIONS] = deciding[NO_EXCEPTIONS] = Refuted(anomaly, checker=NO_EXCEPTIONS)
    return ClusterCheckResult(verdicts, deciding)


def _run_check(name: str, model: str, plan: Plan, evidence: Evidence, registry: Registry) -> dict[str, Verdict]:
    """Return the verdicts of one check, by consistency model or claim."""
    if consistency := _consistency_named(name):
        return {name: _check_consistency(consistency, model, evidence, registry.system(plan.system))}
    claims = _select_claims(name, plan, registry)
    verdicts = {claim.id: _check_claim(claim, plan, evidence, registry) for claim in claims}
    calls = _calls(evidence)
    if not name and calls and not any(map(_has_read, calls)):
        # Claims about the nodes' notes would pass a system whose answers nobody has seen.
        for claim in claims:
            if isinstance(verdicts[claim.id], Upheld):
                verdicts[claim.id] = _vacuous(claim, vacuity_reason(calls))
    return verdicts


def _has_read(call: Operation) -> bool:
    """Return whether a call returned a value, or is a standard read that found none."""
    if call.outcome is not Kind.OK:
        return False
    return call.result not in (None, MISSING) or bool(REGISTER_EFFECTS.of(call).observed)


def recheck_script(run: Run, registry: Registry) -> dict[str, Verdict]:
    """Return the verdicts to save or print for a run of a script's plan."""
    assert run.plan.script is not None
    if run.is_cut_off and not run.errors:
        return {SCRIPT: Undecided(run.findings[-1], checker=SCRIPT)}
    if deciding := check_script(run.plan, run.evidence, registry, run.plan.script.checks).deciding:
        return dict(deciding)
    reason = "the script checked no consistency model or claim, and its own assertions are not saved; rerun its test"
    return {SCRIPT: Undecided(reason, checker=SCRIPT)}


def script_claim(name: str, plan: Plan) -> Claim:
    """Return a claim that stands for a verdict of `recheck_script` which is not about one of the system's claims."""
    statements = {NO_EXCEPTIONS: "No node raises an exception.", SCRIPT: "The script passes."}
    by = Trials(lambda _: Undecided("only a script checks it"), system=plan.system, workload="", faults="")
    return Claim(id=name, statement=statements.get(name, f"The history satisfies {name}."), by=by)


def _consistency_named(name: str) -> str:
    """Return the consistency model or family with this id or last part, such as `read-your-writes`, or ""."""
    try:
        family(name)
    except UsageError:
        return next((each for each in MODELS if each.endswith(f".{name}")), "")
    return name


def _calls(evidence: Evidence) -> list[Operation]:
    return [each for each in evidence.history.operations if isinstance(each.process, int)]


def _check_consistency(name: str, model: str, evidence: Evidence, system: System) -> Verdict:
    """Check with the named model, or else with the system's own if it has all actions, or else with an inferred one."""
    calls = _calls(evidence)
    if not any(each.outcome is Kind.OK for each in calls):
        return Undecided(vacuity_reason(calls), is_vacuous=True, checker=name)
    if model or system.experiment is None:
        return assess(evidence.history, model=model or None, consistency=name).verdict
    own = system.experiment.model
    others = sorted({each.action for each in calls}.difference(own.actions))
    if not others:
        return assess(evidence.history, model=own, consistency=name).verdict
    with suppress(MalformedHistory):  # the names of the actions suggested a model with other results
        verdict = assess(evidence.history, consistency=name).verdict
        if verdict.model or not isinstance(verdict, Undecided):
            return verdict
    reason = (
        f"the model of {system.name} has the actions {', '.join(sorted(own.actions))}, but not {', '.join(others)}; "
        "call check() without a name to check its claims"
    )
    return Undecided(reason, checker=name)


def _select_claims(name: str, plan: Plan, registry: Registry) -> list[Claim]:
    """Return the claims with this name, or the safety claims for ""."""
    claims = {
        claim.id: claim
        for claim in registry.claims_of(plan.system)
        if claim.kind == "always" and isinstance(claim.by, Trials)
    }
    if name:
        if named := ids_matching(name, claims):
            return [claims[each] for each in named]
        raise UsageError(
            f"{name!r} is neither a consistency model, such as linearizable, sequential, causal or serializable (see "
            f"`upheld list consistency`), nor a claim that a script can check: {', '.join(claims) or 'there is none'}"
        )
    system = registry.system(plan.system)
    if selected := [claim for claim in claims.values() if _is_safety_claim(claim, plan, system)]:
        return selected
    raise UsageError(f'{plan.system} has no safety claims; name a consistency model, as in check("linearizable")')


def _is_safety_claim(claim: Claim, plan: Plan, system: System) -> bool:
    by = claim.by
    assert isinstance(by, Trials)
    has_settings = all(plan.settings.get(name) == value for name, value in by.settings.items())
    if not (claim.required and plan.variant in claim.variants and by.nodes in {None, plan.nodes} and has_settings):
        return False
    if by.faults == "storm":
        return True
    # A claim with its own workload or with fewer faults assumes something, such as a node that stays reachable.
    main_workload = next(iter(system.variant(plan.variant).workloads), "")
    tolerated = system.budget.faults & {"crash", "partition"}
    return by.workload == main_workload and tolerated.issubset(kinds_of(by.faults))


def _check_claim(claim: Claim, plan: Plan, evidence: Evidence, registry: Registry) -> Verdict:
    """Return the verdict on a claim. It is upheld only if the script put it at risk."""
    assert isinstance(claim.by, Trials)
    if missing := missing_kinds(needed_notes(claim), recorded_kinds(evidence.trace)):
        return _vacuous(claim, f"the nodes recorded no note {' or '.join(missing)}")
    try:
        verdict = apply_checker(claim.id, claim.by.checker, evidence)
    except MalformedHistory:
        workload = registry.system(plan.system).variant(plan.variant).workloads.get(claim.by.workload)
        if workload is None or plans_all_calls(workload, plan):
            raise
        return _vacuous(claim, f"it is about the calls of the workload {claim.by.workload}, and the script has others")
    if isinstance(verdict, Refuted) or is_vacuous(verdict):
        return verdict
    reason = _why_not_at_risk(claim, evidence)
    if not reason and isinstance(verdict, Undecided) and _waits_for_the_end(claim, verdict, evidence):
        reason = f"it needs the last phases of a campaign's run: {verdict.reason}"
    return _vacuous(claim, reason) if reason else verdict


def _why_not_at_risk(claim: Claim, evidence: Evidence) -> str:
    """Return why a run that does not refute a claim says nothing about it, or ""."""
    calls = _calls(evidence)
    # Without calls, a script may still test a claim about the nodes' notes, such as one about elections.
    needs_calls = bool(calls) or claim.antecedent is None
    if needs_calls and not any(each.outcome is Kind.OK for each in calls):
        return vacuity_reason(calls)
    if exception_claim([claim]):
        return "no node raised an exception, which alone proves nothing"
    return "" if count_at_risk(claim.id, claim.antecedent, evidence) else "the script never put the claim at risk"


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
