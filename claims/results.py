"""The results of testing claims, from which the terminal output, the JSON and the HTML report are built."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import msgspec

from ..checkers.verdict import most_severe_name
from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.distinct import DistinctFailure
from ..harness.campaigns.failures import FailingRun
from ..harness.campaigns.requirements import Shortfall
from ..histories.coverage import NO_COVERAGE, Coverage
from ..histories.truth import require_upheld
from ..platforms import shell
from .applicability import NotApplicable
from .code_coverage import CodeCoverage
lazy from ..checkers.traces.reached import StatesReached


class FailureResult(msgspec.Struct, frozen=True, kw_only=True):
    """One kind of failure of a claim, or one kind of witness of a *sometimes* claim.

    Attributes:
        anomaly: The anomaly kind.
        runs: The number of runs that failed this way. It exceeds 1 only in a suite or with `--keep-going`.
        seed: The lowest failing seed, or None for a corpus plan that was not shrunk.
        story: The explanation of the shrunk run. This and the following fields are as in `ClaimResult`, and are empty
            if the failure was not shrunk.
        plan_operations: The number of operations in the shrunk plan.
        plan_faults: The number of faults in the shrunk plan.
        history: The path of the saved history.
        plan: The path of the saved plan.
        digest: The digest of the shrunk run.
        replay: The command that replays the shrunk run.
    """

    anomaly: str
    runs: int = 1
    seed: int | None = None
    story: tuple[str, ...] = ()
    plan_operations: int | None = None
    plan_faults: int | None = None
    history: str | None = None
    plan: str | None = None
    digest: str | None = None
    replay: str | None = None


class DistinctResult(FailureResult, frozen=True, kw_only=True):
    """A distinct failure: the runs with the same first violation. The inherited fields describe the first run.

    Attributes:
        runs: The number of failing seeds. It is 0 if only saved runs, calibration runs or rounds failed.
        id: The name of the failure, for `--known`.
        claim: The claim that is violated first.
        check: The check that failed, if that claim is composite, or else "".
        found_in: The first run: `run 3`, `a saved run`, `the rounds of seed 23`, `a probe run` or `a calibration run`.
        consequences: For each claim that these runs refute later, the first line of its first explanation.
        is_known: Whether the user named it as known. It then has no saved run.
        overdue: The number of further seeds in which an `eventually` failed, but that got no long wait.
    """

    id: str
    claim: str
    check: str = ""
    found_in: str = ""
    consequences: dict[str, str] = {}
    is_known: bool = False
    overdue: int = 0


class ClaimResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of one claim for one variant of a system.

    Attributes:
        id: The id of the claim.
        chapter: The chapter of the claim.
        system: The name of the system, or "" if the claim is about several or none.
        variant: The variant that was tested: `reference`, `as-written`, `as-meant` or `as-stated`.
        kind: `always`, `sometimes` or `eventually`.
        statement: The claim, in one sentence.
        source: Where the claim is stated.
        required: Whether the reference must satisfy the claim.
        verdict: `upheld`, `refuted` or `undecided`. A *sometimes* claim with a witness is upheld.
        reason: Why it is undecided, or the basis of the verdict.
        runs: The number of conclusive runs: those that were decided and put the claim at risk.
        runs_undecided: The number of runs that were undecided or killed, and so may have failed.
        runs_vacuous: The number of runs that could not have refuted the claim.
        runs_known: The number of runs with a known failure that refuted the claim. The verdict is about the others.
        at_risk: The sum of the antecedent over the conclusive runs.
        operations: The number of operations checked.
        series: The outcome (`upheld`, `refuted`, `undecided` or `vacuous`) and operation count of the first runs.
        faults: How often each fault kind fired. For a service, each segment that a fault hit counts.
        faults_injected: For a service, the number of faults of each kind, however many segments each of them hit.
        ok_during_faults: For a service, the number of operations of the conclusive runs that began and succeeded
            within a fault. None for other systems, and if no run was conclusive.
        failure_rate_below: A 95% upper confidence bound on the failure rate under this distribution of plans, which
            counts undecided and killed runs as failures. None unless an *always* claim is upheld.
        mutants_killed: The mutants that the claim kills according to the stored kill matrix, or None if there is none.
        anomaly: The anomaly kind.
        story: The explanation of the anomaly, or of the witness of a *sometimes* claim.
        seed: The lowest seed that produced it.
        plan_operations: The number of operations in the shrunk plan.
        plan_faults: The number of faults in the shrunk plan.
        history: The absolute path of the saved history.
        plan: The absolute path of the saved plan.
        digest: The digest of the shrunk run, or else of the first seed's run.
        replay: The command that replays the shrunk run.
        evidence: Further facts, which depend on the kind of claim. For a liveness claim, `took_ns` has quantiles, over
            all runs, of the longest recovery time after healing. The `command` in `exhaustive` and in `stored_kills`
            recomputes that stored result.
        vagueness: The rank among refuted claims; the lowest locates the bug most precisely.
        failures: Every kind of failure, lowest seed first. The other fields describe the first.
        coverage: The runs by how they counted, the faults that never fired, and the exceptions in nodes. An entry of
            the kind `run` counts runs, and is omitted if there were none; the names that start with `corpus-` are for
            the saved plans of a built-in system. A `caveat` counts runs, or is 0. A `fault` or `field` has the count 0,
            and a `field` is `ignored`. An `exception` has a name such as `KeyError at store.py:17`.
    """

    id: str
    chapter: str
    system: str
    variant: str
    kind: str
    statement: str
    verdict: str
    reason: str = ""
    runs: int = 0
    runs_undecided: int = 0
    runs_vacuous: int = 0
    runs_known: int = 0
    at_risk: int = 0
    operations: int = 0
    series: tuple[tuple[str, int], ...] = ()
    faults: dict[str, int] = {}
    faults_injected: dict[str, int] = {}
    ok_during_faults: int | None = None
    failure_rate_below: float | None = None
    mutants_killed: tuple[str, ...] | None = None
    anomaly: str | None = None
    story: tuple[str, ...] = ()
    seed: int | None = None
    plan_operations: int | None = None
    plan_faults: int | None = None
    history: str | None = None
    plan: str | None = None
    digest: str | None = None
    replay: str | None = None
    required: bool = True
    evidence: dict[str, Any] = {}
    source: str = ""
    vagueness: int = 0
    failures: tuple[FailureResult, ...] = ()
    coverage: Coverage = NO_COVERAGE

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return require_upheld(self.verdict, *explain_claims([self], self.verdict))


