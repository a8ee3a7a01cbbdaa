"""What is done to disks."""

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
    """A write is torn only when a crash meets with it."""
    node = storm.draw.choice(nodes)
    if "crash" not in storm.kinds or not storm.may_be_down(1, 0, storm.heal_ns):
        return []
    on = Occurrence(node, storm.draw.choice(("store", "sync")), storm.draw.logarithmic(1, 200))
    return [Fault(fault="crash", on=on, undo_after_ns=storm.draw.logarithmic(1, 500) * MS)]


def _draw_stopping(storm: Storm, kind: str) -> list[Fault]:
    """Of a kind that stops a node until it ends."""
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
    """Of a kind that a node meets with when it starts: it is in force when a crash of that node ends."""
    at_ns, lasts_ns = storm.begin_ns(), storm.lasts_ns()
    if "crash" not in storm.kinds or not storm.may_be_down(1, at_ns, at_ns + lasts_ns):
        return []
    crash = Fault(fault="crash", at_ns=at_ns, undo_after_ns=lasts_ns // 2, nodes=fault.nodes)
    return [replace(fault, at_ns=at_ns, undo_after_ns=lasts_ns), crash]


KINDS: Final = (
    FaultKind(
        name="torn",
        does="a crash of these nodes leaves a prefix of the unsynced writes, and damages the key of the next one",
        inverse="a crash loses unsynced writes whole",
        reads=("nodes",),
        draw=_draw_torn,
        most=1,
        weight=2,
    ),
    FaultKind(
        name="fsync-error",
        does="with probability `rate` a sync of these nodes fails: what it was to make durable is lost, and the node crashes "
        "at that line",
        inverse="syncs succeed, and nodes that crashed so start again",
        reads=("nodes", "rate"),
        draw=lambda storm: _draw_stopping(storm, "fsync-error"),
        problem=needs_rate,
    ),
    FaultKind(
        name="disk-full",
        does="the next `store` of these nodes crashes them at that line",
        inverse="there is room, and nodes that crashed so start again",
        reads=("nodes",),
        draw=lambda storm: _draw_stopping(storm, "disk-full"),
    ),
    FaultKind(
        name="disk-slow",
        does="syncs of these nodes take `amount_ns` longer",
        inverse="they take as long as the disk does",
        reads=("nodes", "amount_ns"),
        draw=_draw_slow,
        problem=needs_amount,
    ),
    FaultKind(
        name="read-error",
        does="one of these nodes that starts cannot read its disk, and crashes at once",
        inverse="disks can be read, and nodes that crashed so start again",
        reads=("nodes",),
        draw=lambda storm: _with_a_crash(storm, Fault(fault="read-error", nodes=(storm.draw.choice(storm.names),))),
    ),
    FaultKind(
        name="rot",
        does="when one of these nodes starts, each key on its disk is damaged with probability `rate`",
        inverse="what is on a disk stays there; what was damaged stays so until it is written anew",
        reads=("nodes", "rate"),
        draw=_draw_rot,
        problem=needs_rate,
    ),
)
