"""Puts the opening of a model's workload in front of a plan, so that it runs without faults and other calls.

A plan has only start times, so each turn gets a time slot that is derived from the measured latency. If a call takes
longer, two turns overlap. That can hide a bug, but the history is still checked as it happened.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby
from operator import attrgetter
from typing import Final

from msgspec.structs import astuple, replace

from ....impl.node import MS
from ....specs.model import is_by_process
from ....specs.workloads import Workload
from ....specs.workloads.locks import LockWorkload
from ....specs.workloads.planning import PlannedOpening
from ...faults import PROFILES
from ...plan import Delay, Disk, Fault, Phases, Plan
from ...randomness import SeededRng, stream
from .operations import plan_call
from .probing import ServiceTiming

OPENING_EVERY: Final = 10
"""One in this many runs begins with the opening. It is coprime to the period of the styles."""

LATENCIES_PER_CALL: Final = 2
"""The time slot of a call, in measured latencies of the slowest action."""


def has_opening(seed: int) -> bool:
    return seed % OPENING_EVERY == OPENING_EVERY - 1


def prepare_for_opening(plan: Plan) -> Plan:
    """Return the plan with links and disks that are no slower than those with which the latency was measured."""
    fastest_ns = Delay().min_ns
    link = replace(plan.links["*"], delay=Delay(min_ns=fastest_ns // 4, max_ns=fastest_ns))
    return replace(plan, links={"*": link}, disks={"*": Disk()})


def prepend_opening(
    plan: Plan, opening: PlannedOpening, workload: Workload, targets: Sequence[str], timing: ServiceTiming
) -> Plan:
    """Return the plan with the opening first, and everything else postponed.

    Faults that an event triggers are removed, because the opening would trigger them.
    """
    rng = SeededRng(stream(plan.seed, "opening"))
    is_lock = isinstance(workload, LockWorkload)
    home_nodes = rng.shuffled(targets)
    slot_ns = LATENCIES_PER_CALL * max(timing.latency_ns, MS)
    at_ns = timing.startup_ns + timing.scale_ns  # this start may take longer than the measured one
    operations = []
    for client, turn in groupby(opening.calls, attrgetter("client")):
        calls = [each.call for each in turn]
        for call in calls:
            # A lock is released at the node where it was acquired.
            node = home_nodes[client % len(home_nodes)] if is_lock else rng.choice(targets)
            operation = plan_call(client, at_ns, call, node)
            if is_lock and call.action == "release" and not is_by_process(workload.model):
                operation = replace(operation, undoes="acquire")
            operations.append(operation)
        at_ns += len(calls) * slot_ns

    shift_ns = at_ns - timing.startup_ns
    operations += [replace(each, at_ns=each.at_ns + shift_ns) for each in plan.operations]
    faults = [_postpone(each, timing.startup_ns, shift_ns) for each in plan.faults if each.on is None]
    phases = Phases(*(time_ns + shift_ns for time_ns in astuple(plan.phases)))
    return replace(plan, operations=tuple(operations), faults=tuple(faults), phases=phases)


def _postpone(fault: Fault, startup_ns: int, shift_ns: int) -> Fault:
    if fault.at_ns == 0 and fault.fault in PROFILES["clocks"]:
        return fault  # a clock that is wrong from the start would otherwise jump
    return replace(fault, at_ns=(fault.at_ns or startup_ns) + shift_ns)
