"""The shrinking strategies for services, whose replays are slow and sensitive to timing.

A replay costs in proportion to its virtual time and its operations, so the first passes cut those, and go straight to
what the failure probably needs. The next remove single faults and operations. The last ones make the result easier to
read, which may let more operations go. They repeat, and get work in proportion to the operations that are left: many
candidates for a small server, and one or two for a large one.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final, TypeVar

from msgspec.structs import astuple, replace

from ...checkers.minimal import ddmin
from ..plan import Fault, Occurrence, Phases, Plan, is_prepared
from ..plan_edits import with_fault, with_faults
from .counterexample import (
    has_stable_trigger,
    keep_call_at_one_outage,
    keep_counterexample,
    keep_counterexample_and_trigger,
    keep_one_trigger,
    remove_other_operations,
    remove_quarters_of_operations,
)
from .failure import Failure, Proposals
from .faults import list_started_faults, merge_faults, simplify_faults, trigger_earlier
from .links import RELIABLE_LINK, simplify_environment
from .shrink import CHEAP_STRATEGIES, Strategy
from .smaller import remove_clients, remove_nodes, renumber_clients, shorten_long_gaps
from .trials import keep_one_trial
from .windows import find_pivot, keep_window, remove_idle_time

T = TypeVar("T")

FEW_PARTS: Final = 6
"""Up to this number of faults or operations, most are needed, so it does not pay to try without half of them."""

POLISHING_WORK_PER_OPERATION: Final = 50_000
"""About a third of a CPU second; see `budget`."""

RACE_SEEDS: Final = 8
"""The number of seeds with which `keep_race` tries its candidate."""

RANDOM_FAULTS: Final = frozenset({"loss", "delay", "reordering", "heavy-tail"})


def use_observed_fault_times(failure: Failure) -> Proposals:
    """Keep the faults that started, and replace unstable triggers with times: all at once, or else one at a time."""
    plan = failure.plan
    started = list_started_faults(failure)
    started |= {at: plan.faults[at] for at in started if has_stable_trigger(plan.faults[at])}
    if not any(fault.on for fault in plan.faults) or (yield with_faults(plan, started.values())):
        return
    for at, fault in started.items():
        candidate = with_fault(plan, at, fault)
        if plan.faults[at].on and (yield candidate):
            plan = candidate


def replace_random_faults(failure: Failure) -> Proposals:
    """Replace the faults with one pause that ends at the failure, if some are random and the run allows pauses."""
    plan, end_ns = failure.plan, failure.at_ns
    if RANDOM_FAULTS.isdisjoint(each.fault for each in plan.faults) or "pause" not in plan.profile.split(","):
        return
    phases = Phases(*(max(at_ns, 2 * end_ns) for at_ns in astuple(plan.phases)))
    for length_ns in (end_ns // 8, end_ns // 4, end_ns // 2):
        for node in plan.node_ids:
            pause = Fault(fault="pause", nodes=(node,), at_ns=end_ns - length_ns, undo_after_ns=length_ns)
            if (yield replace(plan, faults=(pause,), links={"*": RELIABLE_LINK}, phases=phases)):
                return


def remove_few_faults(failure: Failure) -> Proposals:
    """Remove faults one at a time, or by delta debugging if there are many."""
    yield from _remove_parts(failure.plan.faults, partial(with_faults, failure.plan))


def remove_long_stalls(failure: Failure) -> Proposals:
    """Let no time be skipped. A needless stall would make a plain race look like an expired lease."""
    faults = failure.plan.faults
    if any(each.stall_ns for each in faults):
        yield with_faults(failure.plan, [replace(each, stall_ns=0) for each in faults])


def replace_slow_disk(failure: Failure) -> Proposals:
    """Drop a slow disk that only keeps a sync in flight until a power loss. Let a reply during that sync trigger it."""
    match failure.plan.faults:
        case [Fault(fault="disk-slow", at_ns=int(begin_ns)), Fault(cause="power-loss", on=None) as crash]:
            on = Occurrence("*", "reply_during_sync")
            yield with_faults(failure.plan, [replace(crash, at_ns=None, on=on, armed_ns=begin_ns, after_ns=1)])


def shorten_counterexample(failure: Failure) -> Proposals:
    """Remove any operations but the last of the counterexample. The rest start at their observed times.

    The counterexample of a counter has all earlier writes, and of two writes that a read has missed, one is enough.
    But a failure to recover needs each of its failed attempts.
    """
    calls = failure.select_calls("any")
    needed = [at for at, each in enumerate(calls) if each.is_needed]
    required = set(needed[-1:])
    if any(failure.preconditions.recovery_ns):
        required.update(at for at in needed if not calls[at].is_ok)

    def plan_with(kept: Sequence[int]) -> Plan:
        return replace(failure.plan, operations=tuple(calls[at].planned for at in sorted({*kept, *required})))

    if len(calls) > 2:
        yield from _remove_parts([at for at in range(len(calls)) if at not in required], plan_with)


def _remove_parts(parts: Sequence[T], plan_with: Callable[[Sequence[T]], Plan]) -> Proposals:
    """Remove parts of a plan one at a time from the end, or by delta debugging if there are many."""
    if len(parts) > FEW_PARTS:
        yield from ddmin(parts, plan_with)
        return
    kept = list(parts)
    for at in reversed(range(len(kept))):
        rest = kept[:at] + kept[at + 1 :]
        if (yield plan_with(rest)):
            kept = rest


def keep_race(failure: Failure) -> Proposals:
    """Keep the counterexample's last write, the calls that overlap it, and its last call. Try several seeds.

    Other operations may be needed only for the random delays that let two requests arrive together. So the overlapping
    calls, one of each client, start at the same time, and the links get a constant delay.
    """
    pivot = find_pivot(failure)
    if pivot is None:
        return
    last = failure.select_calls("counterexample")[-1]
    overlapping = [each for each in failure.select_calls("key") if each is not last and each.span.overlaps(pivot)]
    racing = {each.planned.client: replace(each.planned, at_ns=pivot.start_ns) for each in overlapping}
    operations = (*racing.values(), last.planned)
    if len(racing) < 2 or len(operations) >= len(failure.plan.operations):
        return
    for seed in range(RACE_SEEDS):
        if (yield replace(failure.plan, operations=operations, links={"*": RELIABLE_LINK}, seed=seed)):
            return


def leave_time_to_finish(failure: Failure) -> Proposals:
    """Let the last operation complete even if a fix makes it slower, so that the replay is then decided."""
    plan = failure.plan
    yield replace(
        plan, phases=replace(plan.phases, end_ns=max(plan.phases.end_ns, failure.at_ns + plan.client_timeout_ns))
    )


def remove_unprepared_nodes(failure: Failure) -> Proposals:
    """Remove nodes, unless the cluster is prepared once. Each size would need its own preparation."""
    if not is_prepared(failure.plan):
        yield from remove_nodes(failure)


CUTTING_PASSES: Final = (
    keep_one_trial,
    keep_call_at_one_outage,
    keep_counterexample_and_trigger,
    keep_window,
    keep_counterexample,
    keep_one_trigger,
)
REMOVAL_PASSES: Final = (
    remove_quarters_of_operations,
    remove_few_faults,
    remove_long_stalls,
    remove_other_operations,
    shorten_counterexample,
    replace_slow_disk,
)
POLISHING_PASSES: Final = (
    keep_call_at_one_outage,
    remove_idle_time,
    shorten_counterexample,
    use_observed_fault_times,
    replace_random_faults,
    simplify_environment,
    keep_race,
    remove_clients,
    remove_unprepared_nodes,
    remove_few_faults,
    merge_faults,
    renumber_clients,
    simplify_faults,
    trigger_earlier,
    shorten_long_gaps,
)
FINISHING: Final = Strategy((leave_time_to_finish,), (), is_required=True)

SERVICE_STRATEGIES: Final = (
    Strategy(CUTTING_PASSES + REMOVAL_PASSES, (), repeats=False),
    Strategy(POLISHING_PASSES, (), work_per_operation=POLISHING_WORK_PER_OPERATION),
    FINISHING,
)

THOROUGH_SERVICE_STRATEGIES: Final = (
    Strategy(CUTTING_PASSES + REMOVAL_PASSES + POLISHING_PASSES, (), repeats=False),
    CHEAP_STRATEGIES[-1],
    FINISHING,
)
"""For `upheld shrink`, which has no limit on work."""
