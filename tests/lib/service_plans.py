"""Draws the plans of services as a campaign does. `styles.draw_plan` is only for nodes."""

from __future__ import annotations

from typing import Any

from upheld.harness.campaigns.tactics import measure_and_draw, tactics_of
from upheld.harness.plan import Interpreter, Plan
from upheld.harness.services.plans.drawing import Measured
from upheld.harness.services.plans.measurement import ClusterMeasurement
from upheld.harness.services.plans.probing import ServiceTiming
from upheld.harness.services.plans.steps import StepList
from upheld.harness.styles.calibration import Calibration
from upheld.harness.swarm import PlanRequest, draw_cluster
from upheld.harness.system import System


def draw_plan(system: System, *, style: str | None = None, **fields: Any) -> Plan:
    """Measure a service, and return its plan in the given style or else in that of the seed."""
    return measure_and_draw(PlanRequest(system=system, style=style, **fields))


def draw_with_timing(
    system: System, timing: ServiceTiming, *, steps: StepList | None = None, style: str | None = None, **fields: Any
) -> Plan:
    """Return `draw_plan` for a service with this timing and these steps, which does not have to run."""
    request = PlanRequest(system=system, style=style, **fields)
    clusters = [(draw_cluster(request, ""), make_measurement(timing))]  # a service has one size in all styles
    return tactics_of(request.implementation).draw(request, Measured(clusters, Calibration(), steps))


def make_measurement(timing: ServiceTiming) -> ClusterMeasurement:
    """Return a measurement that has nothing but this timing."""
    return ClusterMeasurement(
        plan=Plan(system="service"),
        timing=timing,
        packages=frozenset(),
        calibration=Calibration(),
        ports=(),
        has_all_ports=True,
        is_complete=True,
        is_application=False,
        python=Interpreter(),
    )
