"""Two probe runs that need the steps of an application. No claim is checked on them.

The first repeats trials with a held reply, and lists the steps that only contention causes, such as those of a waiter.

The second is the control for long stalls. An idempotency key that expires after 30 s lets a rival repeat the work, just as
an expired lease does. But it also does so if the minute passes *between* the two calls, when a lock would have been
released. Two actions that fail then have data that expires by design, or a property that expects a short run, so a long
stall would prove nothing about them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import cache
from itertools import chain, zip_longest

from msgspec.structs import replace

from ....checkers.assess import check_linearizability
from ....checkers.grouping import group_by
from ....checkers.verdict import Refuted
from ....histories.event import Kind
from ...faults.steps import REPLY_HELD
from ...plan import Phases, Plan
from ...simulator.run import Run, run_plan
from ..description.definition import Service
from ..machines.observer import read_results
from .probing import Probe, ServiceTiming
from .steps import STEPS_MAX, StepList, list_contended_steps
from .trials import PAUSE, TRIALS_PER_RUN, Trial, add_trials, list_long_stalls


def probe_contention(
    service: Service, probe: Probe, timing: ServiceTiming, found: StepList, tested: Collection[str]
) -> StepList:
    """Return the steps with those that a second call of the same action causes. Each action's changes are held first."""
    steps = [each for each in found.steps if each.receiver and not (each.is_shared or each.needs_used_key)]
    steps.sort(key=lambda each: not each.details.is_change)
    in_turn = chain.from_iterable(zip_longest(*group_by(steps, lambda each: each.action).values()))
    held = [each for each in in_turn if each][:TRIALS_PER_RUN]
    if not held:
        return found
    trials = [Trial(step, REPLY_HELD, step.action) for step in held]
    plan = add_trials(probe.plan, service, trials, found, timing, spare_ns=timing.scale_ns)  # a waiter ends later
    end_ns = plan.phases.heal_ns
    calls = tuple(probe.with_new_values(plan.operations))
    run = run_plan(replace(plan, operations=calls, phases=Phases(*[end_ns] * 4)), probe.system, trace="full")
    contended = list_contended_steps(run, found, held, tested)
    room = STEPS_MAX - len(found.steps)
    unlisted = [*found.unlisted, *(each.label for each in contended[room:])]
    return found._replace(steps=[*found.steps, *contended[:room]], unlisted=unlisted)


def probe_expiry(
    service: Service, probe: Probe, timing: ServiceTiming, found: StepList, finish: Callable[[Plan], Plan]
) -> StepList:
    """Return the steps with their `expiry`. `finish` gives a plan of trials its values and its ending."""

    @cache
    def try_control(stalls: tuple[Trial, ...]) -> str:
        if not stalls:
            return ""
        # It has each sequence of calls, and skips as much time as any run of these long stalls.
        distinct = list({(each.actions, each.step.needs_used_key): each for each in stalls}.values())
        chosen = [*distinct, *stalls][: max(len(distinct), min(len(stalls), TRIALS_PER_RUN))]
        plan = add_trials(probe.plan, service, [each._replace(fault=PAUSE) for each in chosen], found, timing)
        return _describe_failure(probe, run_plan(finish(plan), probe.system))

    stalls = tuple(list_long_stalls(service, found, PAUSE))
    if not try_control(stalls):
        return found
    by_actions = group_by(stalls, lambda each: each.actions)
    expiry = {actions: failure for actions, own in by_actions.items() if (failure := try_control(tuple(own)))}
    others = tuple(each for each in stalls if each.actions not in expiry)
    if failure := try_control(others):  # together, they skip more time
        expiry |= {each.actions: failure for each in others}
    return found._replace(expiry=expiry)


def _describe_failure(probe: Probe, run: Run) -> str:
    """Return what a claim could hold against a run, or ""."""
    history = run.evidence.history
    if run.is_cut_off:
        return "the run is cut off"
    for error in run.errors:
        if error.is_failure or error.is_mistake:
            return f"there is {error.site}"
    for _, result in read_results(run.evidence):
        if result.outcome != "holds":
            return f"{result.name} fails"
    if probe.host.model and isinstance(check_linearizability(history, probe.host.model), Refuted):
        return "the results contradict the model"
    served = {each.action for each in history.operations if each.outcome is Kind.OK}
    final = [each for each in history.operations if (each.invoked_ns or 0) >= run.plan.phases.heal_ns]
    stopped = served & {each.action for each in final} - {each.action for each in final if each.outcome is Kind.OK}
    return f"`{min(stopped)}` no longer succeeds" if stopped else ""
