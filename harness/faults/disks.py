"""Disk faults."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import Fault, Occurrence
from .generator import FaultGenerator
from .kind import FaultKind, needs_amount, needs_rate


def _draw_torn(generator: FaultGenerator) -> list[Fault]:
    nodes = generator.one_or_all()
    return [Fault(fault="torn", at_ns=0, nodes=nodes), *_draw_crash_during_write(generator, nodes or generator.names)]


def _draw_crash_during_write(generator: FaultGenerator, nodes: tuple[str, ...]) -> list[Fault]:
    """Draw a crash during a write, without which no write is torn."""
    node = generator.rng.choice(nodes)
    if "crash" not in generator.kinds or not generator.reserve_downtime(1, 0, generator.heal_ns):
        return []
    on = Occurrence(node, generator.rng.choice(("store", "sync")), generator.rng.logarithmic(1, 200))
    return [Fault(fault="crash", on=on, undo_after_ns=generator.rng.logarithmic(1, 500) * MS)]


def _draw_stopping(generator: FaultGenerator, kind: str) -> list[Fault]:
    """Draw a fault of a kind that keeps a node down until the fault ends."""
    fault = replace(generator.timed_fault(kind), nodes=(generator.one_or_leader(),))
    rate = generator.rng.rate("0.02", "1") if kind == "fsync-error" else 0.0
    return [replace(fault, rate=rate)] if generator.reserve_for(fault) else []


def _draw_slow(generator: FaultGenerator) -> list[Fault]:
    return [
        replace(
            generator.timed_fault("disk-slow"),
            nodes=generator.one_or_all(),
            amount_ns=generator.rng.logarithmic(1, 500) * MS,
        )
    ]


def _draw_rot(generator: FaultGenerator) -> list[Fault]:
    node = generator.rng.choice(generator.names)
    if not generator.reserve_data_loss(node):
        return []
    return _pair_with_crash(generator, Fault(fault="rot", nodes=(node,), rate=generator.rng.rate("0.02", "1")))


def _pair_with_crash(generator: FaultGenerator, fault: Fault) -> list[Fault]:
    """Pair a fault that takes effect at startup with a crash, so that the node restarts while it is active."""
    at_ns, lasts_ns = generator.begin_ns(), generator.draw_duration_ns()
    if "crash" not in generator.kinds or not generator.reserve_downtime(1, at_ns, at_ns + lasts_ns):
        return []
    crash = Fault(fault="crash", at_ns=at_ns, undo_after_ns=lasts_ns // 2, nodes=fault.nodes)
    return [replace(fault, at_ns=at_ns, undo_after_ns=lasts_ns), crash]


KINDS: Final = (
    FaultKind(
        name="torn",
        does="a crash keeps the node's unsynced writes up to a random point, corrupts the write at that point and loses the rest",
        inverse="later crashes lose all unsynced writes; corrupt keys remain so until they are rewritten",
        reads=("nodes",),
        draw=_draw_torn,
        draws_max=1,
        weight=2,
    ),
    FaultKind(
        name="fsync-error",
        does="a sync fails with probability `rate`: its writes are lost and the node crashes at that call",
        inverse="syncs succeed and the crashed nodes restart",
        reads=("nodes", "rate"),
        draw=lambda generator: _draw_stopping(generator, "fsync-error"),
        problem=needs_rate,
    ),
    FaultKind(
        name="disk-full",
        does="each of the nodes crashes at its next `store`",
        inverse="writes succeed and the crashed nodes restart",
        reads=("nodes",),
        draw=lambda generator: _draw_stopping(generator, "disk-full"),
    ),
    FaultKind(
        name="disk-slow",
        does="syncs on the nodes take `amount_ns` longer",
        inverse="a sync that is in progress still takes the longer time",
        reads=("nodes", "amount_ns"),
        draw=_draw_slow,
        problem=needs_amount,
    ),
    FaultKind(
        name="read-error",
        does="a starting node cannot read its disk and crashes immediately",
        inverse="reads succeed and the crashed nodes restart",
        reads=("nodes",),
        draw=lambda generator: _pair_with_crash(
            generator, Fault(fault="read-error", nodes=(generator.rng.choice(generator.names),))
        ),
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
