"""The choices of a schedule, and the scripts that make them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Literal, TypeAlias

import msgspec

from ..plan import Switch
from .points import Place, Point


class Move(msgspec.Struct, frozen=True, gc=False):
    """One alternative of a choice. The fields are those of `plan.Switch`."""

    to: int
    event: Literal["", "start", "delay", "cancel", "wait", "stall"] = ""
    stall_s: float = 0


class Choice(msgspec.Struct, frozen=True, gc=False):
    """A moment at which a run can continue in several ways.

    Attributes:
        kind: For threads: `point`, `lock` (a point next to the acquisition of a lock), `unlock` (the first point after
            a release), `begin` (between operations), `wait` (the thread blocks or ends) or `yield` (it spins, sleeps or
            waits with a timeout). For tasks: `turn` (before a callback), `next` (after an operation) or `idle` (no
            callback is ready).
        operation, step: The position, as in `plan.Switch`.
        thread: The running thread.
        moves: The alternatives to the default.
        default: The default move, or None if it is to continue.
        place, point: The switch point, if any.
        woken: The tasks that are inside a call and ready to continue.
        can_stall: Whether a move may have a stall, and the object could notice it.
        can_stall_loop: Whether the event `stall` is possible. It is not among the moves, because it needs a duration.
    """

    kind: str
    operation: int
    step: int
    thread: int
    moves: Sequence[Move]
    default: Move | None = None
    place: Place | None = None
    point: Point | None = None
    woken: Sequence[int] = ()
    can_stall: bool = False
    can_stall_loop: bool = False

    def allows(self, move: Move) -> bool:
        if move.event == "stall":
            return self.can_stall_loop
        return Move(move.to, move.event) in self.moves

    def is_preemption(self, event: str) -> bool:
        """Return whether a move with this event counts towards the bound on preemptions."""
        return not (self.kind == "wait" or (self.kind == "idle" and event == "start"))


Script: TypeAlias = Callable[[Choice], Move | None]
"""Returns a move, or None for the default. A move that the choice does not allow is ignored."""


def script_of(switches: Iterable[Switch]) -> Script:
    """Return a script that makes exactly these switches."""
    moves = {(switch.operation, switch.step): Move(switch.to, switch.event, switch.stall_s) for switch in switches}
    return lambda choice: moves.get((choice.operation, choice.step))
