"""Turns the crashes of a finished plan into the fault `restart`, so that no style needs to know about it."""

from __future__ import annotations

from math import ceil
from typing import Final

from msgspec.structs import replace

from ....impl.node import SECOND
from ...faults.nodes import RESTART
from ...plan import Fault, Plan
from ...randomness import SeededRng, stream
from ..deadline import GRACE
from ..description.definition import Service
from .faults import fault_kinds, list_named
from .rot import with_idle_time

GRACE_SCALES: Final = 3
GRACE_MIN_NS: Final = 5 * SECOND

DEFAULT_SHARES: Final = {0: 2, 1: 1, 2: 1}
"""The weights of none, half and all of a plan's crashes if `restart` was not named. Each takes the place of a crash."""


def grace_period_ns(scale_ns: int) -> int:
    """Return the time from SIGTERM to the kill. It is in whole seconds, so shrinking has nothing to round off."""
    return max(GRACE_MIN_NS, ceil(GRACE_SCALES * scale_ns / SECOND) * SECOND)


def add_restarts(service: Service, plan: Plan, grace_ns: int) -> Plan:
    """Return the plan with restarts in place of its crashes.

    If its profile also asks for crashes, it keeps all, about half or none of them.
    """
    kinds = fault_kinds(service, plan.profile)
    rng = SeededRng(stream(plan.seed, "service", RESTART))
    if "crash" not in kinds:
        halves = 2
    elif RESTART in list_named(plan.profile):
        halves = rng.between(0, 2)
    else:
        halves = rng.weighted(DEFAULT_SHARES)

    def convert(fault: Fault) -> Fault:
        if fault.fault == "crash" and rng.happens(halves, 2):
            return replace(fault, fault=RESTART, cause="", amount_ns=grace_ns)
        return fault

    faults = tuple(map(convert, plan.faults))
    if faults == plan.faults:
        return plan
    # A grace period may begin as late as the heal, and the node needs the whole time for recovery after it.
    plan = replace(plan, faults=faults, settings={**plan.settings, GRACE: grace_ns})
    return with_idle_time(plan, plan.phases.heal_ns, grace_ns)
