"""Whether a plan makes sense for a system."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from ...histories.errors import UsageError, no_such
from ..faults import FAULTS
from ..faults.membership import needs_operator
from ..plan import LEADER, Fault, Plan
from ..system import System
from .node_life import EFFECTS, INPUTS

NODE: Final = re.compile(r"n[1-9]\d*")
FORTH_AND_BACK: Final = ("clock-offset", "clock-step", "clock-strobe")
"""Faults whose `amount_ns` may be negative."""
CLIENT: Final = re.compile(r"c\d+")
"""A client on a side of a partition; it may have nothing to do in this plan."""
STATION: Final = re.compile(r"(c\d+|front|operator)(\.[1-9]\d*)?")
"""Who is no node, in one of its lives."""
MESSAGE: Final = re.compile(r"([^>#]+)>([^>#]+)#[1-9]\d*")


def check_plan(plan: Plan, system: System) -> None:
    """A plan that makes sense for this system.

    Raises:
        UsageError: it does not; the text says why.
    """
    if plan.system != system.name:
        raise UsageError(f"the plan is about {plan.system!r}, and this system is {system.name!r}")
    if plan.nodes < 1:
        raise UsageError(f"a plan of {plan.nodes} nodes; there must be one at least")
    if plan.front == "one" and system.variant(plan.variant).front == "per_client":
        raise UsageError(f"the clients of {system.name} {plan.variant} share no front; use per_client")
    phases = plan.phases
    if not 0 <= phases.heal_ns <= phases.quiet_ns <= phases.final_ns <= phases.end_ns or not phases.end_ns:
        raise UsageError(f"phases must go forward (0 <= heal <= quiet <= final <= end, and end > 0): {phases}")
    names = _names(plan)
    for operation in plan.operations:
        if operation.node and operation.node not in names:
            raise UsageError(f"an operation turns to {operation.node!r}; the nodes are {', '.join(names)}")
        if operation.client < 0 or operation.at_ns < 0:
            raise UsageError(f"an operation of client {operation.client} at {operation.at_ns} ns: neither is negative")
    for fault in plan.faults:
        _check_fault(plan, fault)
    _check_links(plan, tuple(system.variant(plan.variant).services))
    _check_newcomers(plan, system)


def _check_links(plan: Plan, services: Sequence[str]) -> None:
    """Links lie between nodes and clients; messages are counted from 1 by address, which a client's later lives change."""
    known = (*_names(plan), *services)
    for name, link in plan.links.items():
        ends = name.split(">")
        if name != "*" and (len(ends) != 2 or not all(end in known or STATION.fullmatch(end) for end in ends)):
            raise UsageError(f"there is no link {name!r}: write 'n1>n2', or '*' for all others; {_who(known)}")
        if not (0 <= link.loss <= 1 and 0 <= link.duplicate <= 1) or min(link.bytes_per_s, link.queue) < 0:
            raise UsageError(f"the link {name!r} has a probability outside [0, 1], or less than no room: {link}")
    for name, delivery in plan.deliveries.items():
        found = MESSAGE.fullmatch(name)
        if found is None or not all(end in known or STATION.fullmatch(end) for end in found.groups()):
            raise UsageError(f"there is no message {name!r}: the 17th from n1 to n2 is 'n1>n2#17'; {_who(known)}")
        if (delivery.delay_ns or 0) < 0 or delivery.copies < 1:
            raise UsageError(f"the message {name!r} cannot arrive before it is sent, or less than once: {delivery}")


def _who(nodes: Sequence[str]) -> str:
    return f"the nodes are {', '.join(nodes)}, and clients c0, c1, ..."


def _names(plan: Plan) -> tuple[str, ...]:
    """The nodes that it begins with, and those that join."""
    return (*plan.node_ids, *(fault.joins for fault in plan.faults if fault.joins))


def _check_newcomers(plan: Plan, system: System) -> None:
    """Nodes that come and go have names of their own, and somebody who takes them in and out."""
    if any(needs_operator(fault) for fault in plan.faults) and system.variant(plan.variant).operator is None:
        raise UsageError(f"{system.name} {plan.variant} has no operator, so its members cannot change")
    names = _names(plan)
    for name in names[plan.nodes :]:
        if not NODE.fullmatch(name) or names.count(name) > 1:
            raise UsageError(
                f"{name!r} cannot join: the name must be n and a number, and that of no other node; "
                f"the plan begins with {', '.join(plan.node_ids)}"
            )
    for name in plan.forsaken:
        if name not in names:
            raise UsageError(f"the plan forsakes {name!r}; the nodes are {', '.join(names)}")


def _check_fault(plan: Plan, fault: Fault) -> None:
    if fault.fault not in FAULTS:
        raise no_such("fault", fault.fault, FAULTS)
    if (fault.at_ns is None) == (fault.on is None):
        raise UsageError(f"a {fault.fault} begins either `at_ns` or `on` an occurrence: {fault}")
    if min(fault.at_ns or 0, fault.undo_after_ns or 0) < 0 or (
        fault.amount_ns < 0 and fault.fault not in FORTH_AND_BACK
    ):
        raise UsageError(f"a {fault.fault} has a negative time: {fault}")
    if fault.on is not None and fault.on.event.partition(":")[0] not in {*INPUTS, *EFFECTS}:
        raise UsageError(
            f"a {fault.fault} waits for {fault.on.event!r}; there are {', '.join([*INPUTS, *EFFECTS])} and note:KIND"
        )
    problem = FAULTS[fault.fault].problem(fault)
    if problem:
        raise UsageError(f"a {fault.fault} {problem}: {fault}")
    if fault.joins and "joins" not in FAULTS[fault.fault].reads:
        raise UsageError(f"nobody joins by a {fault.fault}: {fault}")
    if fault.count < 0:
        raise UsageError(f"a {fault.fault} that happens {fault.count} times: {fault}")
    known = _names(plan)
    places = {*fault.nodes, *([fault.on.node] if fault.on else [])}
    sides = {name for side in fault.sides for name in side} | {name for link in fault.cut for name in link.split(">")}
    strangers = (places - {LEADER, "*", *known}) | {
        name for name in sides - {LEADER, *known} if not CLIENT.fullmatch(name)
    }
    if strangers:
        raise UsageError(f"a {fault.fault} hits {min(strangers)!r}; the nodes are {', '.join(known)}")
