"""A cheap first look at a plan of rounds, whose fair phase would otherwise cost more than its rounds.

The short run decides nothing. It only selects the plans that are worth running in full. A violation may depend on the
early requests of the short ending, so the short run can also be continued to a whole one.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided, is_vacuous
from ...histories.errors import UpheldError
from ...histories.event import Kind
from ...histories.session_names import client_of_session
from ..plan import Phases, Plan, PlannedOperation
from ..simulator.run import Run
from ..system import Variant
from .checking import apply_checker, depends_on_heal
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
    for each in plan.operations:
        if each.at_ns >= phases.final_ns and each.argument is None and each.key in keys:
            reads.setdefault(repr((each.action, each.key, each.node)), each)
    final = (replace(each, at_ns=final_ns) for each in (*reads.values(), *_first_final_updates(plan)))
    phases = Phases(phases.heal_ns, min(phases.quiet_ns, final_ns), final_ns, final_ns + 2 * plan.client_timeout_ns)
    return replace(plan, operations=(*early, *final), phases=phases)


def _first_final_updates(plan: Plan) -> Iterable[PlannedOperation]:
    """Return the first request of each action with an argument in the final phase."""
    updates: dict[str, PlannedOperation] = {}
    for each in plan.operations:
        if each.at_ns >= plan.phases.final_ns and each.argument is not None:
            updates.setdefault(each.action, each)
    return updates.values()


def with_both_endings(plan: Plan, short: Run, variant: Variant) -> Plan:
    """Return a plan that repeats the short run, and then has the whole recovery and final phases of `plan`.

    The requests of these phases come later after the heal than they were planned, so it cannot test a deadline.
    """
    phases = plan.phases
    delay_ns = short.plan.phases.end_ns - phases.heal_ns
    first = tuple(_without_dropped(short)) if variant.drops_late else short.plan.operations
    late = [each for each in plan.operations if each.at_ns >= phases.heal_ns]
    for update in _first_final_updates(plan):  # checkers may rely on values being written once
        late.remove(update)
    return replace(
        plan,
        operations=(*first, *(replace(each, at_ns=each.at_ns + delay_ns) for each in late)),
        phases=Phases(phases.heal_ns, phases.quiet_ns + delay_ns, phases.final_ns + delay_ns, phases.end_ns + delay_ns),
    )


def _without_dropped(run: Run) -> Iterator[PlannedOperation]:
    """Yield the planned operations, except those that a client dropped because the quiet phase had begun."""
    phases, operations = run.plan.phases, run.evidence.history.operations
    early = (each for each in operations if (each.invoked_ns or 0) <= phases.quiet_ns)
    started = Counter(client_of_session(each.session) for each in early)
    for each in sorted(run.plan.operations, key=lambda each: each.at_ns):
        if each.at_ns >= phases.final_ns or started[each.client] > 0:
            started[each.client] -= 1
            yield each


def screen(plan: Plan, short: Run, variant: Variant, properties: Iterable[Property]) -> list[Plan]:
    """Return the whole plans to run, given the run of `plan` with the short ending.

    There are none unless that run has an exception, a final request without success, or a claim that may be violated.
    """
    final_ns = short.plan.phases.final_ns
    final = (each for each in short.evidence.history.operations if (each.invoked_ns or 0) >= final_ns)
    is_suspicious = bool(short.findings or short.errors) or any(each.outcome is not Kind.OK for each in final)
    unsafe = []
    for prop in properties:
        try:
            verdict = apply_checker(prop.claim, prop.checker, short.evidence)
        except UpheldError:  # a checker may assume that the run is whole
            is_suspicious = True
            continue
        is_open = isinstance(verdict, Undecided) and bool(verdict.until_ns or not is_vacuous(verdict))
        is_suspicious = is_suspicious or is_open or isinstance(verdict, Refuted)
        if isinstance(verdict, Refuted) and not (prop.is_eventually or depends_on_heal(prop, short.evidence)):
            unsafe.append(prop.claim)
    if unsafe:
        return [plan, replace(with_both_endings(plan, short, variant), claims=tuple(unsafe))]
    return [plan] if is_suspicious else []
