"""The shrinking pass for a plan of trials (`services.plans.trials`), whose calls and faults belong together."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from ...checkers.minimal import ddmin
from ..faults.steps import step_of
from ..plan import Plan
from ..plan_edits import map_times
from .failure import Failure, Proposals, Span
from .windows import without_gaps


def keep_one_trial(failure: Failure) -> Proposals:
    """Find one trial that fails by bisecting those that the counterexample cites, or else use delta debugging."""
    plan = failure.plan
    starts_ns = list(dict.fromkeys(each.armed_ns for each in plan.faults))  # a trial may have two faults
    if len(starts_ns) < 2 or not all(map(step_of, plan.faults)):
        return
    trials = [Span(*each) for each in zip(starts_ns, [*starts_ns[1:], plan.phases.heal_ns], strict=True)]
    plan_with = partial(_with_trials, failure, trials)
    cited_ns = [each.planned.at_ns for each in failure.select_calls("counterexample")]
    suspects = [trial for trial in trials if any(_contains(trial, at_ns) for at_ns in cited_ns)]
    suspects = suspects or trials
    kept = trials
    while len(suspects) > 1:
        middle = len(suspects) // 2
        if (yield plan_with(suspects[:middle])):
            kept = suspects = suspects[:middle]
        else:
            suspects = suspects[middle:]  # these are not tried together, since one trial is the usual cause
    if suspects != kept and not (yield plan_with(suspects)):
        yield from ddmin(kept, plan_with)


def _with_trials(failure: Failure, trials: Sequence[Span], kept: Sequence[Span]) -> Plan:
    """Return the plan without the other trials and their time. Its clients are renumbered."""
    plan = failure.plan
    removed = [each for each in trials if each not in kept]
    operations = [each for each in plan.operations if not any(_contains(trial, each.at_ns) for trial in removed)]
    if failure.is_about_property and kept:  # a function reads the final state by itself
        operations = [each for each in operations if each.at_ns < plan.phases.heal_ns]
    numbers = {client: number for number, client in enumerate(dict.fromkeys(each.client for each in operations))}
    smaller = replace(
        plan,
        operations=tuple(replace(each, client=numbers[each.client]) for each in operations),
        faults=tuple(each for each in plan.faults if any(each.armed_ns == trial.start_ns for trial in kept)),
    )
    return map_times(smaller, without_gaps(removed))


def _contains(trial: Span, at_ns: int) -> bool:
    return trial.start_ns <= at_ns < trial.end_ns
