"""The shrinking strategies for services, whose replays are slow and sensitive to timing.

They first try the counterexample alone. Then they fix the times of the operations, and of the faults that have no stable
trigger, so that removing one does not move the others. A small plan gets only one more round, because repeating all
passes would take most of the replays, mainly to change times.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import astuple, replace

from ..plan import Fault, Phases, Plan, PlannedOperation
from .counterexample import has_stable_trigger, keep_counterexample, keep_one_trigger
from .edits import with_fault, with_faults
from .failure import Failure, Proposals
from .faults import list_started_faults, remove_faults, simplify_faults, trigger_earlier
from .links import RELIABLE_LINK, simplify_environment
from .shrink import CHEAP_STRATEGIES, Strategy
from .smaller import (
    merge_keys,
    remove_clients,
    remove_nodes,
    remove_operations,
    renumber_clients,
    shorten_long_gaps,
    truncate_run,
    use_observed_start_times,
)

SEEDS_MAX: Final = 16

SMALL_PLAN_OPERATIONS: Final = 3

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


def keep_one_key(failure: Failure) -> Proposals:
    """Keep only the operations on the key that was used last before the failure.

    That changes which connections are open, and so the timing. Other seeds are tried too, since the runs are short.
    """
    plan, completed = failure.plan, failure.run.evidence.history.operations
    for key in dict.fromkeys(each.key for each in completed if each.completed_ns == failure.at_ns):
        kept = tuple(each for each in plan.operations if each.key == key)
        phases = replace(plan.phases, end_ns=plan.phases.end_ns + plan.client_timeout_ns)
        for seed in (plan.seed, *range(SEEDS_MAX)) if 2 * len(kept) < len(plan.operations) else ():
            if (yield replace(plan, operations=kept, seed=seed, phases=phases)):
                return


def remove_periods(failure: Failure) -> Proposals:
    """Remove the operations and faults of half of the run, then of a quarter, and so on, trying each part once."""
    plan = failure.plan
    parts: list[Fault | PlannedOperation] = [*plan.faults, *plan.operations]
    parts.sort(key=lambda each: each.at_ns or 0)
    size = len(parts)
    while size > 1:
        size, start = (min(size, len(parts)) + 1) // 2, 0
        while start < len(parts):
            rest = parts[:start] + parts[start + size :]
            faults = tuple(each for each in rest if isinstance(each, Fault))
            operations = tuple(each for each in rest if isinstance(each, PlannedOperation))
            if (yield replace(plan, faults=faults, operations=operations)):
                parts = rest
            else:
                start += size


def leave_time_to_finish(failure: Failure) -> Proposals:
    """Let the last operation complete even if a fix makes it slower, so that the replay is then decided."""
    plan = failure.plan
    yield replace(
        plan, phases=replace(plan.phases, end_ns=max(plan.phases.end_ns, failure.at_ns + plan.client_timeout_ns))
    )


def _is_small(plan: Plan) -> bool:
    operations, faults = plan.size
    return operations <= SMALL_PLAN_OPERATIONS and faults <= 1


SERVICE_STRATEGIES: Final = (
    Strategy((keep_counterexample, keep_one_trigger), (), is_done=_is_small),
    Strategy(
        (
            use_observed_start_times,
            use_observed_fault_times,
            keep_one_key,
            truncate_run,
            replace_random_faults,
            remove_periods,
            simplify_environment,
        ),
        (),
        is_done=_is_small,
    ),
    CHEAP_STRATEGIES[-1]._replace(is_done=_is_small),
    Strategy(
        (
            simplify_environment,
            truncate_run,
            trigger_earlier,
            shorten_long_gaps,
            remove_faults,
            remove_operations,
            remove_clients,
            remove_nodes,
            simplify_faults,
            merge_keys,
            renumber_clients,
        ),
        (),
        repeats=False,
    ),
    Strategy((leave_time_to_finish,), (), is_required=True),
)

THOROUGH_SERVICE_STRATEGIES: Final = tuple(each._replace(is_done=None) for each in SERVICE_STRATEGIES)
"""For `upheld shrink`, which has no limit on work."""
