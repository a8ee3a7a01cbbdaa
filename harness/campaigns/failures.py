"""Shrinking and saving the failures of a run group. A smaller plan must fail in the same way."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import msgspec

from ...checkers.verdict import Refuted, describe
from ...histories.errors import NondeterministicRun, UpheldError
from ...histories.evidence import Evidence
from ...histories.history import History
from ..plan import Expectation, Plan
from ..shrinking.failure import (
    NO_PRECONDITIONS,
    Failure,
    Preconditions,
    allowed_sizes,
    anomaly_time_ns,
    reads_all,
    recovery_ns,
)
from ..shrinking.services import SERVICE_REPLAYS_MAX, SERVICE_STRATEGIES
from ..shrinking.shrink import ShrinkResult, shrink
from ..simulator.run import Run
from .checking import apply_checker
from .run_group import Property, RunGroup
from .store import Store


class ShrunkFailure(msgspec.Struct, frozen=True, kw_only=True):
    """A failure, shrunk as far as the time limit allowed.

    Attributes:
        kind, story: The kind and explanation of the anomaly.
        seed: The seed of the original plan.
        operations, faults: The size of the shrunk plan.
        replays: The number of runs used for shrinking; 0 if the failure was not shrunk.
        digest: The digest of the failing run.
        folder: The directory of the saved run, or None if it was not saved.
    """

    kind: str
    story: tuple[str, ...]
    seed: int
    operations: int
    faults: int
    replays: int
    digest: str
    folder: Path | None = None


def reproduce_failure(group: RunGroup, claim: str, kind: str, store: Store | None, seed: int) -> ShrunkFailure:
    """Reproduce the failure of a seed and save it without shrinking.

    Raises:
        NondeterministicRun: The plan does not fail again.
    """
    reproduction, plan = _reproduction(group, claim, kind), group.plan(seed)
    failure = reproduction.reproduce_original(plan)
    return _save(reproduction, ShrinkResult(failure.plan, failure.run, 0), plan.seed, store)


def shrink_failure(
    group: RunGroup, claim: str, kind: str, store: Store | None, seed: int, *, until: float | None = None
) -> ShrunkFailure:
    """Shrink the failure of a seed and save it under the original seed, even if shrinking changed the plan's seed.

    Shrinking stops at the Unix time `until`, if given.

    Raises:
        NondeterministicRun: The plan does not fail again.
    """
    reproduction, plan = _reproduction(group, claim, kind), group.plan(seed)
    return _save(reproduction, reproduction.minimize(plan, until=until), plan.seed, store)


def save_handler_error(group: RunGroup, store: Store, seed: int) -> Path:
    """Save the run of a seed in which a handler raised a programming error, without verdicts, and return its folder."""
    plan = group.plan(seed)
    name = f"{plan.variant}-error-{plan.seed}"
    plan = store.with_source(msgspec.structs.replace(plan, claims=plan.claims or group.claims), name, group.origin)
    return store.save(name, group.run(plan, trace="full"), [])


def save_undecided(group: RunGroup, claim: str, store: Store, seed: int) -> Path:
    """Save the run of a seed for which the claim is undecided, and return its folder."""
    plan = group.plan(seed)
    name = f"{plan.variant}-{claim}-undecided-{plan.seed}"
    plan = store.with_source(msgspec.structs.replace(plan, claims=(claim,)), name, group.origin)
    run, prop = group.run(plan, trace="full"), next(each for each in group.properties if each.claim == claim)
    return store.save(name, run, [{"claim": claim, **describe(group.check(prop, run))}])


def _reproduction(group: RunGroup, claim: str, kind: str) -> Reproduction:
    prop = next(each for each in group.properties if each.claim == claim)
    return Reproduction(group=group, prop=prop, kind=kind)


def _save(reproduction: Reproduction, shrunk: ShrinkResult, seed: int, store: Store | None) -> ShrunkFailure:
    """Rerun the shrunk plan with a full trace, save it if there is a store, and return a summary."""
    group, claim = reproduction.group, reproduction.prop.claim
    label = "+".join((shrunk.plan.variant, *shrunk.plan.mutants))
    name = f"{label}-{claim}-{seed}"
    minimal = msgspec.structs.replace(shrunk.plan, claims=(claim,), expect=reproduction.expected(shrunk.run))
    if store is not None:
        minimal = store.with_source(minimal, name, group.origin)
    run = replace(group, store=None).run(minimal, trace="full")
    verdict = group.check(reproduction.prop, run)
    if not isinstance(verdict, Refuted):
        raise NondeterministicRun(minimal.system, f"seed {seed} refuted {claim} once, but not when rerun")
    operations, faults = minimal.size
    return ShrunkFailure(
        kind=reproduction.kind,
        story=verdict.anomaly.explanation,
        seed=seed,
        operations=operations,
        faults=faults,
        replays=shrunk.replays,
        digest=run.digest,
        folder=store.save(name, run, [{"claim": claim, **describe(verdict)}]) if store else None,
    )


@dataclass(frozen=True, kw_only=True)
class Reproduction:
    """The predicate for shrinking: runs a plan and returns the failure if it has the same claim and anomaly kind.

    Attributes:
        group: The run group.
        prop: The property that must be refuted.
        kind: The anomaly kind.
        preconditions: The conditions that a smaller plan must preserve.
    """

    group: RunGroup
    prop: Property
    kind: str
    preconditions: Preconditions = NO_PRECONDITIONS

    def __call__(self, plan: Plan) -> Failure | None:
        """Run a plan and return its failure, or None if it does not fail in the same way."""
        run = self.group.run(plan)
        verdict = self.group.check_without_baseline(self.prop, run)
        if not isinstance(verdict, Refuted) or verdict.anomaly.kind != self.kind:
            return None
        if isinstance(self.group.check_baseline(self.prop, plan), Refuted):
            return None
        retrace = partial(self.group.run, plan, trace="full")
        return Failure(run, anomaly_time_ns(verdict, run), retrace=retrace, preconditions=self.preconditions)

    def expected(self, run: Run) -> Expectation:
        """Return the expectation to store in a shrunk plan."""
        return Expectation(digest=run.digest, anomaly={self.prop.claim: self.kind})

    def is_expected(self, failure: Failure) -> bool:
        """Return whether the failure has the digest and anomaly that its plan expects."""
        stored = failure.plan.expect
        return Expectation(digest=stored.digest, anomaly=stored.anomaly) == self.expected(failure.run)

    def reproduce_original(self, plan: Plan) -> Failure:
        """Reproduce the original failure of a plan, extending the run if necessary.

        Raises:
            NondeterministicRun: The plan does not fail again.
        """
        failure = self(plan) or self(self.group.decide(self.prop, self.group.run(plan))[0].plan)
        if failure is None:
            message = f"seed {plan.seed} refuted {self.prop.claim} once, but not when rerun"
            raise NondeterministicRun(plan.system, message)
        return failure

    def minimize(self, plan: Plan, *, until: float | None = None) -> ShrinkResult:
        """Return the smallest plan found that fails in the same way. An already shrunk plan is returned unchanged.

        Raises:
            NondeterministicRun: The plan does not fail again.
        """
        failure = self.reproduce_original(plan)
        if failure.plan == plan and self.is_expected(failure):
            return ShrinkResult(plan, failure.run, 1)
        prepared = self.prepare_shrinking(failure, plan)
        if plan.python:
            return shrink(*prepared, until=until, strategies=SERVICE_STRATEGIES, replays_max=SERVICE_REPLAYS_MAX)
        return shrink(*prepared, until=until)

    def prepare_shrinking(self, failure: Failure, original: Plan) -> tuple[Failure, Reproduction]:
        """Return the failure and predicate for shrinking, restricted to plans that keep the claim's preconditions.

        Args:
            failure: The failure to start from.
            original: The generated plan. The failing plan may be an extended version of it.
        """
        plan, depends_on_heal = failure.plan, self._depends_on_heal(failure.run.evidence)
        preconditions = Preconditions(
            sizes=frozenset({plan.nodes}) if self.prop.nodes else allowed_sizes(self.group.system.sizes, plan),
            recovery_ns=recovery_ns(original) if depends_on_heal else (0, 0),
            reads_all=depends_on_heal and failure.at_ns >= plan.phases.final_ns and reads_all(plan),
        )
        return replace(failure, preconditions=preconditions), replace(self, preconditions=preconditions)

    def _depends_on_heal(self, evidence: Evidence) -> bool:
        """Return whether the claim is about the time after the heal.

        It is if the checker no longer refutes it once the events that mark the phases are removed.
        """
        history = evidence.history
        without_phases = History.of_events(
            (event for event in history if event.process != "phases"), header=history.header
        )
        try:
            verdict = apply_checker(self.prop.claim, self.prop.checker, Evidence(without_phases, evidence.trace))
        except UpheldError:  # a checker may assume that phase events exist
            return True
        return not isinstance(verdict, Refuted)
