"""The calls that the ending of a script repeats, to decide whether a service that must recover has done so.

A campaign runs a longer plan for this. A script is still running, so it makes the same calls as further steps.
"""

from __future__ import annotations

from msgspec.structs import replace

from ...checkers.verdict import Undecided
from ...harness.plan import Phases, Plan, PlannedOperation
from ...harness.plan_edits import extend_for
from ...harness.services.campaign.tactics import planner_of
from ...histories.event import Kind
from ...histories.evidence import Evidence
from ..registry import Registry
from .checking import check_script
from .updates import calls_of


def plan_retries(plan: Plan, evidence: Evidence, registry: Registry) -> tuple[PlannedOperation, ...]:
    """Return the calls that the checker of a service asks for in the final phase of a script, with their times."""
    planner = planner_of(registry.system(plan.system))
    if planner is None or not planner.service.must_recover:
        return ()
    assert plan.script is not None
    began_ns = dict(plan.script.phases)
    final = (each for each in calls_of(evidence) if (each.invoked_ns or 0) >= began_ns["final"])
    if all(each.outcome is Kind.OK for each in final):
        return ()
    # The pauses between the retries follow from the length of the heal phase.
    phases = Phases(began_ns["heal"], began_ns["quiet"], began_ns["final"], plan.phases.end_ns)
    for verdict in check_script(plan, evidence, registry, [""]).verdicts.values():
        if isinstance(verdict, Undecided) and verdict.retries:
            return extend_for(replace(plan, operations=(), phases=phases), verdict, is_service=True).operations
    return ()