def explain_claims(rows: Iterable[ClaimResult], verdict: str) -> Iterator[str]:
    """Yield the violation or the reason of each claim that has this verdict, followed by its id and replay command."""
    for row in rows:
        if row.verdict == verdict:
            yield from (*row.story, row.reason, f"{row.id}: {verdict}", row.replay or "")


class ClaimResults(list[ClaimResult]):
    """A list of results that passes `assert` only if it is not empty and all of them are upheld."""

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        verdict = most_severe_name(row.verdict for row in self)
        return require_upheld(verdict, *explain_claims(self, verdict))


class GroupResult(msgspec.Struct, frozen=True, kw_only=True):
    """Statistics of the runs of one group, independent of its claims.

    Attributes:
        system: The name of the system.
        variant: The variant that was run.
        mutants: The mutants that were applied.
        workload: The name of the workload.
        profile: The fault profile, or comma-separated fault kinds.
        settings: The system parameters that override the defaults.
        runs: The number of runs made.
        asked: The number of runs requested.
        sizes: The cluster sizes of the runs, in ascending order.
        extended_for: What was still missing after the required number of runs, so that more were made.
        extended_to: The main purpose of these runs, such as `try every kind of fault`, or "".
        cut_short: Why the campaign stopped early, or "" if it did not.
        completed: The number of runs that completed the workload's minimum number of operations during faults.
        unproven: The number of other runs, by reason. A seed whose worker died or hung has its own entry.
        faults: How often each fault kind fired; 0 for kinds in the fault budget that never did.
        faults_injected: For a service, the number of faults of each kind.
        spared: Requested fault kinds that are outside the fault budget.
        findings: Exceptions raised in handlers, with their counts.
    """

    system: str
    variant: str
    mutants: tuple[str, ...] = ()
    workload: str
    profile: str
    settings: dict[str, Any] = {}
    runs: int
    asked: int = 0
    sizes: tuple[int, ...] = ()
    extended_for: tuple[str, ...] = ()
    extended_to: str = ""
    cut_short: str = ""
    completed: int
    unproven: dict[str, int] = {}
    faults: dict[str, int] = {}
    faults_injected: dict[str, int] = {}
    spared: tuple[str, ...] = ()
    findings: dict[str, int] = {}


class ExceptionResult(msgspec.Struct, frozen=True, kw_only=True):
    """The exceptions of one type that one line raised in the runs of a system.

    Attributes:
        system: The name of the system.
        variant: The variant that was run.
        type: The class name of the exception.
        message: The message of the first one.
        location: The user's line, as `file.py:17`.
        node: The node or client that raised the first one.
        runs: The number of runs that raised one, including calibration runs but not runs with a known failure.
        seed: The seed of the first such run.
        command: The command that shrinks and explains such a run, or None if there is none.
    """

    system: str
    variant: str
    type: str
    message: str
    location: str
    node: str
    runs: int
    seed: int
    command: str | None = None

    @property
    def site(self) -> str:
        """The type and location."""
        return f"{self.type} at {self.location}"


class SystemResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of running one system, or of verifying some claims.

    Attributes:
        claims: One result per checked claim.
        groups: One result per run group.
        states: Coverage of the specification's states, or None if there is no specification or it was not measured.
        code: Coverage of the user's code, or None for a built-in system or a service.
        not_applicable: The claims of a suite that do not apply. They are not among `claims`.
        failures: The distinct failures in the order in which they were found, known ones last, if they were grouped.
        known_absent: The known failures that did not occur.
        exceptions: The exceptions in nodes and clients, whichever claims were tested.
    """

    claims: list[ClaimResult]
    groups: list[GroupResult]
    states: StatesReached | None = None
    code: CodeCoverage | None = None
    not_applicable: list[NotApplicable] = []
    failures: list[DistinctResult] = []
    known_absent: list[str] = []
    exceptions: list[ExceptionResult] = []

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        required = [row for row in self.claims if row.required]
        # Other variants are expected to fail when they are tested beside the reference.
        references = [row for row in required if row.variant == "reference"]
        deciding = references or required or self.claims
        verdicts = [row.verdict for row in deciding]
        if untested := [each.reason for each in self.not_applicable if each.is_undecided]:
            verdicts.append("undecided")
        verdict = most_severe_name(verdicts)
        return require_upheld(verdict, *explain_claims(deciding, verdict), *untested)


def result_of_group(campaign: Campaign, cut_short: str) -> GroupResult:
    """Return the run statistics of a campaign."""
    group = campaign.group
    totals = campaign.totals
    return GroupResult(
        system=group.system.name,
        variant=group.variant,
        mutants=group.mutants,
        workload=group.workload,
        profile=group.profile,
        settings=dict(group.settings),
        runs=totals.taken,
        asked=campaign.planned if campaign.policy.is_timed else len(campaign.seeds),
        sizes=tuple(sorted(totals.sizes)),
        extended_for=_describe_awaited(campaign.extended_for),
        extended_to=_describe_purpose(campaign.extended_for[0]) if campaign.extended_for else "",
        cut_short=cut_short,
        completed=totals.completed,
        unproven=dict(sorted(totals.unproven.items())),
        faults=dict(sorted({**dict.fromkeys(group.kinds, 0), **totals.fired}.items())),
        faults_injected=dict(sorted(totals.faults_injected.items())),
        spared=group.spared,
        findings=dict(sorted(totals.findings.items())),
    )


def _describe_awaited(shortfalls: Sequence[Shortfall]) -> tuple[str, ...]:
    """Return a phrase, such as `the fault crash`, for each shortfall for which a campaign made extra runs."""
    phrases = {"witness": "a witness", "runs": "conclusive runs", "notes": "the notes"}
    return tuple(phrases.get(each.kind, f"the {each.kind} {each.name}") for each in shortfalls)


def _describe_purpose(shortfall: Shortfall) -> str:
    purposes = {
        "fault": "try every kind of fault",
        "witness": "look for a witness",
        "runs": "get enough conclusive runs",
        "notes": "see which notes the nodes record",
    }
    return purposes.get(shortfall.kind, f"try the {shortfall.kind} {shortfall.name}")


def failures_of(claim: str, campaign: Campaign, module: str) -> tuple[FailureResult, ...]:
    """Return each kind of failure of a claim, those with a run of their own first. `module` ends the replay commands."""
    distinct = campaign.distinct.new if campaign.distinct else []
    leading = {each.first.kind: each.first for each in reversed(distinct) if each.first.claim == claim}
    cause = next((each for each in distinct if claim in each.consequences), None)
    tally, results = campaign.totals_for(claim).tallies[claim], []
    for kind in sorted(tally.failures, key=lambda kind: kind not in leading):
        result = _failure(leading.get(kind) or tally.failures[kind], tally.refuted[kind], module)
        if cause and not result.story and kind == cause.consequences[claim].kind:
            story = cause.consequences[claim].headline, f"It follows the failure {cause.violation.failure}."
            result = msgspec.structs.replace(result, story=story)
        results.append(result)
    return tuple(results)


def result_of_distinct(failure: DistinctFailure, module: str, overdue: int) -> DistinctResult:
    """Return the result of a distinct failure. `module` ends its replay command."""
    violation, first = failure.violation, _failure(failure.first, failure.runs, module)
    return DistinctResult(
        **{**msgspec.structs.asdict(first), "runs": failure.runs, "story": first.story or (violation.headline,)},
        id=violation.failure,
        claim=violation.claim,
        check=violation.check,
        found_in=failure.first.found_in,
        consequences={claim: each.headline for claim, each in failure.consequences.items()},
        is_known=failure.is_known,
        overdue=overdue,
    )


def _failure(failing: FailingRun, seeds: int, module: str) -> FailureResult:
    kind, shrunk, runs = failing.kind, failing.shrunk, max(1, seeds)  # the failing run need not be a seed
    if shrunk is None:
        return FailureResult(anomaly=kind, runs=runs, seed=None if failing.run.source == "corpus" else failing.run.seed)
    folder = shrunk.folder
    plan = None if folder is None else str(folder / "plan.json")
    return FailureResult(
        anomaly=kind,
        runs=runs,
        seed=shrunk.seed,
        story=shrunk.story,
        plan_operations=shrunk.operations,
        plan_faults=shrunk.faults,
        digest=shrunk.digest,
        history=None if folder is None else str(folder / "history.jsonl"),
        plan=plan,
        replay=None if plan is None else shell.join(["upheld", "replay", plan, *filter(None, [module])]),
    )


def describe_policies(policies: Sequence[str]) -> str:
    """Say which policies of a CRDT set explain all runs."""
    return f"all runs fit the policy {' or '.join(policies)}"
