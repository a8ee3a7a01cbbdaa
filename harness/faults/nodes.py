"""Node faults: crashes, pauses and slow nodes."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import LEADER, Fault
from .generator import FaultGenerator, sort_nodes
from .kind import FaultKind, needs_amount

CRASHES: Final = ("crash", "crash-loop")
RESTART: Final = "restart"
TAKING_DOWN: Final = (*CRASHES, RESTART)
"""The kinds to which `never_crash` and `crashed_max` apply."""


def _draw_crash(generator: FaultGenerator) -> list[Fault]:
    if generator.is_lasting:
        return _crash_if_within_budget(
            generator, (generator.rng.choice(generator.names),), generator.begin_ns(), generator.draw_duration_ns()
        )
    shape = generator.rng.weighted({"event": 6, "one": 1, "leader": 3, "all": 1, "some": 1})
    if shape == "event":
        return _draw_crash_on_event(generator)
    lasts_ns = _restart_ns(generator)
    at_ns = generator.begin_ns()
    if shape == "leader":
        return _crash_if_within_budget(generator, (LEADER,), at_ns, lasts_ns)
    count = {"one": 1, "some": generator.rng.between(1, len(generator.names)), "all": len(generator.names)}[shape]
    count = max(1, min(count, generator.bounds.down_max))
    nodes = sort_nodes(generator.rng.shuffled(generator.names)[:count])
    return _crash_if_within_budget(generator, nodes, at_ns, lasts_ns)


def _crash_if_within_budget(
    generator: FaultGenerator, nodes: tuple[str, ...], at_ns: int, lasts_ns: int
) -> list[Fault]:
    crash = Fault(fault="crash", at_ns=at_ns, undo_after_ns=lasts_ns, nodes=nodes)
    return [crash] if generator.reserve_for(crash, len(nodes)) else []


def _draw_crash_on_event(generator: FaultGenerator) -> list[Fault]:
    rng = generator.rng
    node = "*" if rng.happens(1, 4) else rng.choice(generator.names)
    series = generator.series(node)
    restart_ns = rng.logarithmic(1, 20) * MS if rng.happens(1, 2) else _restart_ns(generator)
    # The event could occur at any time, so downtime is reserved for the whole fault phase.
    if not generator.reserve_downtime(len(series) if node == "*" else 1, 0, generator.heal_ns):
        return []
    return [Fault(fault="crash", on=on, undo_after_ns=restart_ns) for on in series]


def _restart_ns(generator: FaultGenerator) -> int:
    """Draw a restart delay: zero, or 1 ms to 2 s."""
    return 0 if generator.rng.happens(1, 4) else generator.rng.logarithmic(1, 2_000) * MS


def _draw_crash_loop(generator: FaultGenerator) -> list[Fault]:
    fault = generator.timed_fault("crash-loop")
    if not generator.reserve_for(fault):
        return []
    fault = replace(fault, nodes=(generator.one_or_leader(),), amount_ns=generator.rng.logarithmic(5, 500) * MS)
    return [replace(fault, count=generator.rng.between(2, 8) if generator.rng.happens(1, 2) else 0)]


def _draw_pause(generator: FaultGenerator) -> list[Fault]:
    rng = generator.rng
    if not generator.is_lasting and rng.happens(1, 2):
        node = "*" if rng.happens(1, 4) else rng.choice(generator.names)
        lasts_ns = rng.logarithmic(10, 2_000) * MS
        return [Fault(fault="pause", on=on, undo_after_ns=lasts_ns) for on in generator.series(node)]
    pause = generator.timed_fault("pause")
    if rng.happens(1, 4):
        count = rng.between(1, len(generator.names))
        return [replace(pause, nodes=sort_nodes(rng.shuffled(generator.names)[:count]))]
    return [replace(pause, nodes=(generator.one_or_leader(),))]


def _draw_slow_node(generator: FaultGenerator) -> list[Fault]:
    fault = generator.timed_fault("slow-node")
    nodes = () if generator.rng.happens(1, 4) else (generator.one_or_leader(),)
    return [replace(fault, nodes=nodes, amount_ns=generator.rng.logarithmic(100, 30_000) * MS // 1_000)]


KINDS: Final = (
    FaultKind(
        name="crash",
        does="the nodes lose their memory and all unsynced writes; for a service, that depends on `cause`",
        inverse="the nodes restart from their disks",
        reads=("nodes", "cause"),
        draw=_draw_crash,
        draws_max=16,
        weight=8,
    ),
    FaultKind(
        name="crash-loop",
        does="the nodes alternate between down and up every `amount_ns`, "
        "for `count` crashes, or until the fault ends if `count` is 0; `cause` is as for a crash",
        inverse="the nodes restart and stay up",
        reads=("nodes", "amount_ns", "count", "cause"),
        draw=_draw_crash_loop,
        problem=needs_amount,
    ),
    FaultKind(
        name="pause",
        does="the nodes freeze while their clocks keep running; messages, timers and sync completions queue up, and a node that restarts stays paused",
        inverse="the nodes resume and handle the queued inputs in order",
        reads=("nodes",),
        draw=_draw_pause,
        draws_max=12,
        weight=2,
    ),
    FaultKind(
        name="slow-node",
        does="the nodes take `amount_ns` to handle each input, and later inputs queue up",
        inverse="the nodes finish their current input, then handle the queued ones at once",
        reads=("nodes", "amount_ns"),
        draw=_draw_slow_node,
        problem=needs_amount,
    ),
)

RESTART_KIND: Final = FaultKind(
    name=RESTART,
    does="the nodes of a service get SIGTERM, and are killed unless they exit within `amount_ns`",
    inverse="the nodes start again, each once it has exited",
    reads=("nodes", "amount_ns"),
    draw=lambda _: [],  # see `drawn_kinds`
)
