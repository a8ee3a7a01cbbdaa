"""Measurement of a system's CAP class. Each system that defines an experiment gets a claim `cap.experiment.NAME`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ...checkers.runs.notes import milliseconds
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict
from ...harness.experiment import experiment_plan
from ...harness.simulator.run import run_plan
from ...harness.system import System
from ...histories.event import Kind
from ...histories.history import History
from ..availability import CapResult, cap
from ..claim import Claim, Examination

CLAIM_PREFIX: Final = "cap.experiment."

PARTITIONS: Final = 20
"""Number of runs of the experiment. They differ in the sides of the partition and in the nodes that clients contact."""

CLASSES: Final[Mapping[frozenset[str], str]] = {
    frozenset({"availability"}): "CP",
    frozenset({"consistency"}): "AP",
    frozenset({"availability", "consistency"}): "neither",
}
"""The class of a system, by the properties that it violated in any run."""


@dataclass(frozen=True)
class CapExperiment:
    """An examination that measures what a system sacrifices during a partition, and thus its class.

    The verdict is undecided if a run seems to preserve both properties, because CAP rules that out.
    """

    system: System

    def __call__(self, variant: str, mutants: Sequence[str] = (), /) -> Verdict:
        """Return Upheld with the class, the first run that violates each property, and the preserved properties.

        A property is preserved if no run violated it or left it undecided (other than vacuously), and some run upheld
        it. Consistency also requires that some run acknowledged the write.
        """
        experiment = self.system.experiment
        assert experiment is not None, f"{self.system.name} defines an experiment"
        violations: dict[str, Any] = {}
        verdicts: dict[str, list[Verdict]] = {"consistency": [], "availability": []}
        undecided_reason, has_written = "", False
        for seed in range(PARTITIONS):
            plan = experiment_plan(self.system, variant=variant, mutants=mutants, seed=seed)
            history = run_plan(plan, self.system).evidence.history
            result = cap(history, experiment.model, bound_ns=plan.client_timeout_ns, nodes=plan.node_ids)
            if isinstance(result.consistency, Upheld) and isinstance(result.availability, Upheld):
                return Undecided(reason=f"seed {seed}: {result.reason}", checker="cap")
            undecided_reason = undecided_reason or result.reason
            has_written = has_written or _is_write_acknowledged(history)
            verdicts["consistency"].append(result.consistency)
            verdicts["availability"].append(result.availability)
            for name, explanation in find_violations(result).items():
                violations.setdefault(name, {"seed": seed, "story": explanation})
        if not violations:
            return Undecided(reason=undecided_reason, checker="cap")
        cap_class = CLASSES[frozenset(violations)]
        tested = ("consistency", "availability") if has_written else ("availability",)
        preserved = [name for name in tested if name not in violations and _is_preserved(verdicts[name])]
        return Upheld(
            checker="cap",
            method=f"{cap_class} in {PARTITIONS} partitions",
            operations=2 * PARTITIONS,
            evidence={"class": cap_class, "partitions": PARTITIONS, "given_up": violations, "preserved": preserved},
        )


def _is_write_acknowledged(history: History) -> bool:
    """Return whether the experiment's write, which precedes its final read, succeeded. If not, no read can be stale."""
    return any(write.outcome is Kind.OK for write in list(history.operations)[-2:-1])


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
    if system.experiment is None:
        return ()
    return (
        Claim(
            id=f"{CLAIM_PREFIX}{system.name}",
            chapter="cap",
            statement=f"During a partition, {system.name} is never both consistent and available, as CAP predicts.",
            source="guide, chapter 1: 'When a network partition occurs (nodes can't communicate), you must choose'",
            by=Examination(examine=CapExperiment(system)),
            variants=tuple(system.variants),
        ),
    )


def classes_of(verdicts: Mapping[str, Verdict]) -> dict[str, str]:
    """Return the measured class by system from the `cap.experiment.*` verdicts, omitting undecided ones."""
    measured = {name.rpartition(".")[2]: verdict.evidence for name, verdict in verdicts.items()}
    return {system: str(evidence["class"]) for system, evidence in measured.items() if "class" in evidence}


def check_sacrifices_one(verdicts: Mapping[str, Verdict]) -> Verdict:
    """Return Upheld with the class of each system, or Undecided if the class of some system is unknown."""
    undecided = next((verdict for verdict in verdicts.values() if isinstance(verdict, Undecided)), None)
    measured = classes_of(verdicts)
    if undecided is not None or not measured:
        return Undecided("no system was tested under a partition", checker="cap") if undecided is None else undecided
    classes = ", ".join(f"{name} {measured_class}" for name, measured_class in measured.items())
    return Upheld(checker="cap", method=classes, evidence={"classes": measured})
