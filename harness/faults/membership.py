"""Membership faults: nodes that join, leave or lose their disk.

The cluster manages its own membership, so the operator (`Variant.operator`) requests every change. A fault that cannot
be undone counts as active until its `undo_after_ns` or the heal.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import Fault
from .kind import FaultKind, needs_amount
from .storm import Storm


def needs_operator(fault: Fault) -> bool:
    """Return whether the fault changes the cluster membership."""
    return bool(fault.joins) or fault.fault in {"join", "leave"}


# --- validation


def _no_newcomer(fault: Fault) -> str:
    return "" if fault.joins else "needs the name of the node that `joins`"


def _not_one_node(fault: Fault) -> str:
    here = fault.on is not None and not fault.nodes
    return "" if len(fault.nodes) == 1 or here else "must name exactly one node"


def _no_rollback(fault: Fault) -> str:
    return _not_one_node(fault) or needs_amount(fault)


# --- generation


def _draw_join(storm: Storm) -> list[Fault]:
    return [replace(storm.for_a_while("join"), joins=storm.newcomer())] if storm.bounds.is_operated else []


def _draw_leave(storm: Storm) -> list[Fault]:
    """Draw the departure of one node, or of as many at once as the fault budget allows."""
    if not storm.bounds.is_operated:
        return []
    at_ns, lasts_ns = storm.begin_ns(), storm.lasts_ns()
    wanted = storm.draw.shuffled(storm.names)[: 1 if storm.draw.happens(1, 2) else len(storm.names)]
    going = [node for node in wanted if storm.may_go(node, at_ns)]
    return [Fault(fault="leave", at_ns=at_ns, undo_after_ns=lasts_ns, nodes=(node,)) for node in going]


def _draw_lost_disk(storm: Storm, kind: str, amount_ns: int) -> list[Fault]:
    """Draw a disk loss. Outside the fault budget, the node may restart under its old name."""
    node, at_ns = storm.draw.choice(storm.names), storm.begin_ns()
    lost = Fault(fault=kind, at_ns=at_ns, undo_after_ns=storm.lasts_ns(), nodes=(node,), amount_ns=amount_ns)
    if storm.bounds.is_unbounded and (not storm.bounds.is_operated or storm.draw.happens(1, 2)):
        return [lost]
    if not storm.bounds.is_operated or not storm.may_go(node, at_ns):
        return []
    return [replace(lost, joins=storm.newcomer())]


KINDS: Final = (
    FaultKind(
        name="join",
        does="the node that `joins` starts with an empty disk, and the operator asks to add it",
        inverse="",
        reads=("joins",),
        draw=_draw_join,
        problem=_no_newcomer,
        most=2,
        weight=2,
    ),
    FaultKind(
        name="leave",
        does="the operator asks to remove the node, which stops permanently once that succeeds",
        inverse="",
        reads=("nodes",),
        draw=_draw_leave,
        problem=_not_one_node,
        most=2,
        weight=2,
    ),
    FaultKind(
        name="wipe",
        does="the node crashes and loses its disk permanently; the operator asks to replace it with the node that `joins`",
        inverse="if no node joins, the same node restarts with an empty disk",
        reads=("nodes", "joins"),
        draw=lambda storm: _draw_lost_disk(storm, "wipe", 0),
        problem=_not_one_node,
        weight=2,
    ),
    FaultKind(
        name="rollback",
        does="the node crashes and its disk reverts to its state `amount_ns` earlier; the operator asks to replace it "
        "with the node that `joins`, which gets that disk",
        inverse="if no node joins, the same node restarts with that disk",
        reads=("nodes", "joins", "amount_ns"),
        draw=lambda storm: _draw_lost_disk(storm, "rollback", storm.draw.logarithmic(10, 2_000) * MS),
        problem=_no_rollback,
    ),
)
