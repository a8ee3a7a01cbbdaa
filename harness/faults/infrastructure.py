"""Keeps faults off the processes, disks and clocks of infrastructure nodes. Their links can still fail."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from msgspec.structs import replace

from ..plan import LEADER, Fault, Plan
from ..randomness import SeededRng, stream
from . import PROFILES
from .after_restart import AFTER_RESTART
from .generator import STOPPING
from .service_partitions import SERVICE_PARTITION
from .steps import step_of

NETWORK_KINDS: Final = frozenset({*PROFILES["lossy"], *PROFILES["partitions"], SERVICE_PARTITION, AFTER_RESTART})
"""The only kinds of fault that may involve infrastructure."""


def may_hit(fault: Fault, infrastructure: Collection[str]) -> bool:
    """Return whether a fault may act on one of these nodes, and not just on its links."""
    if not infrastructure or fault.fault in NETWORK_KINDS:
        return False
    if step_of(fault) and not fault.nodes:  # only the other nodes have steps
        return False
    targets = fault.nodes or (fault.on.node if fault.on else "*",)
    return not {"*", LEADER, *infrastructure}.isdisjoint(targets)


def spare_infrastructure(plan: Plan, infrastructure: Collection[str], never_crash: Collection[str]) -> Plan:
    """Return the plan with its faults aimed at other nodes. A fault is dropped only if it can have no victim."""
    if not infrastructure:
        return plan
    # One order serves the whole plan, so that faults which belong together keep a common victim.
    others = [node for node in plan.node_ids if node not in infrastructure]
    others = SeededRng(stream(plan.seed, "infrastructure")).shuffled(others)
    crashable = [node for node in others if node not in never_crash]

    def aim_faults() -> Iterator[Fault]:
        for fault in plan.faults:
            if not may_hit(fault, infrastructure):
                yield fault
            elif allowed := crashable if fault.fault in STOPPING else others:
                yield _aim(fault, allowed)

    return replace(plan, faults=tuple(aim_faults()))


def _aim(fault: Fault, allowed: Sequence[str]) -> Fault:
    """Keep the allowed victims of a fault. If there are none, the first allowed node takes their place."""
    if fault.on and not fault.nodes:
        return replace(fault, on=replace(fault.on, node=allowed[0]))
    kept = tuple(node for node in fault.nodes or sorted(allowed) if node in allowed)
    return replace(fault, nodes=kept or (allowed[0],))
