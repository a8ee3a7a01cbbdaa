"""Membership faults: nodes that join, leave or lose their disk.

The system under test manages its own membership, so every change is requested by the operator (`Variant.operator`), a
client that acts as its administrator. A fault that cannot be undone counts as active until its `undo_after_ns` or the
heal.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import Fault
from .generator import FaultGenerator
from .kind import FaultKind, needs_amount, needs_one_node


def needs_operator(fault: Fault) -> bool:
    """Return whether the fault changes the cluster membership."""
    return bool(fault.joins) or fault.fault in {"join", "leave"}


# --- validation


def _check_join(fault: Fault) -> str:
    return "" if fault.joins else "needs the name of the new node in `joins`"


def _check_rollback(fault: Fault) -> str:
    return needs_one_node(fault) or needs_amount(fault)


# --- generation


def _draw_join(generator: FaultGenerator) -> list[Fault]:
    return (
        [replace(generator.timed_fault("join"), joins=generator.next_node_name())]
        if generator.bounds.has_operator
        else []
    )


def _draw_leave(generator: FaultGenerator) -> list[Fault]:
    """Draw the departure of one node, or of as many at once as the fault budget allows."""
    if not generator.bounds.has_operator:
        return []
    at_ns, lasts_ns = generator.begin_ns(), generator.draw_duration_ns()
    candidates = generator.rng.shuffled(generator.names)[: 1 if generator.rng.happens(1, 2) else len(generator.names)]
    leaving = [node for node in candidates if generator.reserve_departure(node, at_ns)]
    return [Fault(fault="leave", at_ns=at_ns, undo_after_ns=lasts_ns, nodes=(node,)) for node in leaving]


def _draw_lost_disk(generator: FaultGenerator, kind: str, amount_ns: int) -> list[Fault]:
    """Draw a disk loss. Outside the fault budget, the node may restart under its old name."""
    node, at_ns = generator.rng.choice(generator.names), generator.begin_ns()
    disk_loss = Fault(
        fault=kind, at_ns=at_ns, undo_after_ns=generator.draw_duration_ns(), nodes=(node,), amount_ns=amount_ns
    )
    if generator.bounds.is_unbounded and (not generator.bounds.has_operator or generator.rng.happens(1, 2)):
        return [disk_loss]
    if not generator.bounds.has_operator or not generator.reserve_departure(node, at_ns):
        return []
    return [replace(disk_loss, joins=generator.next_node_name())]


KINDS: Final = (
    FaultKind(
        name="join",
        does="a new node, named in `joins`, starts with an empty disk; a simulated administrator asks the cluster to add it",
        inverse="",
        reads=("joins",),
        draw=_draw_join,
        problem=_check_join,
        draws_max=2,
        weight=2,
    ),
    FaultKind(
        name="leave",
        does="a simulated administrator asks the cluster to remove the node, which stops permanently once that succeeds, "
        "or `amount_ns` later if it was the leader",
        inverse="",
        reads=("nodes", "amount_ns"),
        draw=_draw_leave,
        problem=needs_one_node,
        draws_max=2,
        weight=2,
    ),
    FaultKind(
        name="wipe",
        does="the node crashes and loses its disk permanently; if `joins` names a new node, a simulated administrator "
        "asks the cluster to use it as the replacement",
        inverse="if there is no replacement, the same node restarts with an empty disk",
        reads=("nodes", "joins"),
        draw=lambda generator: _draw_lost_disk(generator, "wipe", 0),
        problem=needs_one_node,
        weight=2,
    ),
    FaultKind(
        name="rollback",
        does="the node crashes and its disk reverts to its state `amount_ns` earlier; if `joins` names a new node, it "
        "gets that disk, and a simulated administrator asks the cluster to use it as the replacement",
        inverse="if there is no replacement, the same node restarts with that disk",
        reads=("nodes", "joins", "amount_ns"),
        draw=lambda generator: _draw_lost_disk(generator, "rollback", generator.rng.logarithmic(10, 2_000) * MS),
        problem=_check_rollback,
    ),
)
