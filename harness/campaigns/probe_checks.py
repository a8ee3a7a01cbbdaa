"""Checks the probe runs that measure a service, so that a failure in them is reported before any seed runs."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from ...checkers.verdict import Refuted
from ...histories.errors import UpheldError
from ..plan import Plan
from ..shrinking.failure import kept_crash_limits
from ..simulator.run import Run
from ..styles.calibration import known_calibrations
from .checking import apply_checker
from .properties import Property
from .run_group import RunGroup, RunResult, VerdictSummary
from .run_ids import RunId

REPETITIONS_MAX: Final = 10
"""The number of seeds with which a failing probe is tried until it fails again."""

UNREPEATED: Final = "a probe run failed, but not when it was repeated; look for the failure with more --runs"


class ProbeResults(NamedTuple):
    """The measurements of a system, and the result of `repeat_probe` for the probe that failed, if any."""

    measurements: dict[str, Any]
    failing: list[tuple[RunId, RunResult]]


def check_probes(group: RunGroup, claims: Sequence[str], seed: int) -> ProbeResults:
    """Measure the service of a group for the plan of this seed, until a probe fails."""
    assert group.measurer is not None
    requested = [each for each in group.properties if each.claim in claims]
    safety = [each for each in requested if not (each.is_sometimes or each.is_eventually)]
    failing: list[Plan] = []

    def check(run: Run, *, is_valid_workload: bool) -> bool:
        if safety and _has_allowed_faults(group, run) and _has_failed(safety if is_valid_workload else (), run):
            failing.append(run.plan)
        return bool(failing)

    with group.measurer.checking(check):
        drawn = group.plan(seed, style="")
    repeated = []
    for plan in failing:
        adapted = replace(plan, workload=drawn.workload, profile=drawn.profile, python=drawn.python)
        repeated.append(repeat_probe(group, [each.claim for each in safety], adapted))
    return ProbeResults(known_calibrations(group.system), repeated)


def repeat_probe(group: RunGroup, claims: Sequence[str], plan: Plan) -> tuple[RunId, RunResult]:
    """Return an ordinary run that fails as this probe did, or else an undecided one.

    The first probe imports libraries, which takes virtual time, so its plan may now miss a race that another seed hits.
    """
    for seed in range(REPETITIONS_MAX):
        run = RunId.of_plan("probe", replace(plan, seed=seed))
        result = group.result_of(claims, run)
        if result.has_failed(claims) or any(error.is_failure for error in result.errors):
            return run, result
    return run, replace(result, judged=dict.fromkeys(claims, VerdictSummary("undecided", reason=UNREPEATED)))


def has_probes(group: RunGroup) -> bool:
    """Return whether the group tests a service, with the workload from which its probes take their operations."""
    first_workload = next(iter(group.system.variant(group.variant).workloads), None)
    return group.measurer is not None and group.workload == first_workload


def _has_allowed_faults(group: RunGroup, run: Run) -> bool:
    if not run.plan.faults:
        return True
    if group.system.budget.crashed_max == "minority" and "crashed_max" not in kept_crash_limits(run, group.system):
        return False
    return all(each.fault in group.kinds for each in run.plan.faults)


def _has_failed(properties: Sequence[Property], run: Run) -> bool:
    for prop in properties:
        with suppress(UpheldError):  # a checker may assume that the run has all phases
            if isinstance(apply_checker(prop.claim, prop.checker, run.evidence), Refuted):
                return True
    return any(error.is_failure for error in run.errors)
