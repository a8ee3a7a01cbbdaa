"""Membership faults: nodes that join, leave or lose their disk.

The cluster manages its own membership, so the operator (`Variant.operator`) requests every change. A fault that cannot
be undone counts as active until its `undo_after_ns` or the heal.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import Fault
from .generator import FaultGenerator
from .kind import FaultKind, needs_amount


def needs_operator(fault: Fault) -> bool:
    """Return whether the fault changes the cluster membership."""
    return bool(fault.joins) or fault.fault in {"join", "leave"}


# --- validation


def _check_join(fault: Fault) -> str:
    return "" if fault.joins else "needs the name of the node that `joins`"


def _check_one_node(fault: Fault) -> str:
    here = fault.on is not None and not fault.nodes
    return "" if len(fault.nodes) == 1 or here else "must name exactly one node"


def _check_rollback(fault: Fault) -> str:
    return _check_one_node(fault) or needs_amount(fault)


# --- generation


def _draw_join(generator: FaultGenerator) -> list[Fault]:
    return [replace(generator.timed_fault("join"), joins=generator.newcomer())] if generator.bounds.is_operated else []


def _draw_leave(generator: FaultGenerator) -> list[Fault]:
    """Draw the departure of one node, or of as many at once as the fault budget allows."""
    if not generator.bounds.is_operated:
        return []
    at_ns, lasts_ns = generator.begin_ns(), generator.lasts_ns()
    wanted = generator.rng.shuffled(generator.names)[: 1 if generator.rng.happens(1, 2) else len(generator.names)]
    going = [node for node in wanted if generator.reserve_departure(node, at_ns)]
    return [Fault(fault="leave", at_ns=at_ns, undo_after_ns=lasts_ns, nodes=(node,)) for node in going]


def _draw_lost_disk(generator: FaultGenerator, kind: str, amount_ns: int) -> list[Fault]:
    """Draw a disk loss. Outside the fault budget, the node may restart under its old name."""
    node, at_ns = generator.rng.choice(generator.names), generator.begin_ns()
    lost = Fault(fault=kind, at_ns=at_ns, undo_after_ns=generator.lasts_ns(), nodes=(node,), amount_ns=amount_ns)
    if generator.bounds.is_unbounded and (not generator.bounds.is_operated or generator.rng.happens(1, 2)):
        return [lost]
    if not generator.bounds.is_operated or not generator.reserve_departure(node, at_ns):
        return []
    return [replace(lost, joins=generator.newcomer())]


KINDS: Final = (
    FaultKind(
        name="join",
        does="the node that `joins` starts with an empty disk, and the operator asks to add it",
        inverse="",
        reads=("joins",),
        draw=_draw_join,
        problem=_check_join,
        most=2,
        weight=2,
    ),
    FaultKind(
        name="leave",
        does="the operator asks to remove the node, which stops permanently once that succeeds",
        inverse="",
        reads=("nodes",),
        draw=_draw_leave,
        problem=_check_one_node,
        most=2,
        weight=2,
    ),
    FaultKind(
        name="wipe",
        does="the node crashes and loses its disk permanently; the operator asks to replace it with the node that `joins`",
        inverse="if no node joins, the same node restarts with an empty disk",
        reads=("nodes", "joins"),
        draw=lambda generator: _draw_lost_disk(generator, "wipe", 0),
        problem=_check_one_node,
        weight=2,
    ),
    FaultKind(
        name="rollback",
        does="the node crashes and its disk reverts to its state `amount_ns` earlier; the operator asks to replace it "
        "with the node that `joins`, which gets that disk",
        inverse="if no node joins, the same node restarts with that disk",
        reads=("nodes", "joins", "amount_ns"),
        draw=lambda generator: _draw_lost_disk(generator, "rollback", generator.rng.logarithmic(10, 2_000) * MS),
        problem=_check_rollback,
    ),
)
