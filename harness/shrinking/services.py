"""The shrinking strategies for services.

Over TCP, removing one operation shifts the random loss and delay of all later segments, so a failure that depends on
them hardly shrinks. To a program they are only a late reply, which a pause also causes, and without randomness.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import astuple, replace

from ..plan import Fault, Phases
from .failure import Failure, Proposals
from .faults import remove_faults
from .links import RELIABLE_LINK, simplify_environment
from .shrink import CHEAP_STRATEGIES, Strategy
from .smaller import truncate_run, use_observed_start_times

SERVICE_REPLAYS_MAX: Final = 300
"""Lower than the default, because each replay starts several processes."""

RANDOM_FAULTS: Final = frozenset({"loss", "delay", "reordering", "heavy-tail"})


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


SERVICE_STRATEGIES: Final = (
    Strategy((use_observed_start_times, truncate_run, remove_faults, replace_random_faults, simplify_environment), ()),
    *CHEAP_STRATEGIES,
)
