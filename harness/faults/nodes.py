"""Node faults: crashes, pauses and slow nodes."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import LEADER, Fault
from .kind import FaultKind, needs_amount
from .storm import Storm, in_order


def _draw_crash(storm: Storm) -> list[Fault]:
    if storm.is_lasting:
        return _within_budget(storm, (storm.draw.choice(storm.names),), storm.begin_ns(), storm.lasts_ns())
    shape = storm.draw.weighted({"event": 6, "one": 1, "leader": 3, "all": 1, "some": 1})
    if shape == "event":
        return _crash_on_event(storm)
    lasts_ns = _restart_ns(storm)
    at_ns = storm.begin_ns()
    if shape == "leader":
        return _within_budget(storm, (LEADER,), at_ns, lasts_ns)
    many = {"one": 1, "some": storm.draw.between(1, len(storm.names)), "all": len(storm.names)}[shape]
    many = max(1, min(many, storm.bounds.down_max))
    nodes = in_order(storm.draw.shuffled(storm.names)[:many])
    return _within_budget(storm, nodes, at_ns, lasts_ns)


def _within_budget(storm: Storm, nodes: tuple[str, ...], at_ns: int, lasts_ns: int) -> list[Fault]:
    crash = Fault(fault="crash", at_ns=at_ns, undo_after_ns=lasts_ns, nodes=nodes)
    return [crash] if storm.bears(crash, len(nodes)) else []


def _crash_on_event(storm: Storm) -> list[Fault]:
    draw = storm.draw
    node = "*" if draw.happens(1, 4) else draw.choice(storm.names)
    series = storm.series(node)
    restart_ns = draw.logarithmic(1, 20) * MS if draw.happens(1, 2) else _restart_ns(storm)
    if not storm.may_be_down(len(series) if node == "*" else 1, 0, storm.heal_ns):  # it could start at any time
        return []
    return [Fault(fault="crash", on=on, undo_after_ns=restart_ns) for on in series]


def _restart_ns(storm: Storm) -> int:
    """Draw a restart delay: zero, or 1 ms to 2 s."""
    return 0 if storm.draw.happens(1, 4) else storm.draw.logarithmic(1, 2_000) * MS


def _draw_crash_loop(storm: Storm) -> list[Fault]:
    fault = storm.for_a_while("crash-loop")
    if not storm.bears(fault):
        return []
    fault = replace(fault, nodes=(storm.one_or_leader(),), amount_ns=storm.draw.logarithmic(5, 500) * MS)
    return [replace(fault, count=storm.draw.between(2, 8) if storm.draw.happens(1, 2) else 0)]


def _draw_pause(storm: Storm) -> list[Fault]:
    draw = storm.draw
    if not storm.is_lasting and draw.happens(1, 2):
        node = "*" if draw.happens(1, 4) else draw.choice(storm.names)
        lasts_ns = draw.logarithmic(10, 2_000) * MS
        return [Fault(fault="pause", on=on, undo_after_ns=lasts_ns) for on in storm.series(node)]
    pause = storm.for_a_while("pause")
    if draw.happens(1, 4):
        many = draw.between(1, len(storm.names))
        return [replace(pause, nodes=in_order(draw.shuffled(storm.names)[:many]))]
    return [replace(pause, nodes=(storm.one_or_leader(),))]


def _draw_slow_node(storm: Storm) -> list[Fault]:
    fault = storm.for_a_while("slow-node")
    nodes = () if storm.draw.happens(1, 4) else (storm.one_or_leader(),)
    return [replace(fault, nodes=nodes, amount_ns=storm.draw.logarithmic(100, 30_000) * MS // 1_000)]


KINDS: Final = (
    FaultKind(
        name="crash",
        does="the nodes lose their memory and all unsynced writes",
        inverse="the nodes restart from their disks",
        reads=("nodes",),
        draw=_draw_crash,
        most=16,
        weight=8,
    ),
    FaultKind(
        name="crash-loop",
        does="the nodes alternate between down and up every `amount_ns`, "
        "for `count` crashes, or until the fault ends if `count` is 0",
        inverse="the nodes restart and stay up",
        reads=("nodes", "amount_ns", "count"),
        draw=_draw_crash_loop,
        problem=needs_amount,
    ),
    FaultKind(
        name="pause",
        does="the nodes freeze: messages, timers and sync completions wait, even across a crash; clocks keep running",
        inverse="the nodes resume and handle the waiting inputs in order",
        reads=("nodes",),
        draw=_draw_pause,
        most=12,
        weight=2,
    ),
    FaultKind(
        name="slow-node",
        does="the nodes take `amount_ns` to handle each input, and later inputs queue up",
        inverse="the nodes handle inputs instantly",
        reads=("nodes", "amount_ns"),
        draw=_draw_slow_node,
        problem=needs_amount,
    ),
)
