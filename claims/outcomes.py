"""The rules that turn the results of many runs into the verdict of a claim."""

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
from ..harness.campaigns.campaign import KNOWN_FAILURE, Campaign, ClaimTally
from ..harness.campaigns.checking import require_verdict
from ..harness.campaigns.distinct import DistinctFailures
from ..harness.campaigns.run_group import RunGroup
from ..harness.campaigns.runner import Runner
from ..harness.plan import Plan
from ..harness.system import AS_STATED
from ..histories.text import counted
from ..usercode.blame import blaming
from .applicability import find_not_applicable
from .claim import Claim, Derived, Examination
from .code_coverage import code_coverage
from .failure_rate import failure_rate_bound
from .registry import Registry, variant_to_run
from .results import (
    ClaimResult,
    FailureResult,
    GroupResult,
    SystemResult,
    describe_policies,
    failures_of,
    result_of_distinct,
    result_of_group,
)
from .run_coverage import RunAccount, unfired_advice
from .stored_kills import killed_by, vagueness

SEEDS_PER_RUN: Final = 4
"""Number of seeds allowed per required run, since some runs are vacuous or undecided."""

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

    def summarize(self, claims: Sequence[Claim], variants: Sequence[str]) -> SystemResult:
        """Return the results of the claims that apply, of the run groups and of the distinct failures."""
        others = find_not_applicable(claims, self.campaigns)
        tested = [(claim, variant) for claim in claims for variant in variants if claim.id not in others]
        distinct = next((each.distinct for each in self.campaigns if each.distinct), DistinctFailures())
        failures = [
            result_of_distinct(each, self.registry.command_line_origin(each.first.group.system.name))
            for each in sorted(distinct.by_id.values(), key=lambda each: each.is_known)
        ]
        is_complete = all(each.taken >= min(each.needed, len(each.seeds)) for each in self.campaigns)
        return SystemResult(
            claims=[self.result(*each) for each in tested if self.registry.is_about(*each)],
            groups=self.groups(),
            code=code_coverage([each for each in self.campaigns if not each.group.saved_plans]),
            not_applicable=list(others.values()),
            failures=failures,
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

    def groups(self) -> list[GroupResult]:
        """Return the run statistics of each campaign over seeds."""
        return [result_of_group(each, self._cut_short(each)) for each in self.campaigns if not each.group.saved_plans]

    def _cut_short(self, campaign: Campaign) -> str:
        return "" if campaign.is_over else self.runner.cut_short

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
        campaigns = [each for each in self.campaigns if each.group.variant == variant and claim.id in each.tallies]
        campaigns.sort(key=lambda each: claim.id not in each.group.auxiliary)
        campaign = next((each for each in reversed(campaigns) if each.tallies[claim.id].failures), campaigns[-1])
        system, tally = campaign.group.system.name, campaign.tallies[claim.id]
        account = RunAccount(
            claim=claim,
            campaign=campaign,
            corpus=[each for each in campaigns if each is not campaign and each.group.saved_plans],
            successful=self._successful_actions(campaign.group),
            registry=self.registry,
            accepts=self.runner.options.accepts,
        )
        outcome, reason = self._decide(claim, campaign, account)
        if outcome == "upheld" and (cause := self.runner.why_unchecked(campaign.group)):
            outcome, reason = "undecided", f"the determinism check did not finish: {cause}"
        failures = failures_of(claim.id, campaign, self.registry.command_line_origin(system))
        known, unresolved = sum(each.tallies[claim.id].known for each in campaigns), account.unresolved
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
            faults=dict(sorted(campaign.fired.items())),
            failure_rate_below=failure_rate_bound(unresolved, tally.runs + unresolved) if has_rate_bound else None,
            mutants_killed=None if claim.kind == "sometimes" or variant == AS_STATED else killed_by(claim.id, system),
            evidence=_evidence(claim, campaign),
            vagueness=vagueness(claim, system, campaign.group.mutants),
            **{"digest": campaign.first_digest or None, **_first_failure_fields(failures)},
            failures=failures,
            coverage=account.coverage(),
        )

    def _successful_actions(self, group: RunGroup) -> set[str]:
        """Return the actions that completed ok in any run of the group's system and variant."""
        return {
            action
            for each in self.campaigns
            if (each.group.system.name, each.group.variant) == (group.system.name, group.variant)
            for action, count in each.successes.items()
            if count
        }

    def _decide(self, claim: Claim, campaign: Campaign, account: RunAccount) -> tuple[str, str]:
        """Return the verdict of the claim as stated, and its reason."""
        tally, from_corpus = campaign.tallies[claim.id], campaign.group.saved_plans
        if tally.failures:
            failed = max(1, tally.refuted.total())
            origin = "a corpus plan" if from_corpus else "a run" if failed == 1 else f"{failed:,} runs"
            verb = "witnessed" if claim.kind == "sometimes" else "refuted"
            return _claim_verdict(claim, "refuted"), f"{verb} by {origin}"
        blocking_reason = "" if claim.kind == "sometimes" else account.blocking_reason()
        reason = blocking_reason or self._undecided_reason(claim, campaign)
        if reason := reason or account.unused_reason() or account.panic_reason() or account.assertion_reason():
            return "undecided", reason
        return "upheld", f"no violation in {_runs(tally)}{_policy_note(tally)}{self._cut_short_note(campaign)}"

    def _needed(self, campaign: Campaign) -> int:
        """Return the number of conclusive runs needed.

        A campaign with few seeds needs only one run per `SEEDS_PER_RUN` seeds, unless it was cut short.
        """
        seeds = len(campaign.seeds)
        return min(campaign.needed, seeds if self._cut_short(campaign) else -(-seeds // SEEDS_PER_RUN))

    def _cut_short_note(self, campaign: Campaign) -> str:
        return f"; {cut_short}" if (cut_short := self._cut_short(campaign)) else ""

    def _undecided_reason(self, claim: Claim, campaign: Campaign) -> str:
        """Return why runs without a failure do not uphold the claim, or "" if they do."""
        tally = campaign.tallies[claim.id]
        notes = f"{self._cut_short_note(campaign)}{_ignored_note(tally)}"
        if campaign.is_timed and campaign.lacks_evidence and not (self.runner.cut_short or campaign.serves_nothing):
            notes += "; the search ended too soon, so raise --search-for"
        if claim.kind == "sometimes":
            return f"no witness in {_runs(tally)}{notes}"
        if tally.runs < (needed := self._needed(campaign)):
            return f"only {_runs(tally)} of the {needed} needed{notes}"
        if not campaign.is_over and self.runner.control.stopped_by == "interrupt":
            return f"no violation in {_runs(tally)}{notes}"
        if self.runner.cut_short and any(each.untried for each in self.campaigns if claim.id in each.tallies):
            return f"a plan that failed during the calibration was not repeated; {self.runner.cut_short}"
        if tally.policies and not _fitting_policies(tally):
            return (
                f"each run fits a policy, but no policy fits all of them{notes}\nSet `policy` to get a counterexample"
            )
        if unfired := [kind for kind in campaign.unfired_kinds if not self.runner.options.accepts(kind)]:
            missed = f"these faults never had an effect: {', '.join(unfired)}"
            return f"{missed}{self._cut_short_note(campaign)}\n{unfired_advice(campaign)}"
        taken = campaign.taken - campaign.unproven[KNOWN_FAILURE]
        if campaign.completed < (share_min := self.runner.options.share_min) * taken:
            share = f"{100 * campaign.completed / taken:.1f}% of {taken:,} runs"
            return f"only {share} completed enough operations during faults; {100 * share_min:g}% required"
        return ""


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
    operations, faults = plan.size
    return replace(
        row,
        verdict=_claim_verdict(claim, row.verdict),
        runs=1,
        seed=plan.seed,
        plan_operations=operations,
        plan_faults=faults,
        digest=digest,
    )


def _claim_verdict(claim: Claim, verdict: str) -> str:
    """Translate a checker's verdict into the claim's. The checker of a *sometimes* claim checks its negation."""
    return {"refuted": "upheld", "upheld": "undecided"}.get(verdict, verdict) if claim.kind == "sometimes" else verdict


def _verdict_of(result: ClaimResult) -> Verdict:
    match result.verdict:
        case "upheld":
            return Upheld(operations=result.operations, evidence={**result.evidence, "runs": result.runs})
        case "refuted":
            return Refuted(Anomaly(kind=result.anomaly or "refuted", explanation=result.story))
    return Undecided(reason=f"{result.id}: {result.reason}")


def _runs(tally: ClaimTally) -> str:
    return f"{tally.runs} conclusive run{'' if tally.runs == 1 else 's'}"


def _ignored_note(tally: ClaimTally) -> str:
    """Return the most frequent reason why runs were ignored, in parentheses."""
    if not tally.reasons:
        return ""
    reason, count = min(tally.reasons.items(), key=lambda item: (-item[1], item[0]))
    return f" ({count} {'run was' if count == 1 else 'runs were'} ignored: {reason})"


def _fitting_policies(tally: ClaimTally) -> list[str]:
    return sorted(policy for policy, runs in tally.policies.items() if runs == tally.runs)


def _policy_note(tally: ClaimTally) -> str:
    return f"; {describe_policies(_fitting_policies(tally))}" if tally.policies else ""


def _evidence(claim: Claim, campaign: Campaign) -> dict[str, Any]:
    evidence: dict[str, Any] = {"seeds": campaign.taken}
    if campaign.is_timed:
        evidence["first_seed"] = campaign.seeds[0]
    tally = campaign.tallies[claim.id]
    distinct = [each.first for each in campaign.distinct.new] if campaign.distinct else []
    failing = [each for each in (*distinct, *campaign.failing.values()) if each.claim == claim.id]
    if failing and failing[0].shrunk:
        evidence["replays"] = failing[0].shrunk.replays
    if failing and not campaign.group.saved_plans:
        evidence["failed_in_run"] = max(1, min(each.number for each in failing))
    if campaign.findings:
        evidence["findings"] = dict(sorted(campaign.findings.items())[:5])
    if tally.reasons:
        evidence["unproven"] = dict(sorted(tally.reasons.items())[:5])
    if tally.policies:
        evidence["policies"] = _fitting_policies(tally)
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
