"""How a failure of a run group is made minimal, and kept: which smaller plans fail in the same way, for the same reason."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import msgspec

from ...checkers.verdict import Refuted, describe
from ...histories.errors import NondeterministicRun
from ...histories.evidence import Evidence
from ...histories.history import History
from ..plan import Expectation, Plan
from ..shrinking.failure import NONE, Basis, Failure, reads_all, recovery_ns, shown_at, sizes_kept
from ..shrinking.shrink import Shrunk, shrink
from ..simulator.run import Run, run_plan
from .run_group import Property, RunGroup
from .store import Store


class Minimal(msgspec.Struct, frozen=True, kw_only=True):
    """A failure made minimal, as far as there was time.

    Attributes:
        kind, story: of its anomaly.
        seed: of the plan that it was found with.
        operations, faults: the size of its plan.
        replays: how many runs it took; 0 where it is as it was found.
        digest: of its run.
        folder: where it is kept, if it is.
    """

    kind: str
    story: tuple[str, ...]
    seed: int
    operations: int
    faults: int
    replays: int
    digest: str
    folder: Path | None = None


def as_found(group: RunGroup, claim: str, kind: str, store: Store | None, seed: int) -> Minimal:
    """The failure of this seed's plan, kept as it is.

    Raises:
        NondeterministicRun: the plan does not fail again.
    """
    reproduce, plan = _reproduction(group, claim, kind), group.plan(seed)
    failure = reproduce.first(plan)
    return _kept(reproduce, Shrunk(failure.plan, failure.run, 0), plan.seed, store)


def minimise(
    group: RunGroup, claim: str, kind: str, store: Store | None, seed: int, *, until: float | None = None
) -> Minimal:
    """The minimal failure that the plan of this seed leads to; it is kept under that seed, whichever its plan has now.

    At `until`, in seconds since 1970, it is as small as it was made by then.

    Raises:
        NondeterministicRun: the plan does not fail again.
    """
    reproduce, plan = _reproduction(group, claim, kind), group.plan(seed)
    return _kept(reproduce, reproduce.smallest(plan, until=until), plan.seed, store)


def _reproduction(group: RunGroup, claim: str, kind: str) -> Reproduction:
    asked = next(each for each in group.properties if each.claim == claim)
    return Reproduction(group=group, asked=asked, kind=kind)


def _kept(reproduce: Reproduction, shrunk: Shrunk, seed: int, store: Store | None) -> Minimal:
    """What is told of a failure, which is kept with a full trace."""
    group, claim = reproduce.group, reproduce.asked.claim
    built = "+".join((shrunk.plan.variant, *shrunk.plan.mutants))
    name = f"{built}-{claim}-{seed}"
    minimal = msgspec.structs.replace(shrunk.plan, claims=(claim,), expect=reproduce.expected(shrunk.run))
    if store is not None:
        minimal = store.told(minimal, name, group.origin)
    run = run_plan(minimal, group.system, trace="full")
    verdict = group.judge(reproduce.asked, run)
    assert isinstance(verdict, Refuted), f"{claim}: the minimal plan is not refuted again"
    operations, faults = minimal.size
    return Minimal(
        kind=reproduce.kind,
        story=verdict.anomaly.story,
        seed=seed,
        operations=operations,
        faults=faults,
        replays=shrunk.replays,
        digest=run.digest,
        folder=store.keep(name, run, [{"claim": claim, **describe(verdict)}]) if store else None,
    )


@dataclass(frozen=True, kw_only=True)
class Reproduction:
    """Runs a plan, and answers the failure when the claim is refuted by the same kind of anomaly.

    Attributes:
        group: whose runs they are.
        asked: what the claim says.
        kind: of its anomaly.
        basis: what a smaller plan has to keep.
    """

    group: RunGroup
    asked: Property
    kind: str
    basis: Basis = NONE

    def __call__(self, plan: Plan) -> Failure | None:
        """The failure of that plan; None where there is none."""
        run = self.group.run(plan)
        verdict = self.group.judge_alone(self.asked, run)
        if not isinstance(verdict, Refuted) or verdict.anomaly.kind != self.kind:
            return None
        if isinstance(self.group.unbroken(self.asked, plan), Refuted):
            return None
        retrace = partial(run_plan, plan, self.group.system, trace="full")
        return Failure(run, shown_at(verdict, run), retrace=retrace, basis=self.basis)

    def expected(self, run: Run) -> Expectation:
        """What a minimal plan says of its run."""
        return Expectation(digest=run.digest, anomaly={self.asked.claim: self.kind})

    def is_expected(self, failure: Failure) -> bool:
        """Whether this is the run that its plan expects, and its anomaly."""
        told = failure.plan.expect
        return Expectation(digest=told.digest, anomaly=told.anomaly) == self.expected(failure.run)

    def first(self, plan: Plan) -> Failure:
        """The failure that this plan was found to lead to; the run may have to be longer.

        Raises:
            NondeterministicRun: the plan does not fail again.
        """
        failure = self(plan) or self(self.group.decide(self.asked, self.group.run(plan))[0].plan)
        if failure is None:
            told = f"seed {plan.seed} refuted {self.asked.claim} once, and then no more"
            raise NondeterministicRun(plan.system, told)
        return failure

    def smallest(self, plan: Plan, *, until: float | None = None) -> Shrunk:
        """The smallest plan that fails as this one does; one that has been shrunk before is the smallest.

        Raises:
            NondeterministicRun: the plan does not fail again.
        """
        failure = self.first(plan)
        if failure.plan == plan and self.is_expected(failure):
            return Shrunk(plan, failure.run, 1)
        return shrink(*self.for_smaller(failure, plan), until=until)

    def for_smaller(self, failure: Failure, drawn: Plan) -> tuple[Failure, Reproduction]:
        """The failure, and how it is found again in smaller plans: they keep what the claim rests on there.

        Args:
            failure: where they begin.
            drawn: the plan that it was found with; the failing one may give the system more time.
        """
        plan, is_about_end = failure.plan, self._is_about_end(failure.run.evidence)
        basis = Basis(
            sizes=frozenset({plan.nodes}) if self.asked.nodes else sizes_kept(self.group.system.sizes, plan),
            recovery_ns=recovery_ns(drawn) if is_about_end else (0, 0),
            reads_all=is_about_end and failure.at_ns >= plan.phases.final_ns and reads_all(plan),
        )
        return replace(failure, basis=basis), replace(self, basis=basis)

    def _is_about_end(self, evidence: Evidence) -> bool:
        """Whether the claim is about what happens after the heal: nobody refutes it who has not heard of the phases."""
        history = evidence.history
        untold = History.of_events((event for event in history if event.process != "phases"), header=history.header)
        try:
            return not isinstance(self.asked.judge(Evidence(untold, evidence.trace)), Refuted)
        except Exception:  # noqa: BLE001  # a checker may take the phases for granted
            return True
