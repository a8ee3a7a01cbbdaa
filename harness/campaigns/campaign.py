"""Aggregation of the results of one run group.

Results are counted in seed order. The lowest failing seed of a claim and all other statistics are therefore independent
of the number of workers and of the order in which they finish.

The first runs also show which notes the nodes record. They are checked against every claim, but the verdicts on a claim
are deferred until its notes have appeared, and are discarded if they never do.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from math import ceil
from typing import Final, Literal

import msgspec

from ...histories.coverage import CoverageEntry
from ...histories.errors import UsageError
from ...histories.node_error import NodeError
from ..faults import without_passive
from ..plan import Plan, parse_plan
from ..swarm import ROUNDS
from .distinct import DistinctFailure, DistinctFailures
from .executors import Job, SeedResult
from .failures import FailingRun
from .guided_search import UNGUIDED_RUNS, GuidedSearch
from .notes import missing_kinds
from .run_group import RunGroup, RunResult, VerdictSummary
from .violations import Violation

ROUND_MIN: Final = 8
ROUND_MAX: Final = 64
"""Bounds on the number of seeds in a round. Within them, each round is at most as large as all earlier rounds together.

Campaigns that may end at any seed share the lower bound.
"""

FAULT_WAIT_FACTOR: Final = 2
"""The number of seeds per required run after which a campaign no longer waits for a fault kind, an action or a feature.

