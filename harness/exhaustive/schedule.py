"""Schedules as data: their steps, their bounds, and the plan that has one."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, Literal

import msgspec

from ...histories.errors import UsageError
from ...impl.node import Message
from ..plan import Plan, read_as

ANY_NODE: Final = "*"
"""As the node of an operation: each of them is tried."""


class Move(msgspec.Struct, frozen=True, omit_defaults=True):
    """One step of a schedule.

    Attributes:
        do: a client invokes its next operation, or gives it up; a message is delivered; a timer fires; a node crashes, and
            starts again.
        at: the address of the node or client that takes the step.
        peer: who sent the message, or the node that an operation turns to.
        name: of the timer, the type of message, or the action.
        body: the fields of the message, or key and argument of the operation, as JSON.
        stays: a copy of the message stays in flight.
        crash_in_sync: the node crashes before this `sync` of the handler (from 1) has ended, and starts again; 0: it does not.
    """

    do: Literal["invoke", "give-up", "deliver", "fire", "crash"]
    at: str
    peer: str = ""
    name: str = ""
    body: str = ""
    stays: bool = False
    crash_in_sync: int = 0

    def __str__(self) -> str:
        does = {
            "invoke": f"invokes {self.name}({self.body})" + (f" at {self.peer}" if self.peer else ""),
            "give-up": "gives its operation up",
            "deliver": f"gets {'a copy of ' if self.stays else ''}{self.name} from {self.peer}",
            "fire": f"times out ({self.name})",
            "crash": "crashes and restarts",
        }[self.do]
        return f"{self.at} {does}" + (
            f", crashes in sync {self.crash_in_sync} and restarts" if self.crash_in_sync else ""
        )


class Envelope(msgspec.Struct, frozen=True):
    """A message with its sender and its receiver."""

    sender: str
    to: str
    message: Message

    def delivery(self) -> Move:
        """The step in which it arrives."""
        body = msgspec.json.encode(msgspec.structs.asdict(self.message), enc_hook=_plain, order="deterministic")
        return Move("deliver", self.to, self.sender, str(self.message.__struct_config__.tag), body.decode())


def _plain(value: Any) -> Any:
    return dict(value) if isinstance(value, Mapping) else str(value)


class ScheduleBounds(msgspec.Struct, frozen=True, kw_only=True):
    """How much one schedule may have. Losses need no bound: no schedule has to deliver a message.

    Attributes:
        crashes: of all nodes together.
        timers: firings of timers, and operations that clients give up.
        messages: that are sent.
        duplicates: deliveries that leave a copy in flight.
        terms: the highest `term` that a node may note; None: any.
    """

    crashes: int = 0
    timers: int = 1
    messages: int = 40
    duplicates: int = 0
    terms: int | None = None


class ScheduledPlan(Plan, frozen=True, kw_only=True):
    """A plan whose steps say what happens next, in place of times, links and faults."""

    schedule: tuple[Move, ...]


def has_schedule(path: Path) -> bool:
    """Whether the file is meant as such a plan; what is wrong with it is for its reader to say."""
    try:
        return "schedule" in msgspec.json.decode(path.read_bytes(), type=dict[str, msgspec.Raw])
    except (OSError, msgspec.DecodeError, RecursionError):
        return False


def read_scheduled(path: Path) -> ScheduledPlan:
    """The plan in a file.

    Raises:
        UsageError: the file cannot be read, or holds no such plan.
    """
    plan = read_as(ScheduledPlan, path, "upheld exhaust")
    names = [*plan.node_ids, *dict.fromkeys(f"c{each.client}" for each in plan.operations)]
    for number, move in enumerate(plan.schedule, 1):
        if move.at.partition(".")[0] not in names:
            raise UsageError(f"{path}: step {number} is taken by {move.at!r}; name one of {', '.join(names)}")
    return plan
