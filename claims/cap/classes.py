"""Measurement of a system's CAP class. Each system that defines an experiment gets a claim `cap.experiment.NAME`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from ...checkers.assess import check_linearizability
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict
from ...harness.experiment import acknowledged_write, delay_partition, experiment_plan
from ...harness.plan import Plan
from ...harness.simulator.run import run_plan
from ...harness.system import System
from ...histories.history import History
from ...specs.model import Model
from ..claim import Claim, Examination
lazy from ...checkers.runs.notes import milliseconds
lazy from ...harness.campaigns.tactics import measure_and_draw
lazy from ..availability import CapResult, cap

CLAIM_PREFIX: Final = "cap.experiment."

PARTITIONS: Final = 20
"""Number of partitions in the experiment. They differ in their sides and in the nodes that clients contact."""

DELAYED_PARTITIONS: Final = 5
"""How many of them are repeated with a partition that follows the write, if none violated consistency."""

CLASSES: Final = {
    ("preserved", "given up"): "CP",
    ("given up", "preserved"): "AP",
    ("given up", "given up"): "neither",
}
"""The class of a system, by what happened to its consistency and its availability."""


class CapOutcome(NamedTuple):
    """What happened to each property: `preserved`, `given up` or `undecided`. Every report and claim reads this."""

    consistency: str
    availability: str

    @classmethod
    def from_evidence(cls, evidence: Mapping[str, Any]) -> CapOutcome:
        """Return the outcome that the evidence of a `cap.experiment.*` verdict shows."""
        outcomes = dict.fromkeys(evidence.get("preserved", ()), "preserved")
        outcomes |= dict.fromkeys(evidence.get("given_up", ()), "given up")
        return cls(*(outcomes.get(name, "undecided") for name in cls._fields))

    @property
    def name(self) -> str:
        """The class: `CP`, `AP`, `neither` or `undecided`."""
        return CLASSES.get(self, "undecided")

    def describe(self) -> str:
        """Return the class or, if there is none, what is known of each property."""
        if self in CLASSES:
            return self.name
        return f"consistency {self.consistency}, availability {self.availability}"


@dataclass(frozen=True)
class CapExperiment:
    """An examination that measures what a system sacrifices during a partition, and thus its class.

    The verdict is undecided if a run seems to preserve both properties, because CAP rules that out.

    Attributes:
        system: The system, which must define an experiment.
        settings: Overrides for its settings.
    """

    system: System
    settings: Mapping[str, Any] | None = None

    def __call__(self, variant: str, mutants: Sequence[str] = (), /) -> Verdict:
        """Return Upheld with the class, the first run that violates each property, and the preserved properties.

        A property is preserved if no run violated it or left it undecided (other than vacuously), and some run upheld
        it. For consistency, some read must also have returned an acknowledged write.
        """
        assert self.system.experiment is not None, f"{self.system.name} defines an experiment"
        model = self.system.experiment.model
        violations: dict[str, Any] = {}
        verdicts: dict[str, list[Verdict]] = {"consistency": [], "availability": []}
        undecided_reason = ""
        plans = [
            experiment_plan(
                self.system, variant=variant, mutants=mutants, seed=seed, settings=self.settings, draw=measure_and_draw
            )
            for seed in range(PARTITIONS)
        ]
        for seed, plan in enumerate(plans):
            result, _ = self._run(plan, model)
            if isinstance(result.consistency, Upheld) and isinstance(result.availability, Upheld):
                return Undecided(reason=f"seed {seed}: {result.reason}", checker="cap")
            undecided_reason = undecided_reason or result.reason
            verdicts["consistency"].append(result.consistency)
            verdicts["availability"].append(result.availability)
            for name, explanation in find_violations(result).items():
                violations.setdefault(name, {"seed": seed, "story": explanation})
        if not violations:
            return Undecided(reason=undecided_reason, checker="cap")

        is_write_shown = False
        for seed, plan in enumerate(plans[:DELAYED_PARTITIONS]):
            if "consistency" in violations:
                break
            delayed = delay_partition(plan, self.system)
            if delayed is None:
                continue
            result, history = self._run(delayed, model)
            is_write_shown = is_write_shown or _shows_write(delayed, history, model)
            verdicts["consistency"].append(result.consistency)
            if explanation := find_violations(result).get("consistency", []):
                violations["consistency"] = {"seed": seed, "story": explanation, "is_delayed": True}

        tested = ("consistency", "availability") if is_write_shown else ("availability",)
        preserved = [name for name in tested if name not in violations and _is_preserved(verdicts[name])]
        runs = len(verdicts["consistency"])
        evidence = {"partitions": PARTITIONS, "runs": runs, "given_up": violations, "preserved": preserved}
        outcome = CapOutcome.from_evidence(evidence)
        return Upheld(
            checker="cap",
            method=f"{outcome.describe()} in {PARTITIONS} partitions",
            operations=2 * PARTITIONS,
            evidence={"class": outcome.name, **evidence},
        )

    def _run(self, plan: Plan, model: Model[Any]) -> tuple[CapResult, History]:
        history = run_plan(plan, self.system).evidence.history
        return cap(history, model, bound_ns=plan.client_timeout_ns, nodes=plan.node_ids), history


def _shows_write(plan: Plan, history: History, model: Model[Any]) -> bool:
    """Return whether the write was acknowledged, and the history has a result that only this write explains."""
    write = acknowledged_write(plan, history)
    return write is not None and isinstance(check_linearizability(history.without([write]), model), Refuted)


def _is_preserved(verdicts: Sequence[Verdict]) -> bool:
    relevant = [each for each in verdicts if not (isinstance(each, Undecided) and each.is_vacuous)]
    return bool(relevant) and all(isinstance(each, Upheld) for each in relevant)


def find_violations(result: CapResult) -> dict[str, list[str]]:
    """Return an explanation for each property that a run violated. A timeout counts as unavailable, however early."""
    verdicts = (("consistency", result.consistency), ("availability", result.availability))
    violations = {name: list(verdict.anomaly.explanation) for name, verdict in verdicts if isinstance(verdict, Refuted)}
    for request in result.request_table.requests:
        if request.outcome == "given-up":
            waited = milliseconds(request.waited_ns)
            explanation = f"A request for {request.node} timed out after {waited}: {request.operation}"
            violations.setdefault("availability", [explanation])
    return violations


def cap_claims(system: System) -> tuple[Claim, ...]:
    """Return the CAP claim of a system, if it defines an experiment."""
    return () if system.experiment is None else (cap_claim(system.name, CapExperiment(system)),)


def cap_claim(name: str, experiment: CapExperiment) -> Claim:
    """Return the claim `cap.experiment.NAME`. The CAP table shows its result under `name`."""
    subject = experiment.system.name
    if experiment.settings:
        subject += " with " + " and ".join(f"{key} = {value}" for key, value in experiment.settings.items())
    return Claim(
        id=f"{CLAIM_PREFIX}{name}",
        chapter="cap",
        statement=f"During a partition, {subject} is never both consistent and available, as CAP predicts.",
        source="guide, chapter 1: 'When a network partition occurs (nodes can't communicate), you must choose'",
        by=Examination(examine=experiment),
        variants=tuple(experiment.system.variants),
    )


def classes_of(verdicts: Mapping[str, Verdict]) -> dict[str, str]:
    """Return the measured class by system from the `cap.experiment.*` verdicts."""
    return {
        claim.removeprefix(CLAIM_PREFIX): CapOutcome.from_evidence(verdict.evidence).name
        for claim, verdict in verdicts.items()
    }


def check_sacrifices_one(verdicts: Mapping[str, Verdict]) -> Verdict:
    """Return Upheld with the class of each system, or Undecided if some system was not shown to give up a property."""
    undecided = next((verdict for verdict in verdicts.values() if isinstance(verdict, Undecided)), None)
    measured = classes_of(verdicts)
    if undecided is not None or not measured:
        return Undecided("no system was tested under a partition", checker="cap") if undecided is None else undecided
    classes = ", ".join(f"{name} {measured_class}" for name, measured_class in measured.items())
    return Upheld(checker="cap", method=classes, evidence={"classes": measured})


def check_classes_known(verdicts: Mapping[str, Verdict]) -> Verdict:
    """Return Upheld with the class of each system, or Undecided if the class of some system is unknown."""
    verdict = check_sacrifices_one(verdicts)
    unknown = [name for name, measured_class in classes_of(verdicts).items() if measured_class == "undecided"]
    if unknown and isinstance(verdict, Upheld):
        return Undecided(f"the experiment did not show what {unknown[0]} preserves in a partition", checker="cap")
    return verdict
