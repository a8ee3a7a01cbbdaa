"""Makes the plan of a service in two steps: `measure` makes the runs that it depends on, and `draw` runs nothing.

The cluster, the network and the short styles are drawn as for nodes. The planner puts them on the service's time scale.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from ...faults.crash_causes import with_crash_causes
from ...plan import Plan
from ...styles import RESTARTING_STYLES, STORE_STYLES, STYLES, UNITS, add_style, begin_draft
from ...styles.calibration import Calibration
from ...styles.draft import Draft
from ...swarm import Cluster, Outline, PlanRequest, draw_cluster, draw_frame, finish_plan
from ...timing import UNIT_NS
from .file_changes import add_crashes_after_file_changes
from .measurement import CheckProbe, ClusterMeasurement
from .planner import Planner
from .rotation import CLASSIC_OUTAGES, STEPS, TURNS
from .steps import StepList
from .syncs_in_flight import add_crashes_during_syncs

SHORT_STYLES: Final[Mapping[str, Callable[[Draft], None]]] = {
    **STYLES,
    **STORE_STYLES,
    TURNS: lambda _: None,  # the planner has drawn its outages
}


class Measured(NamedTuple):
    """All that the plan for a request needs from the probes.

    Attributes:
        clusters: The measurement of each cluster that the plan may have.
        calibration: The events that the short styles aim at.
        steps: The steps of an application, or None if the plan has no trials.
    """

    clusters: Sequence[tuple[Cluster, ClusterMeasurement]]
    calibration: Calibration
    steps: StepList | None

    def of(self, plan: Plan) -> ClusterMeasurement:
        """Return the measurement for the plan of a frame."""
        return next(each for cluster, each in self.clusters if cluster == (plan.nodes, plan.settings))


def measure(planner: Planner, request: PlanRequest) -> Measured:
    """Return the measurements for a request, and make the probes that have not been made."""
    style = planner.choose_style(request)
    calibration = Calibration()
    if style in SHORT_STYLES and request.is_calibrated:
        calibration = planner.measure(draw_cluster(replace(request, seed=0), "")).calibration
    # A suite's workload may reject a style, after which the plan is drawn in the default one.
    styles = [style, request.outline.style if request.outline else ""]
    clusters = [draw_cluster(request, each) for each in dict.fromkeys(styles)]
    measurements = [(cluster, planner.measure(cluster)) for cluster in clusters]
    steps = None if request.trial_run is None else planner.list_steps(clusters[0], request)
    return Measured(measurements, calibration, steps)


def probe(planner: Planner, request: PlanRequest, check: CheckProbe) -> ClusterMeasurement:
    """Make the probes for a request even if they have been made, and end them at the first that `check` rejects."""
    planner.measurer.forget_outdated()
    cluster = draw_cluster(request, "")
    measurement = planner.measure(cluster, check)
    if measurement.is_complete and request.style is None:  # a campaign with all styles may have trials
        planner.list_steps(cluster, request, check)
    return measurement


def draw(planner: Planner, request: PlanRequest, measured: Measured) -> Plan:
    """Return the plan for a request."""
    if measured.steps is not None and request.trial_run is not None:
        empty = draw_frame(_without_faults(request, STEPS)).plan
        if plan := planner.with_trials(empty, measured.of(empty), measured.steps, request.trial_run):
            return plan
    generate = partial(_generate, planner, measured)
    style = planner.choose_style(request)
    if style == CLASSIC_OUTAGES:  # it gets no further faults
        plan = generate(_without_faults(request, style))
    elif style and (draft := begin_draft(request, style, measured.calibration, generate)):
        add_style(draft, SHORT_STYLES[style])
        if style not in RESTARTING_STYLES:
            add_crashes_during_syncs(draft)
            add_crashes_after_file_changes(draft)
        plan = draft.finish()
    else:
        return generate(request)
    _, measurement = measured.clusters[0]
    return planner.finish_styled(with_crash_causes(plan), measurement.timing)


def _generate(planner: Planner, measured: Measured, request: PlanRequest) -> Plan:
    frame = draw_frame(request)
    plan = finish_plan(request, planner.fill(request, frame, measured.of(frame.plan)))
    return plan if request.outline else with_crash_causes(plan)  # a style has yet to add its crashes


def _without_faults(request: PlanRequest, style: str) -> PlanRequest:
    outline = Outline(style=style, unit_ns=UNIT_NS, units=UNITS[0])
    return replace(request, outline=outline, faults_of=lambda _: ())
