"""A run group: claims that share their runs. A run is made once, and every claim judges it where it was made.

A worker answers with words and counts only; a history is made again when somebody wants to see it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeAlias

import msgspec
from msgspec.structs import replace

from ...checkers.traces.reached import Arrival
from ...checkers.verdict import Judge, Refuted, Undecided, Verdict, word
from ...histories.evidence import Evidence
from ..experiment import EXPERIMENT, experiment_plan
from ..plan import Fences, Plan
from ..shrinking.edits import prolonged, without_kinds
from ..simulator.run import Run, run_plan
from ..swarm import generate_plan, kinds_within
from ..system import System
from .course import Course, course_of
from .store import Store
from .variation import Variation


@dataclass(frozen=True, kw_only=True)
class Property:
    """What a claim says of a single run.

    Attributes:
        claim: its id.
        judge: decides from the evidence of one run.
        antecedent: how often the claim was at risk in a run; None: it always is.
        blames: kinds of fault without which the same plan must not be refuted.
        is_sometimes: whether a refutation is what shows it, and no failure.
        nodes: how many it is about; None: as many as the system may have.
        vagueness: of several that fail, the one with the least names most directly what is broken, and is told first.
    """

    claim: str
    judge: Judge
    antecedent: Callable[[Evidence], int] | None = None
    blames: frozenset[str] = frozenset()
    is_sometimes: bool = False
    nodes: int | None = None
    vagueness: int = 0


Load: TypeAlias = Callable[[], tuple[System, tuple[Property, ...]]]
"""Finds a system and what is said of it, in any process."""


class Judged(msgspec.Struct, frozen=True, omit_defaults=True):
    """What a checker said about one run.

    Attributes:
        word: `upheld`, `refuted` or `undecided`; as JSON it is called `verdict`.
        kind: of the anomaly.
        reason: why it is undecided.
        at_risk: how often the claim was at risk.
        took_ns: how long what it promises took at most, after the heal; None where the checker does not measure it.
    """

    word: str = msgspec.field(name="verdict")
    kind: str = ""
    reason: str = ""
    at_risk: int = 1
    took_ns: int | None = None


class RunResult(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """What came of one run.

    Attributes:
        digest: of the run.
        operations: how many operations its history holds.
        judged: by claim, of those that had to judge it.
        fired: by kind of fault.
        lacking: why the run proves nothing; "" when it may.
        findings: exceptions in handlers.
        course: how it went through the specification; None where nobody looks.
    """

    digest: str = ""
    operations: int = 0
    judged: dict[str, Judged] = {}
    fired: dict[str, int] = {}
    lacking: str = ""
    findings: tuple[str, ...] = ()
    course: Course | None = None


@dataclass(frozen=True, kw_only=True)
class RunGroup:
    """Claims that share their runs.

    Attributes:
        system: what is run.
        properties: what is judged.
        origin: the module that has the system.
        load: finds system and properties in another process, since neither can be sent there.
        variant, mutants, workload, profile, nodes, beyond_budget, fences, settings: how its runs are made.
        kept: plans of failures that were kept, which it runs in place of those of seeds.
        store: where histories in progress are written; None writes none.
        states: tells which states of the specification a run came through, and at which notes; None: nobody looks.
        is_guided: whether plans that reach new ones are varied further.
        varied: the seeds whose plans are such variations.
    """

    system: System
    properties: tuple[Property, ...]
    origin: str = ""
    load: Load | None = None
    variant: str
    mutants: tuple[str, ...] = ()
    workload: str
    profile: str
    nodes: int | None = None
    beyond_budget: bool = False
    fences: Fences = "strict"
    settings: tuple[tuple[str, Any], ...] = ()
    kept: tuple[Plan, ...] = ()
    store: Path | None = None
    states: Callable[[Evidence], Sequence[Arrival]] | None = None
    is_guided: bool = False
    varied: Mapping[int, Variation] = field(default_factory=dict, hash=False)

    def __getstate__(self) -> dict[str, Any]:
        """All but what is loaded."""
        return {name: value for name, value in vars(self).items() if name not in {"system", "properties"}}

    def __setstate__(self, state: dict[str, Any]) -> None:
        """Load the rest."""
        system, properties = state["load"]()
        vars(self).update(state, system=system, properties=properties)

    @property
    def name(self) -> str:
        """For people, and for the keys of jobs."""
        built = "+".join((self.variant, *self.mutants))
        set_so = [f"{name}={value}" for name, value in self.settings]
        size = [f"nodes={self.nodes}"] if self.nodes else []
        return " ".join((self.system.name, built, self.workload, self.profile, *set_so, *size))

    @property
    def claims(self) -> tuple[str, ...]:
        """The ids of its claims."""
        return tuple(each.claim for each in self.properties)

    @property
    def kinds(self) -> tuple[str, ...]:
        """The kinds of fault that its plans may have."""
        built = self.system.variant(self.variant)
        return kinds_within(self.system.budget, built, self.profile, beyond_budget=self.beyond_budget)

    def plan(self, seed: int) -> Plan:
        """The plan of a seed, or the one at that place among those that were kept."""
        if self.kept:
            return self._adopted(self.kept[seed])
        about: dict[str, Any] = {
            "variant": self.variant,
            "mutants": self.mutants,
            "seed": seed,
            "settings": dict(self.settings),
        }
        if self.workload == EXPERIMENT:
            plan = experiment_plan(self.system, **about)
        else:
            about |= {"workload": self.workload, "profile": self.profile, "beyond_budget": self.beyond_budget}
            if variation := self.varied.get(seed):
                about |= {"seed": variation.seed, "faults_of": variation.faults}
            plan = generate_plan(self.system, nodes=self.nodes, **about)
        return replace(plan, fences=self.fences)

    def _adopted(self, plan: Plan) -> Plan:
        """A plan that was made for another variant of the system, or for its mutants, as one for this group."""
        front = self.system.variant(self.variant).front
        return replace(
            plan,
            variant=self.variant,
            mutants=self.mutants,
            fences=self.fences,
            front=plan.front if front == "both" else front,
        )

    def run(self, plan: Plan) -> Run:
        """Run a plan."""
        if self.store is None:
            return run_plan(plan, self.system)
        with Store(self.store).stream(plan) as history:
            return run_plan(plan, self.system, history=history)

    def result(self, claims: Sequence[str], seed: int) -> RunResult:
        """Make the run of a seed, and let these claims judge it.

        A plan that was kept for a claim is judged by that one alone: for the others it need not be minimal.
        """
        plan = self.plan(seed)
        asked = set(claims).intersection(plan.claims or claims)
        run = self.run(plan)
        return RunResult(
            digest=run.digest,
            operations=len(run.evidence.history.operations),
            judged={each.claim: self._judged(each, run) for each in self.properties if each.claim in asked},
            fired=dict(run.fired),
            lacking=self._lacking(run),
            findings=run.findings,
            course=course_of(run, self.states(run.evidence)) if self.states else None,
        )

    def _judged(self, asked: Property, run: Run) -> Judged:
        at_risk = 1 if asked.antecedent is None else asked.antecedent(run.evidence)
        _, verdict = self.decide(asked, run)
        return Judged(
            word=word(verdict),
            kind=verdict.anomaly.kind if isinstance(verdict, Refuted) else "",
            reason=verdict.reason if isinstance(verdict, Undecided) else "",
            at_risk=at_risk,
            took_ns=verdict.evidence.get("took_ns"),
        )

    def _lacking(self, run: Run) -> str:
        """Which operations completed too rarely while faults acted, so that the run proves nothing; "" when none.

        In a calm group none have to, nor in an experiment, where each operation is there to be judged.
        """
        workload = self.system.variant(self.variant).workloads.get(self.workload)
        minimum = workload.minimum if workload and self.kinds else {}
        done = {action: run.busy.get(action, 0) for action in sorted(minimum)}
        few = [
            f"no {action}" if not done[action] else f"only {done[action]} {action}"
            for action in done
            if done[action] < minimum[action]
        ]
        return f"{' and '.join(few)} completed while faults acted" if few else ""

    def decide(self, asked: Property, run: Run) -> tuple[Run, Verdict]:
        """The verdict, and the run that it is about: a longer one, where this one ended too early to tell."""
        verdict = self.judge(asked, run)
        if not isinstance(verdict, Undecided) or verdict.until_ns <= run.plan.phases.end_ns:
            return run, verdict
        longer = self.run(prolonged(run.plan, verdict.until_ns))
        return longer, self.judge(asked, longer)

    def judge(self, asked: Property, run: Run) -> Verdict:
        """The verdict; a refutation that the blamed faults are not needed for is none, nor is one that the mutants are not."""
        verdict = self.judge_alone(asked, run)
        if isinstance(verdict, Refuted) and isinstance(self.unbroken(asked, run.plan), Refuted):
            return _excused(verdict, run.plan.mutants, "refutes")
        return verdict

    def unbroken(self, asked: Property, plan: Plan) -> Verdict | None:
        """What comes of a plan for mutants where nothing is broken; None where the plan has no mutants, or need not fail."""
        if not plan.mutants or asked.is_sometimes:
            return None
        return self.judge_alone(asked, self.run(replace(plan, mutants=())))

    def judge_alone(self, asked: Property, run: Run) -> Verdict:
        """The verdict, whatever the same plan does to a system that is not broken."""
        verdict = asked.judge(run.evidence)
        if isinstance(verdict, Refuted) and asked.blames:
            spared = self.run(without_kinds(run.plan, asked.blames))
            if isinstance(asked.judge(spared.evidence), Refuted):
                return _excused(verdict, sorted(asked.blames), "shows")
        return verdict


def _excused(verdict: Refuted, names: Iterable[str], does: str) -> Undecided:
    """What a refutation is worth that needs none of what it should be due to."""
    return Undecided(f"the same plan {does} it without {', '.join(names)}, too", checker=verdict.checker)
