"""A campaign: the runs of one group of claims, counted in the order of their seeds.

So the lowest failing seed of a claim, and everything else that is counted, does not depend on how many workers there were,
nor on which of them was first.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final, Literal

from .engines import Done, Job
from .guide import UNGUIDED, Guide
from .minimising import Minimal
from .run_group import Judged, RunGroup, RunResult
from .variation import Variation

ROUND_MIN: Final = 8
ROUND_MAX: Final = 64
"""How many seeds of a group a round has: at first, and at most. Each has as many as all before it."""

FIRES_WITHIN: Final = 2
"""A kind of fault that has not fired in so many seeds for each run that is needed never will: the system has no use for it."""

SERIES_MAX: Final = 40
"""Of how many runs a tally tells one by one."""


@dataclass
class ClaimTally:
    """What came of the runs of one claim.

    Attributes:
        runs: judged upheld, with the claim at risk and enough operations under faults; refuted ones, too.
        undecided, vacuous: runs that prove nothing.
        at_risk, operations: sums over `runs`.
        failures: by kind of anomaly, the lowest seed.
        refuted: by kind of anomaly, how many runs.
        reasons: why runs were undecided or vacuous, with how often.
        series: the first runs in their order: `upheld`, `refuted`, `undecided` or `vacuous`, and how many operations each had.
        took_ns: of each of `runs` in which it was measured: how long what is promised took at most, after the heal.
    """

    runs: int = 0
    undecided: int = 0
    vacuous: int = 0
    at_risk: int = 0
    operations: int = 0
    failures: dict[str, int] = field(default_factory=dict)
    refuted: Counter[str] = field(default_factory=Counter)
    reasons: Counter[str] = field(default_factory=Counter)
    series: list[tuple[str, int]] = field(default_factory=list)
    took_ns: list[int] = field(default_factory=list)

    def add(self, seed: int, judged: Judged, result: RunResult) -> None:
        """Count one run; a refutation counts whatever the run lacks."""
        is_vacuous = judged.word == "upheld" and bool(result.lacking or not judged.at_risk)
        if len(self.series) < SERIES_MAX:
            self.series.append(("vacuous" if is_vacuous else judged.word, result.operations))
        if judged.word == "undecided":
            self.undecided += 1
            self.reasons[judged.reason] += 1
        elif is_vacuous:
            self.vacuous += 1
            self.reasons[result.lacking or "the claim was never at risk"] += 1
        else:
            self.runs += 1
            self.at_risk += judged.at_risk
            self.operations += result.operations
            self.took_ns += [] if judged.took_ns is None else [judged.took_ns]
        if judged.word == "refuted":
            self.failures.setdefault(judged.kind, seed)
            self.refuted[judged.kind] += 1


class Campaign:
    """Takes the results of one group in the order of its seeds.

    A claim is closed at its first failure, unless the campaign goes on to its end. It is over when its claims are closed or
    have the runs they need (or will never have them), and every kind of fault has fired; whatever arrives later is left
    aside, so that results do not depend on the engine.

    Attributes:
        group: whose runs they are.
        seeds: all that it may need.
        needed: how many judged runs a claim needs, where there are seeds enough.
        tallies: by claim.
        minimal: by claim and kind of anomaly, the failures that were made minimal.
        fired: by kind of fault.
        findings: exceptions in handlers, with how often.
        unproven: why runs prove nothing whatever the claim, with how many of them: lost ones, too.
        guide: knows which states of the specification the runs came through.
        taken: how many results were taken.
        first_digest: of the first seed's run.
        is_over: nothing more will be taken.
    """

    def __init__(
        self,
        group: RunGroup,
        claims: Sequence[str],
        seeds: Sequence[int],
        *,
        needed: int,
        until: Literal["decided", "failed", "end"],
        first: int = ROUND_MIN,
    ) -> None:
        """Begin with nothing.

        Args:
            group: what is run.
            claims: those of the group that are judged.
            seeds: in their order.
            needed: how many judged runs a claim needs.
            until: when a claim is closed: when it has the runs that it needs, or has failed; only when it has failed; or
                never before the last seed.
            first: how many seeds the first round has: one, where many groups wait for their turn.
        """
        self.group, self.seeds, self.needed = group, seeds, needed
        self.taken, self.first_digest, self.is_over = 0, "", not claims
        self.tallies = {claim: ClaimTally() for claim in claims}
        self.minimal: dict[tuple[str, str], Minimal] = {}
        self.fired: Counter[str] = Counter()
        self.findings: Counter[str] = Counter()
        self.unproven: Counter[str] = Counter()
        self.guide = Guide()
        self._until = until
        self._kinds = () if until == "failed" else group.kinds
        self._shown = {each.claim for each in group.properties if each.is_sometimes}
        self._early: dict[int, Done] = {}
        self._sent, self._first = 0, min(first, UNGUIDED) if group.is_guided else first

    @property
    def open_claims(self) -> tuple[str, ...]:
        """The claims that are judged on: those that have no failure yet, or all."""
        return tuple(claim for claim, tally in self.tallies.items() if self._until == "end" or not tally.failures)

    @property
    def quiet_kinds(self) -> tuple[str, ...]:
        """The kinds of fault that have to fire, and have not."""
        return tuple(kind for kind in self._kinds if not self.fired[kind])

    @property
    def completed(self) -> int:
        """How many runs completed the minimum of their workload while faults acted."""
        return self.taken - self.unproven.total()

    @property
    def planned(self) -> int:
        """How many runs it takes when nothing is refuted and no run is vacuous."""
        if self.is_over:
            return self.taken
        return max(self.needed, self._sent) if self._until == "decided" else len(self.seeds)

    @property
    def failed(self) -> dict[str, ClaimTally]:
        """The claims that a run has refuted, or shown, where that is what they are about."""
        return {claim: tally for claim, tally in self.tallies.items() if tally.failures}

    @property
    def refuted(self) -> dict[str, ClaimTally]:
        """The claims that a run has refuted."""
        return {claim: tally for claim, tally in self.failed.items() if claim not in self._shown}

    def next_round(self) -> Job:
        """The next seeds, for the claims that are still open."""
        size = min(ROUND_MAX, max(ROUND_MIN, self._sent)) if self._sent else self._first
        seeds = self.seeds[self._sent : self._sent + size]
        self._sent += len(seeds)
        if self.group.is_guided and self.group.kinds:
            self.group = replace(self.group, varied=self._failed_variations() | self.guide.varied(seeds))
        return Job(self.group.name, partial(self.group.result, self.open_claims), seeds)

    def take(self, done: Done) -> Iterator[tuple[str, str]]:
        """Take a result, and those that waited for it.

        Yields:
            Claim and kind of the first failure of each claim; if it goes on to its end, of each kind.
        """
        self._early[done.seed] = done
        while not self.is_over and (due := self._early.pop(self.seeds[self.taken], None)) is not None:
            self.taken += 1
            yield from self._count(due.seed, due.result or RunResult(lacking=due.lost), due.lost)
            self.is_over = self.taken == len(self.seeds) or self._is_content()

    def _failed_variations(self) -> dict[int, Variation]:
        """Those that may have to be run again."""
        failed = {seed for tally in self.tallies.values() for seed in tally.failures.values()}
        return {seed: variation for seed, variation in self.group.varied.items() if seed in failed}

    def _count(self, seed: int, result: RunResult, lost: str) -> Iterator[tuple[str, str]]:
        self.first_digest = self.first_digest or result.digest
        self.fired.update(result.fired)
        if result.course:
            self.guide.take(result.course)
        self.findings.update(result.findings)
        self.unproven.update([result.lacking] if result.lacking else [])
        for claim in self.open_claims:
            judged = Judged("undecided", reason=lost) if lost else result.judged.get(claim)
            if judged is None:
                continue
            is_news = judged.word == "refuted" and judged.kind not in self.tallies[claim].failures
            self.tallies[claim].add(seed, judged, result)
            if is_news:
                yield claim, judged.kind

    def _is_content(self) -> bool:
        is_quiet = bool(self.open_claims and self.quiet_kinds) and self.taken < FIRES_WITHIN * self.needed
        return not is_quiet and all(map(self._has_enough, self.open_claims))

    def _has_enough(self, claim: str) -> bool:
        """Whether a claim has the runs that it needs, or will never have them.

        That is so if it had as many seeds as it needs runs, and at this pace gets not even half of them in the end.
        """
        if self._until != "decided" or claim in self._shown:
            return False
        runs = self.tallies[claim].runs
        is_hopeless = self.taken >= self.needed and 2 * runs * len(self.seeds) < self.needed * self.taken
        return runs >= self.needed or is_hopeless