It is twice as large for the reference, whose verdicts decide the exit status.
"""

UNFIRED_MAX: Final = 3
"""With more fault kinds that have not fired, the wait is halved. All of them would have to fire to change a verdict."""

FIRST_NOTE_WAIT: Final = 4
NOTE_WAIT: Final = 20
"""The number of seeds for which a campaign waits for any note at all, and for each kind that a claim needs."""

AWAITED_NOTES: Final = "the notes"
KNOWN_FAILURE: Final = "a known failure occurred"

SUCCESS_WAIT: Final = 5
"""The number of seeds without any successful request after which the user is told."""

SERIES_MAX: Final = 40
"""Number of runs that a tally lists individually."""

ENDLESS_SEEDS: Final = 2**31 - 1
"""The number of seeds of a timed campaign."""

DISTINCT_MAX: Final = 1000
"""The number of distinct messages or times in one statistic above which a timed campaign merges them."""

KILLED: Final = "killed"
"""The outcome of a run that has no result, because it ended its process, hung or ran out of memory."""


class HandlerFailed(UsageError):
    """A handler raised a programming error in the run of `group` with `seed`."""

    def __init__(self, message: str, group: RunGroup, seed: int) -> None:
        super().__init__(message)
        self.group, self.seed = group, seed


@dataclass
class RunCount:
    """The number of runs of one kind, with the lowest of their seeds and the reason given for that run."""

    runs: int = 0
    seed: int = 0
    reason: str = ""

    def add(self, seed: int, reason: str = "") -> None:
        """Count a run. Runs are counted in seed order."""
        if not self.runs:
            self.seed, self.reason = seed, reason
        self.runs += 1


@dataclass
class ClaimTally:
    """Statistics of the runs of one claim.

    Attributes:
        runs: The number of conclusive runs: refuted, or upheld with the claim at risk and enough operations under
            faults.
        vacuous: The runs that could not have refuted the claim. They only leave the count.
        undecided, killed: The runs without a verdict for any other reason, and those without a result. Either kind may
            have failed.
        rechecked: The number of runs that reached a step or event limit and were repeated with a larger one.
        at_risk, operations: Sums over the conclusive runs.
        known: The number of runs with a known failure that refuted the claim.
        failures: The first failing seed for each anomaly kind. It is negative for an extra plan.
        refuted: The number of refuted seeds for each anomaly kind.
        reasons: The number of inconclusive runs for each reason.
        series: The outcome (`upheld`, `refuted`, `undecided` or `vacuous`) and operation count of the first runs, in
            order.
        took_ns: The number of conclusive runs by their longest time from the heal until the claim held, if measured.
        policies: For each policy of a CRDT set, the number of conclusive runs that it explains.
        steps: How often the runs took each action of the specification, if the checker is `Refines`.
        fields: How often each field that its trace mapping expected was compared.
        entries: The first of each of the runs' coverage entries, by name, with the total count.
        features: How often each feature of the claim worked. It is absent if no run showed this.
    """

    runs: int = 0
    vacuous: RunCount = field(default_factory=RunCount)
    undecided: RunCount = field(default_factory=RunCount)
    killed: RunCount = field(default_factory=RunCount)
    rechecked: int = 0
    at_risk: int = 0
    operations: int = 0
    known: int = 0
    failures: dict[str, int] = field(default_factory=dict)
    refuted: Counter[str] = field(default_factory=Counter)
    reasons: Counter[str] = field(default_factory=Counter)
    series: list[tuple[str, int]] = field(default_factory=list)
    took_ns: Counter[int] = field(default_factory=Counter)
    policies: Counter[str] = field(default_factory=Counter)
    steps: Counter[str] = field(default_factory=Counter)
    fields: Counter[str] = field(default_factory=Counter)
    entries: dict[str, CoverageEntry] = field(default_factory=dict)
    features: Counter[str] = field(default_factory=Counter)

    def add(self, seed: int, summary: VerdictSummary, result: RunResult, *, needs_requests: bool = True) -> None:
        """Count one run. A refutation counts even if the run completed too few operations."""
        outcome, reason = summary.word, summary.reason
        lacking = result.lacking if needs_requests else ""
        if outcome == "upheld" and (lacking or not summary.at_risk):
            outcome, reason = "vacuous", lacking or "the claim was never at risk"
        elif outcome == "undecided" and (summary.is_vacuous or not summary.at_risk):
            outcome = "vacuous"
        if len(self.series) < SERIES_MAX:
            self.series.append(("undecided" if outcome == KILLED else outcome, result.operations))
        self.rechecked += summary.is_rechecked
        self.steps.update(summary.steps)
        self.fields.update(summary.fields)
        self.features.update(summary.features)
        for each in summary.entries:
            first = self.entries.get(each.name)
            self.entries[each.name] = msgspec.structs.replace(first, count=first.count + each.count) if first else each
        if count := {"vacuous": self.vacuous, "undecided": self.undecided, KILLED: self.killed}.get(outcome):
            count.add(seed, reason)
            self.reasons[reason] += 1
        else:
            self.runs += 1
            self.at_risk += summary.at_risk
            self.operations += result.operations
            self.took_ns.update([] if summary.took_ns is None else [summary.took_ns])
            self.policies.update(summary.policies)
        if summary.word == "refuted":
            self.refuted[summary.kind] += 1


def _merge_rare(messages: Counter[str]) -> None:
    """Count all but the most frequent messages under one name."""
    for message, _ in messages.most_common()[DISTINCT_MAX:]:
        if message != KNOWN_FAILURE:
            messages.update({"others": messages.pop(message)})


def _round_times(times_ns: Counter[int]) -> None:
    """Round many distinct times down to three digits, except for the longest."""
    for time_ns in sorted(times_ns)[:-1] if len(times_ns) > DISTINCT_MAX else ():
        unit = 10 ** max(len(str(time_ns)) - 3, 0)
        times_ns.update({time_ns - time_ns % unit: times_ns.pop(time_ns)})


@dataclass
class UncountedRun:
    """A run, the claims for which it has not been counted yet, and the distinct failure that it belongs to."""

    seed: int
    number: int
    result: RunResult
    lost: str
    claims: list[str]
    failure: DistinctFailure | None = None

    @property
    def is_known(self) -> bool:
        return self.failure is not None and self.failure.is_known


class Campaign:
    """The state of a campaign for one run group, which consumes results in seed order.

    A claim is closed at its first failure, unless the campaign keeps going or groups its failures. It is over when each
    claim has failed, has enough runs or cannot get enough, every fault kind has fired, and every action and feature has
    worked. Later results are ignored, so that the outcome does not depend on the executor.

    Attributes:
        group: The run group.
        seeds: All seeds that the campaign may use.
        needed: The number of conclusive runs required per claim, if there are enough seeds.
        tallies: The statistics of each claim.
        failing: The first failing run, by claim and anomaly kind.
        distinct: The list to which it adds its failures, or None.
        notes: The kinds of note that the nodes have recorded, also in other campaigns.
        inapplicable: The kinds of note that were never recorded, for each claim that needs them.
        saved_names: The names of the saved runs among the extra plans, by number.
        untried: The numbers of the extra plans that have no result yet.
        fired: How often each fault kind fired.
        sizes: The cluster sizes of the runs.
        successes: The number of operations that completed ok, for each action that was invoked.
        refusable: The actions that were refused, and that a correct system may always refuse.
        findings: How often each exception was raised in a handler.
        errors: The first exception from each site, and the runs that raised one there.
        unproven: The number of runs that count for no claim, by reason. Includes lost runs and known failures.
        search: The coverage-guided search, which tracks the specification states that the runs visited.
        lines: The executed lines of the user's files, by the digest of the file.
        measured: The number of runs whose lines were recorded.
        extended_for: What the campaign still lacked when it went on beyond `needed` seeds, longest awaited first.
        taken: The number of results consumed.
        first_digest: The digest of the first seed's run, or "" if it was killed.
        is_over: Whether further results are ignored.
        turn_size: The number of seeds for which a timed campaign has time in its next round.
    """

    def __init__(
        self,
        group: RunGroup,
        claims: Sequence[str],
        seeds: Sequence[int],
        *,
        needed: int,
        until: Literal["decided", "enough", "failed", "end"],
        first: int = ROUND_MIN,
        fault_wait_min: int = 0,
        killed_max: int | None = None,
        distinct: DistinctFailures | None = None,
        notes: set[str] | None = None,
        is_timed: bool = False,
    ) -> None:
        """Create a campaign with no results.

        Args:
            group: The run group.
            claims: The claims of the group to check.
            seeds: The seeds, in order.
            needed: The number of conclusive runs required per claim.
            until: When to stop checking a claim: once it has failed or has enough runs ("decided"), once it has enough
                runs ("enough"), once it has failed ("failed"), or after the last seed ("end").
            first: The number of seeds in the first round. Use 1 if many groups are waiting.
            fault_wait_min: The number of seeds for which to wait for a fault kind, however few runs are needed.
            killed_max: The number of killed runs that ends the campaign, or None for no limit.
            distinct: The list of failures that the campaigns of a command share.
            notes: The set of kinds that the campaigns of a system share.
            is_timed: Whether to go on after `seeds` and after enough runs, for as long as the runner asks for rounds.
        """
        self.group, self.seeds, self.needed = replace(group, orders_violations=distinct is not None), seeds, needed
        self.distinct, self.notes = distinct, set() if notes is None else notes
        self.inapplicable: dict[str, tuple[str, ...]] = {}
        self._killed, self._was_wait_killed = 0, False
        self._notes_of_known: set[str] | None = None  # at the end of a wait in which every seed had a known failure
        self.untried: list[int] = []
        self.taken, self.first_digest, self.is_over = 0, "", not claims
        self.tallies = {claim: ClaimTally() for claim in claims}
        self.failing: dict[tuple[str, str], FailingRun] = {}
        self.fired: Counter[str] = Counter()
        self.sizes: set[int] = set()
        self.successes: Counter[str] = Counter()
        self.refusable: set[str] = set()
        self.findings: Counter[str] = Counter()
        self.errors: dict[str, tuple[NodeError, RunCount]] = {}
        self.unproven: Counter[str] = Counter()
        self.search = GuidedSearch()
        self.lines: dict[str, set[int]] = {}
        self.measured = 0
        self.extended_for: list[str] = []
        self._until, self._killed_max = until, killed_max
        self.is_timed, self.turn_size, self._usual_seeds = is_timed, 1, len(seeds)
        if is_timed:
            self.seeds = range(seeds[0], seeds[0] + ENDLESS_SEEDS)
        self._runs_all_seeds = is_timed or until in {"failed", "end"}
        self._fault_wait = FAULT_WAIT_FACTOR * needed * (2 if group.variant == "reference" else 1)
        self._fault_wait_min = fault_wait_min
        self._kinds = () if until == "failed" else without_passive(group.kinds)
        self._sometimes = {each.claim for each in group.properties if each.is_sometimes}
        self._properties = {each.claim: each for each in group.properties}
        self._unnoted = [claim for claim in claims if self._properties[claim].notes]  # whose notes are awaited
        self._uncounted: list[UncountedRun] = []
        self.saved_names: dict[int, str] = {}
        self._submitted, self._first = 0, min(first, UNGUIDED_RUNS) if group.is_guided else first

    @property
    def open_claims(self) -> tuple[str, ...]:
        """The claims still being checked. A refuted claim may be the first violation of another distinct failure."""
        kept = self.refuted if self.distinct else {}
        undecided = self._undecided_claims()
        return tuple(
            each for each in self.tallies if each in undecided or (each in kept and each not in self.inapplicable)
        )

    def _undecided_claims(self) -> list[str]:
        """Return the claims that need runs: those without a failure, and the refuted ones if the campaign keeps going."""
        kept = {"end": self.tallies, "enough": self.refuted}.get(self._until, {})
        claims = (claim for claim, tally in self.tallies.items() if claim in kept or not tally.failures)
        return [claim for claim in claims if claim not in self.inapplicable]

    def _deciding_claims(self) -> list[str]:
        """Return the claims whose runs decide when the campaign is over."""
        return [claim for claim in self._undecided_claims() if claim not in self.group.auxiliary]

    @property
    def may_have_missed_notes(self) -> bool:
        """Whether a killed run or known failures may have hidden notes from the first runs."""
        if self._was_wait_killed or self._notes_of_known is None:
            return self._was_wait_killed
        return self.notes != self._notes_of_known or self.unproven[KNOWN_FAILURE] == self.taken

    @property
    def serves_nothing(self) -> bool:
        """Whether clients have sent requests in several runs, and none has succeeded."""
        return self.taken >= SUCCESS_WAIT and bool(self.successes) and not self.successes.total()

    @property
    def unfired_kinds(self) -> tuple[str, ...]:
        """The fault kinds that are required to fire and have not fired yet."""
        return tuple(kind for kind in self._kinds if not self.fired[kind])

    @property
    def completed(self) -> int:
        """The number of runs that completed the workload's minimum while faults were active."""
        return self.taken - self.unproven.total()

    @property
    def planned(self) -> int:
        """The expected number of runs, assuming that none is refuted or vacuous."""
        if self.is_over:
            return self.taken
        return len(self.seeds) if self._runs_all_seeds and not self.is_timed else max(self.needed, self._submitted)

    @property
    def lacks_evidence(self) -> bool:
        """Whether a timed campaign still lacks something for a pass, and an untimed one would have seeds left for it."""
        if self.taken >= self._usual_seeds:
            return bool(self._unnoted)
        claims = (each for each in self._deciding_claims() if not self.tallies[each].failures)
        lacks_runs = any(each in self._sometimes or self.tallies[each].runs < self.needed for each in claims)
        return lacks_runs or bool(self._awaited())

    @property
    def failed(self) -> dict[str, ClaimTally]:
        """The claims for which a run was refuted, including `sometimes` claims, which such a run demonstrates."""
        return {claim: tally for claim, tally in self.tallies.items() if tally.failures}

    @property
    def refuted(self) -> dict[str, ClaimTally]:
        """The claims for which a run was refuted, excluding `sometimes` claims."""
        return {claim: tally for claim, tally in self.failed.items() if claim not in self._sometimes}

    def next_seeds(self, share: int = ROUND_MIN) -> Sequence[int]:
        """Return the seeds of the next round, at least `share` of them after the first round."""
        least = ROUND_MIN if self._runs_all_seeds else share
        size = min(ROUND_MAX, max(least, self._seeds_wanted())) if self._submitted else self._first
        if self.is_timed and not self.group.is_guided:  # guided plans depend on where the rounds begin
            size = (
                min(self.turn_size, max(self.needed - self.taken, ROUND_MIN)) if self.lacks_evidence else self.turn_size
            )
        if self._unnoted and self._submitted:
            size = min(size, self._note_wait() - self._submitted)
        return self.seeds[self._submitted : self._submitted + size]

    def next_round(self, share: int = ROUND_MIN) -> Job:
        """Return a job that checks the open claims on `next_seeds`."""
        seeds = self.next_seeds(share)
        self._submitted += len(seeds)
        if self.group.is_guided and self.group.kinds:
            self.group = replace(self.group, varied=self.search.choose_variations(seeds))
        return Job(self.group.name, partial(self.group.result, self.open_claims), seeds)

    def add_extra_plan(self, plan: Plan, saved_name: str = "") -> int:
        """Add a plan whose run never counts toward a pass, and return the negative number that stands for its seed."""
        seed = -1 - len(self.group.extra_plans)
        self.group = replace(self.group, extra_plans={**self.group.extra_plans, seed: plan})
        self.untried.append(seed)
        if saved_name:
            self.saved_names[seed] = saved_name
        return seed

    def take(self, seed_result: SeedResult) -> Iterator[tuple[str, str]]:
        """Consume the result of the next seed, or of an extra plan.

        Yields:
            The claim and anomaly kind of each claim's first failure, or of the first failure of each kind if the
                campaign keeps going.

        Raises:
            UsageError: A handler of the user's raised a programming error.
        """
        seed, lost = seed_result.seed, seed_result.lost
        if seed < 0:
            lost = lost and f"{self.name_run(seed)} {lost.removeprefix(f'seed {seed} ')}"
            yield from self._count(seed, seed_result.result or RunResult(), lost)
            self.untried.remove(seed)
            if self._has_too_many_killed():
                self.is_over, self.untried = True, []
        elif not self.is_over:
            assert seed == self.seeds[self.taken], "results must be taken in seed order"
            self.taken += 1
            self._submitted = max(self._submitted, self.taken)
            yield from self._count(seed, seed_result.result or RunResult(lacking=lost), lost)
            for plan, result in seed_result.result.rounds if seed_result.result else ():
                yield from self._take_rounds(plan, result)
            if self._unnoted and self.taken == len(self.seeds):
                self.seeds = range(self.seeds[0], self.seeds[-1] + 2)
                self.extended_for = list(dict.fromkeys((*self.extended_for, AWAITED_NOTES)))
            self.is_over = self.taken == len(self.seeds) or self._is_complete()
            if self.taken >= self.needed and not (self.is_over or self._runs_all_seeds):
                self.extended_for = list(dict.fromkeys((*self._lacking_runs(), *self._awaited(), *self.extended_for)))

    def _take_rounds(self, plan: str, result: RunResult) -> Iterator[tuple[str, str]]:
        """Count a run of rounds. Keep its plan only if a report may refer to it, since each job carries the kept ones."""
        group, seed = self.group, self.add_extra_plan(parse_plan(plan.encode()))
        yield from self.take(SeedResult(group.name, seed, result))
        distinct = (each.first for each in self.distinct.by_id.values()) if self.distinct else ()
        is_first_failure = any(each.group is self.group for each in (*self.failing.values(), *distinct))
        is_first_undecided = any(tally.undecided.seed == seed for tally in self.tallies.values())
        if not (is_first_failure or is_first_undecided or self._uncounted):
            self.group = group

    def compact(self) -> None:
        """Merge the statistics that would otherwise grow with the number of runs."""
        _merge_rare(self.findings)
        _merge_rare(self.unproven)
        for tally in self.tallies.values():
            _merge_rare(tally.reasons)
            _round_times(tally.took_ns)

    def name_run(self, seed: int) -> str:
        if seed >= 0:
            return f"seed {seed}"
        if seed in self.saved_names:
            return f"the saved run {self.saved_names[seed]}"
        plan = self.group.extra_plans[seed]
        return f"the rounds of seed {plan.seed}" if plan.style == ROUNDS else "a calibration run"

    def _seeds_wanted(self) -> int:
        """Return the number of seeds so far, or fewer if that should give every open claim enough runs.

        Workers finish the seeds that they hold when the campaign ends, so a last round that is too large wastes runs.
        """
        runs = min((self.tallies[claim].runs for claim in self._deciding_claims()), default=0)
        if self._runs_all_seeds or not runs or not self._sometimes.isdisjoint(self.open_claims):
            return self._submitted
        return min(self._submitted, ceil((self.needed - runs) * self.taken / runs))

    def _count(self, seed: int, result: RunResult, lost: str) -> Iterator[tuple[str, str]]:
        if result.fatal_error:
            raise HandlerFailed(result.fatal_error, self.group, seed)
        self.notes.update(result.notes)
        self._killed += bool(lost)
        self._was_wait_killed |= bool(lost and self._unnoted)
        self._unnoted = [each for each in self._unnoted if missing_kinds(self._properties[each].notes, self.notes)]
        run = UncountedRun(seed, self.taken, result, lost, list(self.open_claims))
        self._uncounted.append(run)
        for each in self._uncounted:
            yield from self._count_claims(each)
        if self.taken >= self._note_wait() or self._has_too_many_killed():
            self.inapplicable |= {
                each: missing_kinds(self._properties[each].notes, self.notes) for each in self._unnoted
            }
            if self._unnoted and all(each.is_known for each in self._uncounted if each.seed >= 0):
                self._notes_of_known = set(self.notes)
            self._unnoted.clear()
        if not self._unnoted:
            self._uncounted.clear()
        if seed == self.seeds[0]:
            self.first_digest = result.digest
        if run.is_known:
            self.unproven.update([KNOWN_FAILURE] if seed >= 0 else [])
            return
        self.findings.update(result.findings)
        for error in result.errors:
            _, count = self.errors.setdefault(error.site, (error, RunCount()))
            count.add(seed if seed >= 0 else self.group.plan(seed).original_seed)
        if seed >= 0:
            self._add_statistics(result)

    def _note_wait(self) -> int:
        return NOTE_WAIT if self.notes else FIRST_NOTE_WAIT

    def _add_statistics(self, result: RunResult) -> None:
        self.fired.update(result.fired)
        self.sizes.update([result.nodes] if result.nodes else [])
        self.successes.update(result.successes)
        self.refusable.update(result.refusable)
        self.measured += result.lines is not None
        for digest, lines in (result.lines or {}).items():
            self.lines.setdefault(digest, set()).update(lines)
        if result.course:
            self.search.add(result.course)
        self.unproven.update([result.lacking] if result.lacking else [])

    def _count_claims(self, run: UncountedRun) -> Iterator[tuple[str, str]]:
        """Count a run for the claims that are known to apply by now, and yield the failures of new kinds."""
        deferred = () if run.seed in self.saved_names else self._unnoted  # `try_saved_plan` has checked the notes
        claims = [each for each in self.open_claims if each in run.claims and each not in deferred]
        run.claims = [each for each in run.claims if each not in claims]
        self._assign_failure(run, claims)
        refuted = {each.claim: VerdictSummary("refuted", each.kind) for each in run.result.violations}
        summaries = refuted | run.result.judged
        for claim in claims:
            tally = self.tallies[claim]
            summary = VerdictSummary(KILLED, reason=run.lost) if run.lost else summaries.get(claim)
            if summary is None:
                continue
            if run.is_known:
                tally.known += claim in refuted
                tally.reasons.update([KNOWN_FAILURE] if run.seed >= 0 else [])
                continue
            if run.seed >= 0 or summary.may_have_failed:
                tally.add(run.seed, summary, run.result, needs_requests=self._properties[claim].needs_requests)
            if summary.word == "refuted" and (claim, summary.kind) not in self.failing:
                tally.failures[summary.kind] = run.seed
                self.failing[claim, summary.kind] = FailingRun(self.group, run.seed, claim, summary.kind, run.number)
                yield claim, summary.kind

    def _assign_failure(self, run: UncountedRun, claims: Sequence[str]) -> None:
        """Add the run's violations of these claims to its distinct failure. A known id shows that its claim applies."""
        if self.distinct is None:
            return
        violations = [each for each in run.result.violations if each.claim in claims]
        if run.failure is None:
            known = (
                each for each in run.result.violations[:1] if self.distinct.is_known(each) and each.claim in run.claims
            )
            if first := next(known, None) or next(iter(violations), None):
                run.failure = self.distinct.add(self._describe_failing(run, first), first)
        if run.failure:
            run.failure.add_consequences(violations)

    def _describe_failing(self, run: UncountedRun, first: Violation) -> FailingRun:
        others = (each for each in self.open_claims if each not in self._unnoted and each not in self._sometimes)
        failing = FailingRun(
            self.group, run.seed, first.claim, first.kind, run.number, (first.claim, *others), first.failure
        )
        if run.seed in self.saved_names:
            expect = self.group.plan(run.seed).expect
            if expect.found and expect.anomaly == {first.claim: first.kind}:
                failing.is_minimal = expect.found.is_shrunk
                if failing.is_minimal or expect.digest == run.result.digest:
                    failing.name = self.saved_names[run.seed]
        return failing

    def _has_too_many_killed(self) -> bool:
        return self._killed_max is not None and self._killed >= self._killed_max

    def _is_complete(self) -> bool:
        if self._has_too_many_killed():
            return True
        return not self._awaited() and all(map(self._has_enough, self._deciding_claims()))

    def _lacking_runs(self) -> list[str]:
        """Return the kinds of run that the open claims still need."""
        claims = (claim for claim in self._deciding_claims() if not self._has_enough(claim))
        return sorted({"a witness" if claim in self._sometimes else "conclusive runs" for claim in claims})

    def _awaited(self) -> list[str]:
        """Return the notes, faults, actions and features that have not occurred yet, unless it is too late for them."""
        claims = [claim for claim in self._deciding_claims() if claim not in self._sometimes]
        notes = [AWAITED_NOTES] if self._unnoted else []
        wait = self._fault_wait // 2 if len(self.unfired_kinds) > UNFIRED_MAX else self._fault_wait
        if not claims or self.taken >= max(wait, self._fault_wait_min):
            return notes
        claims = [claim for claim in claims if self._properties[claim].needs_requests and not self.serves_nothing]
        unserved = (name for name, count in sorted(self.successes.items()) if not count and name not in self.refusable)
        actions = unserved if claims else ()
        features = (
            feature.name
            for each in self.group.properties
            for feature in each.features
            if each.claim in claims and not self.tallies[each.claim].features[feature.name]
        )
        return [
            *(f"the fault {kind}" for kind in self.unfired_kinds),
            *(f"the action {name}" for name in actions),
            *(f"the feature {name}" for name in dict.fromkeys(features)),
            *notes,
        ]

    def _has_enough(self, claim: str) -> bool:
        """Return whether a claim has enough runs or cannot get enough.

        It cannot if, after `needed` seeds, its rate of conclusive runs projects to less than half of `needed`.
        """
        if self._runs_all_seeds or claim in self._sometimes:
            return False
        runs = self.tallies[claim].runs
        is_hopeless = self.taken >= self.needed and 2 * runs * len(self.seeds) < self.needed * self.taken
        return runs >= self.needed or is_hopeless
