"""Checks the probe runs that measure a service, so that a failure in them is reported before any seed runs."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.verdict import Refuted
from ...histories.errors import UpheldError
from ..plan import Plan
from ..shrinking.failure import kept_crash_limits
from ..simulator.run import Run
from ..styles.calibration import known_calibrations
from .checking import apply_checker
from .properties import Property
from .run_group import RunGroup

REPETITIONS_MAX: Final = 10
"""The number of seeds with which a failing probe is tried until it fails again."""


def check_probes(group: RunGroup, claims: Sequence[str], seed: int) -> tuple[dict[str, Any], list[Plan]]:
    """Measure the service of a group for the plan of this seed, until a probe fails.

    Returns:
        The system's measurements, and the plan of the failing probe, if any. It counts only once it has been repeated.
    """
    assert group.measurer is not None
    requested = [each for each in group.properties if each.claim in claims]
    safety = [each for each in requested if not (each.is_sometimes or each.is_eventually)]
    failing: list[Plan] = []

    def check(run: Run, *, is_valid_workload: bool) -> bool:
        has_failed = partial(_has_failed, safety if is_valid_workload else ())
        if safety and _has_allowed_faults(group, run) and has_failed(run):
            # The warm-up imports libraries, which takes virtual time, so the same plan may now miss a race.
            attempts = (replace(run.plan, seed=each) for each in range(REPETITIONS_MAX))
            failing.append(next((plan for plan in attempts if has_failed(group.run(plan))), run.plan))
        return bool(failing)

    with group.measurer.checking(check):
        drawn = group.plan(seed, style="")
    checked = tuple(each.claim for each in safety)
    plans = [
        replace(plan, workload=drawn.workload, profile=drawn.profile, python=drawn.python, claims=checked)
        for plan in failing
    ]
    return known_calibrations(group.system), plans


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
