"""The shrinking strategies for services, whose replays are slow and sensitive to timing.

A replay costs in proportion to its virtual time and its operations, so the first passes cut those, and go straight to
what the failure probably needs. The next remove single faults and operations. The last ones only make the result easier
to read, so they get little work: all of them run for a small server, and one or two for a large one.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, TypeVar

from msgspec.structs import astuple, replace

from ..plan import Fault, Phases, Plan
from .counterexample import (
    has_stable_trigger,
    keep_counterexample,
    keep_counterexample_and_trigger,
    keep_one_trigger,
    reduce_long_counterexample,
    remove_other_operations,
    remove_quarters_of_operations,
)
from .edits import with_fault, with_faults
from .failure import Failure, Proposals
from .faults import list_started_faults, remove_faults, simplify_faults, trigger_earlier
from .links import RELIABLE_LINK, simplify_environment
from .shrink import CHEAP_STRATEGIES, Strategy
from .smaller import remove_nodes, renumber_clients, shorten_long_gaps
from .windows import keep_window, remove_idle_time

T = TypeVar("T")

FEW_FAULTS: Final = 6
"""Up to this number, most faults are needed, so it does not pay to try without half of them."""

POLISHING_WORK_MAX: Final = 150_000
"""About one CPU second; see `budget`."""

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
    plan = failure.plan
    if len(plan.faults) > FEW_FAULTS:
        yield from remove_faults(failure)
    else:
        yield from _remove_each(plan.faults, lambda faults: with_faults(plan, faults))


def shorten_counterexample(failure: Failure) -> Proposals:
    """Remove operations before the last. Of two concurrent writes that a read has missed, one is enough."""
    plan = failure.plan
    if len(plan.operations) > 2:
        *earlier, last = plan.operations
        yield from _remove_each(earlier, lambda kept: replace(plan, operations=(*kept, last)))


def _remove_each(items: Sequence[T], plan_with: Callable[[Sequence[T]], Plan]) -> Proposals:
    kept = list(items)
    for at in reversed(range(len(kept))):
        rest = kept[:at] + kept[at + 1 :]
        if (yield plan_with(rest)):
            kept = rest


def leave_time_to_finish(failure: Failure) -> Proposals:
    """Let the last operation complete even if a fix makes it slower, so that the replay is then decided."""
    plan = failure.plan
    yield replace(
        plan, phases=replace(plan.phases, end_ns=max(plan.phases.end_ns, failure.at_ns + plan.client_timeout_ns))
    )


CUTTING_PASSES: Final = (keep_counterexample_and_trigger, keep_window, keep_counterexample, keep_one_trigger)
REMOVAL_PASSES: Final = (
    remove_quarters_of_operations,
    remove_few_faults,
    reduce_long_counterexample,
    remove_other_operations,
)
POLISHING_PASSES: Final = (
    remove_idle_time,
    shorten_counterexample,
    use_observed_fault_times,
    replace_random_faults,
    simplify_environment,
    remove_nodes,
    remove_few_faults,
    renumber_clients,
    simplify_faults,
    trigger_earlier,
    shorten_long_gaps,
)
FINISHING: Final = Strategy((leave_time_to_finish,), (), is_required=True)

SERVICE_STRATEGIES: Final = (
    Strategy(CUTTING_PASSES + REMOVAL_PASSES, (), repeats=False),
    Strategy(POLISHING_PASSES, (), repeats=False, work_max=POLISHING_WORK_MAX),
    FINISHING,
)

THOROUGH_SERVICE_STRATEGIES: Final = (
    Strategy(CUTTING_PASSES + REMOVAL_PASSES + POLISHING_PASSES, (), repeats=False),
    CHEAP_STRATEGIES[-1],
    FINISHING,
)
"""For `upheld shrink`, which has no limit on work."""
