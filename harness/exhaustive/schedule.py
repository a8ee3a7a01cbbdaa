"""Schedules as data: steps, bounds, and the plan type that holds a schedule."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final, Literal

import msgspec

from ...histories.errors import UsageError
from ...impl.node import Message
from ..plan import Plan, read_as

ANY_NODE: Final = "*"
"""As the node of an operation, means that every node is tried."""


class Move(msgspec.Struct, frozen=True, omit_defaults=True):
    """One step of a schedule.

    Attributes:
        do: A client invokes or abandons an operation, a message is delivered, a timer fires, or a node crashes and
            restarts.
        at: The address of the node or client that takes the step.
        peer: The sender of the message, or the node that the operation is sent to.
        name: The timer name, message type or action.
        body: The fields of the message, or the key and argument of the operation, as JSON.
        stays: Whether a duplicate of the message stays in flight.
        crash_in_sync: If not 0, the node crashes and restarts before the handler's n-th `sync` completes.
    """

    do: Literal["invoke", "give-up", "deliver", "fire", "crash"]
    at: str
    peer: str = ""
    name: str = ""
    body: str = ""
    stays: bool = False
    crash_in_sync: int = 0

    def __str__(self) -> str:
        description = {
            "invoke": f"invokes {self.name}({self.body})" + (f" at {self.peer}" if self.peer else ""),
            "give-up": "abandons its operation",
            "deliver": f"receives {'a copy of ' if self.stays else ''}{self.name} from {self.peer}",
            "fire": f"times out ({self.name})",
            "crash": "crashes and restarts",
        }[self.do]
        return f"{self.at} {description}" + (
            f", crashes in sync {self.crash_in_sync} and restarts" if self.crash_in_sync else ""
        )


class Envelope(msgspec.Struct, frozen=True):
    """A message with its sender and receiver."""

    sender: str
    to: str
    message: Message

    def delivery(self) -> Move:
        """Return the step that delivers this message."""
        body = msgspec.json.encode(msgspec.structs.asdict(self.message), enc_hook=_plain, order="deterministic")
        return Move("deliver", self.to, self.sender, str(self.message.__struct_config__.tag), body.decode())


def _plain(value: Any) -> Any:
    return dict(value) if isinstance(value, Mapping) else str(value)


class ScheduleBounds(msgspec.Struct, frozen=True, kw_only=True):
    """The bounds on one schedule. Message loss needs no bound, because a schedule need not deliver every message.

    Attributes:
        crashes: The total number of crashes.
        timers: The number of timer firings plus abandoned operations.
        messages: The number of messages sent.
        duplicates: The number of deliveries that leave a copy in flight.
        terms: The highest `term` that a node may record in a note, or None for no limit.
    """

    crashes: int = 0
    timers: int = 1
    messages: int = 40
    duplicates: int = 0
    terms: int | None = None


class ScheduledPlan(Plan, frozen=True, kw_only=True):
    """A plan with an explicit schedule of steps instead of times, links and faults."""

    schedule: tuple[Move, ...]


def read_scheduled(path: Path) -> ScheduledPlan:
    """Read a plan with a schedule.

    Raises:
        UsageError: The file cannot be read or is not such a plan.
    """
    plan = read_as(ScheduledPlan, path, "upheld exhaust")
    names = [*plan.node_ids, *dict.fromkeys(f"c{each.client}" for each in plan.operations)]
    for number, move in enumerate(plan.schedule, 1):
        if move.at.partition(".")[0] not in names:
            raise UsageError(f"{path}: step {number} names unknown actor {move.at!r}; use one of {', '.join(names)}")
    return plan


def describe_schedule(moves: Sequence[Move]) -> str:
    """Return a phrase that lists the steps of a schedule, one on each line, for an error message."""
    steps = "".join(f"\n{number:>4}  {move}" for number, move in enumerate(moves, 1))
    return f"in this schedule:{steps}" if moves else "before the first step"
