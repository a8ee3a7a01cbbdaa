"""Clock faults."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import Fault
from .generator import FaultGenerator
from .kind import FaultKind


def _check_jump(fault: Fault) -> str:
    return "" if fault.amount_ns else "needs a nonzero `amount_ns`, positive or negative"


def _check_strobe(fault: Fault) -> str:
    return _check_jump(fault) or ("" if fault.count > 0 else "needs a `count` of at least 1 jump per second")


def _check_drift(fault: Fault) -> str:
    return "" if fault.rate > 0 else "needs a `rate` above 0; 1 means no drift"


def _draw_strobe(generator: FaultGenerator) -> list[Fault]:
    count = generator.rng.logarithmic(1, 1_000)
    return [replace(_draw_jump(generator, "clock-strobe"), undo_after_ns=generator.draw_duration_ns(), count=count)]


def _draw_jump(generator: FaultGenerator, kind: str) -> Fault:
    """Draw a clock jump of 1 ms to 10 s, forward or backward."""
    sign = 1 if generator.rng.happens(1, 2) else -1
    return Fault(
        fault=kind,
        at_ns=generator.begin_ns(),
        nodes=(generator.rng.choice(generator.names),),
        amount_ns=sign * generator.rng.logarithmic(1, 10_000) * MS,
    )


def _draw_drift(generator: FaultGenerator) -> list[Fault]:
    faster = generator.rng.happens(1, 2)
    deviation = generator.rng.rate("0.0001", "0.5")
    drift = generator.timed_fault("clock-drift")
    return [
        replace(
            drift,
            nodes=(generator.rng.choice(generator.names),),
            rate=round(1 + deviation if faster else 1 - deviation, 6),
        )
    ]


KINDS: Final = (
    FaultKind(
        name="clock-offset",
        does="the wall clocks of the nodes are offset by `amount_ns`",
        inverse="the clocks jump back by the same amount",
        reads=("nodes", "amount_ns"),
        draw=lambda generator: [
            replace(_draw_jump(generator, "clock-offset"), undo_after_ns=generator.draw_duration_ns())
        ],
        problem=_check_jump,
    ),
    FaultKind(
        name="clock-drift",
        does="the clocks and timers of the nodes run at `rate` times normal speed",
        inverse="the old rate is restored; the accumulated error remains",
        reads=("nodes", "rate"),
        draw=_draw_drift,
        problem=_check_drift,
    ),
    FaultKind(
        name="clock-step",
        does="the wall clocks of the nodes jump permanently by `amount_ns`, forward or backward",
        inverse="",
        reads=("nodes", "amount_ns"),
        draw=lambda generator: [_draw_jump(generator, "clock-step")],
        problem=_check_jump,
    ),
    FaultKind(
        name="clock-strobe",
        does="the wall clocks of the nodes jump back and forth by `amount_ns`, `count` times per second",
        inverse="the jumps leave no lasting offset",
        reads=("nodes", "amount_ns", "count"),
        draw=_draw_strobe,
        problem=_check_strobe,
    ),
)
