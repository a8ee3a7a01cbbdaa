"""A cheap first look at a plan of rounds, whose fair phase would otherwise cost more than its rounds.

The short run decides nothing. It only selects the plans that are worth running in full.
"""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided, is_vacuous
from ...histories.errors import UpheldError
from ...histories.event import Kind
from ..plan import Phases, Plan, PlannedOperation
from ..simulator.run import Run
from .checking import apply_checker
from .properties import Property


def with_short_ending(plan: Plan) -> Plan:
    """Return the plan with a recovery of one client timeout, and with few final requests.

    They are a read of each key at each node, and one request of each other action.
    """
    phases = plan.phases
    final_ns = min(phases.final_ns, phases.heal_ns + plan.client_timeout_ns)
    early = [each for each in plan.operations if each.at_ns < phases.heal_ns]
    keys = [each.key for each in early]
    reads: dict[str, PlannedOperation] = {}
    others: dict[str, PlannedOperation] = {}
    for each in plan.operations:
        if each.at_ns < phases.final_ns:
            continue
        if each.argument is not None:
            others.setdefault(each.action, each)
        elif each.key in keys:
            reads.setdefault(repr((each.action, each.key, each.node)), each)
    final = (replace(each, at_ns=final_ns) for each in (*reads.values(), *others.values()))
    phases = Phases(phases.heal_ns, min(phases.quiet_ns, final_ns), final_ns, final_ns + 2 * plan.client_timeout_ns)
    return replace(plan, operations=(*early, *final), phases=phases)


def is_suspicious(run: Run, properties: Iterable[Property]) -> bool:
    """Return whether a short run has an exception, a final request without success, or a claim that may be violated."""
    final_ns = run.plan.phases.final_ns
    final = (each for each in run.evidence.history.operations if (each.invoked_ns or 0) >= final_ns)
    if run.findings or run.errors or any(each.outcome is not Kind.OK for each in final):
        return True
    for prop in properties:
        try:
            verdict = apply_checker(prop.claim, prop.checker, run.evidence)
        except UpheldError:  # a checker may assume that the run is whole
            return True
        if isinstance(verdict, Refuted) or (
            isinstance(verdict, Undecided) and (verdict.until_ns or not is_vacuous(verdict))
        ):
            return True
    return False
