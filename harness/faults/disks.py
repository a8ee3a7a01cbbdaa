"""Disk faults."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import Fault, Occurrence
from .kind import FaultKind, needs_amount, needs_rate
from .storm import Storm


def _draw_torn(storm: Storm) -> list[Fault]:
    nodes = storm.some()
    return [Fault(fault="torn", at_ns=0, nodes=nodes), *_crash_at_a_write(storm, nodes or storm.names)]


def _crash_at_a_write(storm: Storm, nodes: tuple[str, ...]) -> list[Fault]:
    """Draw a crash during a write, without which no write is torn."""
    node = storm.draw.choice(nodes)
    if "crash" not in storm.kinds or not storm.may_be_down(1, 0, storm.heal_ns):
        return []
    on = Occurrence(node, storm.draw.choice(("store", "sync")), storm.draw.logarithmic(1, 200))
    return [Fault(fault="crash", on=on, undo_after_ns=storm.draw.logarithmic(1, 500) * MS)]


def _draw_stopping(storm: Storm, kind: str) -> list[Fault]:
    """Draw a fault of a kind that keeps a node down until the fault ends."""
    fault = replace(storm.for_a_while(kind), nodes=(storm.one_or_leader(),))
    rate = storm.draw.rate("0.02", "1") if kind == "fsync-error" else 0.0
    return [replace(fault, rate=rate)] if storm.bears(fault) else []


def _draw_slow(storm: Storm) -> list[Fault]:
    return [replace(storm.for_a_while("disk-slow"), nodes=storm.some(), amount_ns=storm.draw.logarithmic(1, 500) * MS)]


def _draw_rot(storm: Storm) -> list[Fault]:
    node = storm.draw.choice(storm.names)
    if not storm.may_spoil(node):
        return []
    return _with_a_crash(storm, Fault(fault="rot", nodes=(node,), rate=storm.draw.rate("0.02", "1")))


def _with_a_crash(storm: Storm, fault: Fault) -> list[Fault]:
    """Pair a fault that takes effect at startup with a crash, so that the node restarts while it is active."""
    at_ns, lasts_ns = storm.begin_ns(), storm.lasts_ns()
    if "crash" not in storm.kinds or not storm.may_be_down(1, at_ns, at_ns + lasts_ns):
        return []
    crash = Fault(fault="crash", at_ns=at_ns, undo_after_ns=lasts_ns // 2, nodes=fault.nodes)
    return [replace(fault, at_ns=at_ns, undo_after_ns=lasts_ns), crash]


KINDS: Final = (
    FaultKind(
        name="torn",
        does="a crash preserves a prefix of the node's unsynced writes and corrupts the key of the next one",
        inverse="a crash loses all unsynced writes",
        reads=("nodes",),
        draw=_draw_torn,
        most=1,
        weight=2,
    ),
    FaultKind(
        name="fsync-error",
        does="a sync fails with probability `rate`: its writes are lost and the node crashes at that call",
        inverse="syncs succeed and the crashed nodes restart",
        reads=("nodes", "rate"),
        draw=lambda storm: _draw_stopping(storm, "fsync-error"),
        problem=needs_rate,
    ),
    FaultKind(
        name="disk-full",
        does="each of the nodes crashes at its next `store`",
        inverse="writes succeed and the crashed nodes restart",
        reads=("nodes",),
        draw=lambda storm: _draw_stopping(storm, "disk-full"),
    ),
    FaultKind(
        name="disk-slow",
        does="syncs on the nodes take `amount_ns` longer",
        inverse="syncs take their normal time",
        reads=("nodes", "amount_ns"),
        draw=_draw_slow,
        problem=needs_amount,
    ),
    FaultKind(
        name="read-error",
        does="a starting node cannot read its disk and crashes immediately",
        inverse="reads succeed and the crashed nodes restart",
        reads=("nodes",),
        draw=lambda storm: _with_a_crash(storm, Fault(fault="read-error", nodes=(storm.draw.choice(storm.names),))),
    ),
    FaultKind(
        name="rot",
        does="when a node starts, each key on its disk is corrupted with probability `rate`",
        inverse="no more keys are corrupted; corrupt keys remain so until they are rewritten",
        reads=("nodes", "rate"),
        draw=_draw_rot,
        problem=needs_rate,
    ),
)
