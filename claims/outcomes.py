"""Builds the result of each claim from its campaign, its examination or its premises."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from ..checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, verdict_name
from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.checking import require_verdict
from ..harness.campaigns.distinct import DistinctFailures
from ..harness.campaigns.failures import FailingRun
from ..harness.campaigns.requirements import find_shortfalls
from ..harness.campaigns.runner import Runner
from ..harness.plan import Plan
from ..harness.system import AS_STATED
from ..harness.witnesses import NO_WITNESS, claim_verdict
from ..histories.text import counted
from ..usercode.blame import blaming
from .applicability import find_not_applicable
from .claim import Claim, Derived, Examination
from .code_coverage import code_coverage
from .failure_rate import failure_rate_bound
from .raised import collect_exceptions
from .registry import Registry, variant_to_run
from .results import (
    ClaimResult,
    FailureResult,
    SystemResult,
    failures_of,
    result_of_distinct,
    result_of_group,
)
from .run_coverage import RunAccount
from .shortfall_text import describe_pass, describe_shortfalls
from .stored_kills import killed_by, vagueness

REPLAY_FIELDS: Final = ("seed", "plan_operations", "plan_faults", "history", "plan", "digest", "replay")
"""The fields of a `ClaimResult` that describe its shrunk run."""


@dataclass(frozen=True)
class Outcomes:
    """The raw results of testing claims, from which `ClaimResult` rows are built.

    Attributes:
        runner: The runner, after it has ended.
        registry: The registry of the claims.
        campaigns: The campaigns, in the order in which they ran.
        examined: The verdicts of examinations, by claim and variant.
    """

    runner: Runner
    registry: Registry
    campaigns: Sequence[Campaign]
    examined: Mapping[tuple[str, str], Verdict] = field(default_factory=dict)

    def _count_suspected(self, failing: FailingRun) -> int:
        tallies = (each.totals.tallies.get(failing.claim) for each in self.campaigns)
        return sum(each.suspected[failing.kind] for each in tallies if each)

    def summarize(self, claims: Sequence[Claim], variants: Sequence[str]) -> SystemResult:
        """Return the results of the claims that apply, of the run groups and of the distinct failures."""
        others = find_not_applicable(claims, self.campaigns)
        tested = [(claim, variant) for claim in claims for variant in variants if claim.id not in others]
        distinct = next((each.distinct for each in self.campaigns if each.distinct), DistinctFailures())
        failures = [
            result_of_distinct(
                each, self.registry.command_line_origin(each.first.group.system.name), self._count_suspected(each.first)
            )
            for each in sorted(distinct.by_id.values(), key=lambda each: each.is_known)
        ]
        is_complete = all(each.totals.taken >= min(each.quota.runs, len(each.seeds)) for each in self.campaigns)
        return SystemResult(
            claims=[self.result(*each) for each in tested if self.registry.is_about(*each)],
            groups=[result_of_group(each, self.runner.why_cut_short(each)) for each in self.campaigns],
            code=code_coverage(self.campaigns),
            not_applicable=list(others.values()),
            failures=failures,
            exceptions=collect_exceptions(self.campaigns, self.registry),
            known_absent=distinct.known_absent if is_complete and not self.runner.cut_short else [],
        )

    def result(self, claim: Claim, variant: str) -> ClaimResult:
        """Return the result of a claim for a variant."""
        match claim.by:
            case Examination():
                verdict = self.examined.get((claim.id, variant), Undecided(self.runner.cut_short))
                return result_of_verdict(claim, self.registry.system_of(claim), variant, verdict)
            case Derived(checker=checker):
                return self._of_premises(claim, checker, variant)
        return self._of_runs(claim, variant)

    def _of_premises(
        self, claim: Claim, checker: Callable[[Mapping[str, Verdict]], Verdict], variant: str
    ) -> ClaimResult:
        """Derive a result from its premises. It counts as many runs as the premise with the fewest.

        If the anomaly is that of a premise, the result takes over the premise's replay command.
        """
        tested = variant_to_run(variant)
        applicable = [each for each in self.registry.premises_of(claim) if self.registry.is_about(each, tested)]
        premises = [self.result(each, tested) for each in applicable]
        with blaming(f"the checker of {claim.id}", "it is called with the verdicts of the premises, by id"):
            verdict = checker({each.id: _verdict_of(each) for each in premises})
        verdict = require_verdict(verdict, f"the checker of {claim.id}")
        row = result_of_verdict(claim, self.registry.system_of(claim), variant, verdict)
        evidence = {"premises": {premise.id: premise.verdict for premise in premises}}
        runs = min((premise.runs for premise in premises if premise.runs), default=0)
        row = replace(row, runs=runs, evidence={**evidence, **row.evidence})
        for premise in premises:
            if row.story and (premise.anomaly, premise.story) == (row.anomaly, row.story):
                return replace(row, **{name: getattr(premise, name) for name in REPLAY_FIELDS})
        return row

    def _of_runs(self, claim: Claim, variant: str) -> ClaimResult:
        """Build a result from the last campaign in which the claim failed, or else from its last campaign."""
        campaigns = [each for each in self.campaigns if each.group.variant == variant and claim.id in each.properties]
        campaigns.sort(key=lambda each: claim.id not in each.group.auxiliary)
        campaign = next((each for each in reversed(campaigns) if each.has_failed(claim.id)), campaigns[-1])
        ending = self.runner.describe_ending(campaign, claim.id)
        shortfalls = find_shortfalls(campaign.properties[claim.id], campaign, ending)
        blocking = [each for each in shortfalls if not each.is_accepted]
        account = RunAccount(
            claim=claim,
            campaign=campaign,
            ending=ending,
            blocking=blocking,
            registry=self.registry,
            limits=self.runner.options.engine.limits,
        )
        outcome, reason = _decide(account)
        system = campaign.group.system.name
        tally = account.tally
        failures = failures_of(claim.id, campaign, self.registry.command_line_origin(system))
        known, unresolved = sum(each.totals.tallies[claim.id].known for each in campaigns), account.unresolved
        has_rate_bound = claim.kind == "always" and outcome == "upheld" and not known
        if known and outcome == "upheld":
            reason += f", apart from {counted(known, 'run')} with a known failure"
        return _row(
            claim,
            system,
            variant,
            verdict=outcome,
            reason=reason,
            runs=tally.runs,
            runs_undecided=unresolved,
            runs_vacuous=tally.vacuous.runs,
            runs_known=known,
            at_risk=tally.at_risk,
            operations=tally.operations,
            series=tuple(tally.series),
            faults=dict(sorted(account.totals.fired.items())),
            faults_injected=dict(sorted(account.totals.faults_injected.items())),
            ok_during_faults=tally.ok_during_faults,
            failure_rate_below=failure_rate_bound(unresolved, tally.runs + unresolved) if has_rate_bound else None,
            mutants_killed=None if claim.kind == "sometimes" or variant == AS_STATED else killed_by(claim.id, system),
            evidence=_evidence(account),
            vagueness=vagueness(claim, system, campaign.group.mutants),
            **{"digest": account.totals.first_digest or None, **_first_failure_fields(failures)},
            failures=failures,
            coverage=account.coverage(),
        )


def _decide(account: RunAccount) -> tuple[str, str]:
    """Return the verdict of a claim that is tested by runs, and its reason."""
    is_sometimes = account.claim.kind == "sometimes"
    if account.tally.failures and not is_sometimes:
        return "refuted", f"refuted by {_name_failing_runs(account)}"
    if account.blocking:
        return "undecided", describe_shortfalls(account)
    if is_sometimes:
        return "upheld", f"witnessed by {_name_failing_runs(account)}"
    return "upheld", describe_pass(account)


def _name_failing_runs(account: RunAccount) -> str:
    if account.totals is account.campaign.corpus:
        return "a corpus plan"
    runs = account.tally.refuted.total()
    return f"{runs:,} runs" if runs > 1 else "a run"


def result_of_verdict(claim: Claim, system: str, variant: str, verdict: Verdict) -> ClaimResult:
    """Return the result of a claim that a single verdict decides."""
    anomaly = verdict.anomaly if isinstance(verdict, Refuted) else None
    reason = verdict.reason if isinstance(verdict, Undecided) else verdict.method
    return _row(
        claim,
        system,
        variant,
        verdict=verdict_name(verdict),
        reason=reason,
        operations=verdict.operations,
        anomaly=anomaly.kind if anomaly else None,
        story=anomaly.explanation if anomaly else (),
        mutants_killed=killed_by(claim.id, system) if claim.must_kill else None,
        evidence=dict(verdict.evidence),
    )


def result_of_replay(claim: Claim, plan: Plan, verdict: Verdict, digest: str) -> ClaimResult:
    """Return the result of a claim after one replayed run."""
    row = result_of_verdict(claim, plan.system, plan.variant, verdict)
    if claim.kind == "sometimes" and isinstance(verdict, Upheld):
        row = replace(row, reason=NO_WITNESS)
    operations, faults = plan.size
    return replace(
        row,
        verdict=claim_verdict(row.verdict, is_sometimes=claim.kind == "sometimes"),
        runs=1,
        seed=plan.seed,
        plan_operations=operations,
        plan_faults=faults,
        digest=digest,
    )


def _verdict_of(result: ClaimResult) -> Verdict:
    match result.verdict:
        case "upheld":
            return Upheld(operations=result.operations, evidence={**result.evidence, "runs": result.runs})
        case "refuted":
            return Refuted(Anomaly(kind=result.anomaly or "refuted", explanation=result.story))
    return Undecided(reason=f"{result.id}: {result.reason}")


def _evidence(account: RunAccount) -> dict[str, Any]:
    campaign = account.campaign
    totals = account.totals
    evidence: dict[str, Any] = {"seeds": totals.taken}
    if campaign.policy.is_timed and totals is not campaign.corpus:
        evidence["first_seed"] = campaign.seeds[0]
    tally = account.tally
    distinct = [each.first for each in campaign.distinct.new] if campaign.distinct else []
    failing = [each for each in (*distinct, *tally.failures.values()) if each.claim == account.claim.id]
    if failing and failing[0].shrunk:
        evidence["replays"] = failing[0].shrunk.replays
    if failing and totals is not campaign.corpus:
        first = min(failing, key=lambda each: each.number)
        evidence["failed_in_run"] = max(1, first.number)
        if first.run.source == "probe":
            evidence["found_in"] = first.found_in
    if totals.findings:
        evidence["findings"] = dict(sorted(totals.findings.items())[:5])
    if tally.reasons:
        evidence["unproven"] = dict(sorted(tally.reasons.items())[:5])
    if tally.policies:
        evidence["policies"] = tally.fitting_policies
    if tally.took_ns:
        evidence["took_ns"] = _distribution(tally.took_ns)
    return evidence


def _distribution(times_ns: Counter[int]) -> dict[str, int]:
    """Return the count and the nearest-rank percentiles of the times."""
    ordered, count = sorted(times_ns), times_ns.total()
    runs_up_to = list(accumulate(times_ns[each] for each in ordered))
    ranks = {"p50": 0.5, "p90": 0.9, "p99": 0.99, "max": 1.0}
    return {"runs": count, **{name: ordered[bisect_left(runs_up_to, share * count)] for name, share in ranks.items()}}


def _first_failure_fields(failures: Sequence[FailureResult]) -> dict[str, Any]:
    fields = msgspec.structs.asdict(failures[0]) if failures else {}
    return {name: value for name, value in fields.items() if name != "runs" and value is not None}


def _row(claim: Claim, system: str, variant: str, **fields: Any) -> ClaimResult:
    return ClaimResult(
        id=claim.id,
        chapter=claim.chapter,
        system=system,
        variant=variant,
        kind=claim.kind,
        statement=claim.statement,
        required=claim.required,
        source=claim.source,
        **fields,
    )
