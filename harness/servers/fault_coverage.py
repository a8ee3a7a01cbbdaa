"""Which kinds of fault hit which nodes, and what a run left out."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from ...histories.coverage import CoverageEntry
from ...histories.text import counted
from ..clients.client_verdicts import format_seconds
from .evidence import why_no_effect
from .explain import format_fault
from .generation import WHOLE_CLUSTER
from .plans import nodes_hit
from .run import LiveRun


def nodes_by_fault(run: LiveRun) -> dict[str, list[str]]:
    """Return, for each kind of fault that was injected, the nodes on which it was tested."""
    hit: dict[str, set[str]] = {each.name: set() for each in run.faults}
    for each in run.faults:
        if each.effect.fired or each.effect.was_all_synced:
            sides = each.fault.sides
            hit[each.name].update(nodes_hit(each.fault), *(side for side in sides if len(side) == 1))
    return {name: [node for node in run.targets.nodes if node in nodes] for name, nodes in hit.items()}


def schedule_entries(run: LiveRun) -> Iterator[CoverageEntry]:
    """Yield an entry if the triggered faults did not test what they were planned for."""
    hit, triggered = nodes_by_fault(run), [each for each in run.faults if each.fault.on]
    # A kind that hit no node has its own entry.
    missed = [each for each in triggered if hit[each.name] and set(nodes_hit(each.fault)) - set(hit[each.name])]
    if untriggered := {each.name for each in triggered} - {each.name for each in triggered if each.follows_write}:
        reason = f"no write was acknowledged while a fault waited for one: {', '.join(sorted(untriggered))}"
        remedy = "check that the servers accept writes after a fault, or raise `rate` or `interval`"
    elif run.unreached:
        reason = f"reached its bound of {format_seconds(run.plan.phases.heal_ns)} with {counted(run.unreached, 'fault')} left"
        remedy = "if the servers need that long to recover, raise `interval`"
    elif missed:
        reason = f"{format_fault(missed[0].fault)} never took effect: {why_no_effect(missed[0])}"
        remedy = "check that every node takes part in the cluster"
    elif run.plan.profile and run.untried_actions and any(each.name == "power-loss" for each in triggered):
        reason = f"no power loss tested {', '.join(sorted(run.untried_actions))}"
        remedy = "raise `rate` or `interval`"
    else:
        return
    yield CoverageEntry(kind="run", name="schedule", treatment="unchecked", reason=reason, remedy=remedy)


def omission_notes(run: LiveRun, skipped: Collection[str]) -> Iterator[str]:
    """Yield what a run without a refutation did not test, apart from the `skipped` faults, which have their own note."""
    hit, nodes = nodes_by_fault(run), run.targets.nodes
    missed = {name: [node for node in nodes if node not in own] for name, own in hit.items()}
    gaps = [f"{name} of {', '.join(rest)}" for name, rest in missed.items() if rest]
    if run.faults and not any(each.follows_write for each in run.faults):
        gaps.append("faults right after an acknowledged write")
    if run.untried_actions and "power-loss" in hit:
        gaps.append(f"power-loss right after {', '.join(sorted(run.untried_actions))}")
    if gaps:
        is_timed = run.plan.profile and not any(each.on for each in run.plan.faults)
        yield f"not tested: {'; '.join(gaps)}" + (" (omit `seconds` to run until all are covered)" if is_timed else "")
    if run.faults and not run.has_written_since_fault:
        yield "not tested: writes between the first fault and the heal, since none was acknowledged"
    named = {*hit, *skipped}
    if any(each.fault.fault in {"crash", "power-loss"} and len(each.fault.nodes) == len(nodes) for each in run.faults):
        named.add("stop-all")
    if absent := [name for name in WHOLE_CLUSTER if name not in named]:
        yield f"not tested: {' and '.join(absent)} (if the servers promise durability, set `faults` to full)"
