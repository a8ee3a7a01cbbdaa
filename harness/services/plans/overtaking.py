"""A schedule in which calls overtake each other, for a service whose `always` or `eventually` checks its final state.

Each round has a key of its own. A node is paused in the middle of a call, another node serves a whole call, and the
first one then continues with what it has read before. Random faults seldom produce this order. If they do, a later call
with the same key usually overwrites the damage, such as a stale entry in a cache, before any function sees it.
"""

from __future__ import annotations

from collections.abc import Collection
from itertools import cycle, islice, product
from typing import Final, NamedTuple

from ...plan import Fault, Plan, PlannedOperation
from ...randomness import SeededRng
from ...styles import TURNS
from ..definition import Service, targets_among
from ..properties import numbers_calls
from .probing import ServiceTiming

ROUNDS_PER_RUN: Final = 32


class Overtaking(NamedTuple):
    """The fault phase of a plan, which ends at `heal_ns`."""

    operations: list[PlannedOperation]
    faults: tuple[Fault, ...]
    heal_ns: int


def has_overtaking(service: Service, plan: Plan, kinds: Collection[str]) -> bool:
    """Return whether a plan gets this schedule. It replaces that of the style `turns` for odd seeds."""
    if plan.style != TURNS or not numbers_calls(service) or "pause" not in kinds:
        return False
    return len(_find_servers(service, plan)) > 1 and plan.seed % 2 == 1


def draw_overtaking(service: Service, plan: Plan, rng: SeededRng, timing: ServiceTiming) -> Overtaking:
    """Return the rounds of a plan. They rotate among all pairs of actions."""
    actions = sorted(service.actions)
    servers = _find_servers(service, plan)
    pairs = rng.shuffled(list(product(actions, repeat=2)))
    call_ns = timing.latency_ns
    at_ns = timing.startup_ns
    operations = []
    faults = []
    for number, (slow_action, fast_action) in enumerate(islice(cycle(pairs), ROUNDS_PER_RUN), 1):
        key = f"k{number}"
        slow_node, fast_node, *_ = rng.shuffled(servers)
        if rng.happens(1, 4):  # some races need a key that exists
            operations.append(PlannedOperation(1, at_ns, rng.choice(actions), key, node=fast_node))
            at_ns += call_ns
        pause_ns = at_ns + rng.below(call_ns)
        operations.append(PlannedOperation(0, at_ns, slow_action, key, node=slow_node))
        operations.append(PlannedOperation(1, pause_ns, fast_action, key, node=fast_node))
        faults.append(Fault(fault="pause", at_ns=pause_ns, undo_after_ns=2 * call_ns, nodes=(slow_node,)))
        at_ns += 4 * call_ns
    return Overtaking(operations, tuple(faults), at_ns)


def _find_servers(service: Service, plan: Plan) -> list[str]:
    """Return the nodes that clients contact and faults may pause."""
    return [node for node in targets_among(service, plan.node_ids) if node not in service.infrastructure]
