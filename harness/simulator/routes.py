"""Routes (one direction between two addresses), messages in flight, and the base class of network rules.

Rules run in fixed stages, so the outcome does not depend on which fault started first: a lost message is neither held
nor delayed. Each message has 64 random bits, divided among the rules so that one rule does not affect another's draws.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import IntEnum
from typing import ClassVar, Final, Protocol

from ...impl.node import Message
from ..plan import Delivery
from ..randomness import QUANTILES

CLIENT_ADDRESS: Final = re.compile(r"(c\d+|front|operator(?::transfers)?)(\.[1-9]\d*)?")
"""The address of an incarnation of a client, the shared client object (`front`), the operator or the balancer."""

DELAY_BITS: Final = QUANTILES - 1
"""The mask for the low random bits of a message, which select the quantile of its delay."""


class Receiver(Protocol):
    """An incarnation of a node or client."""

    alive: bool
    has_started: bool

    def receive(self, sender: str, message: Message) -> None:
        """Handle an incoming message."""
        ...

    def find_recipient(self, sender: str, /) -> Receiver | None:
        """Return the incarnation that gets a message for this one if it arrives now, or None if it is lost."""
        ...


class Endpoint:
    """A network endpoint: a machine, or an incarnation of a client or service.

    Attributes:
        address: The address that messages are sent to.
        name: The name in plans. A client has one name for all its addresses.
        incarnation: The incarnation that receives messages.
        receive: That incarnation's bound `receive` method.
        forwarding_faults: The number of active faults that pass messages for earlier incarnations to the current one.
    """

    address: str
    name: str
    incarnation: Receiver
    receive: Callable[[str, Message], None]
    forwarding_faults: int = 0


class Stage(IntEnum):
    """The stage in which a rule runs."""

    LOSE = 0
    """Drops every selected message."""
    HOLD = 1
    """Holds the message before it enters the link."""
    ADMIT = 2
    """May drop the message, depending on the other traffic on the link."""
    CHANGE = 3
    """Changes how the message arrives."""
    DELAY = 4
    """Only delays the message."""


class Rule:
    """The effect of a fault on messages. A message is selected if `bits >> shift & mask < limit`.

    Attributes:
        kind: The kind of fault.
        watches: Whether `sent` and `arrived` are called for each message.
    """

    stage: ClassVar[Stage]
    watches: ClassVar[bool] = False
    kind: str
    shift: int
    mask: int
    limit: float

    def hits(self, sender: str, receiver: str) -> bool:
        """Return whether the rule applies to the link from `sender` to `receiver`."""
        raise NotImplementedError

    def change(self, flight: InFlight) -> bool:
        """Apply the rule to a selected message that has not been dropped, and return whether it had an effect."""
        raise NotImplementedError

    def late_ns(self, bits: int) -> int:  # noqa: ARG002  # used by subclasses
        """Return the extra delay of a selected message. It is 0 except in the DELAY stage."""
        return 0

    def sent(self, flight: InFlight) -> None:
        """Observe a message that enters the link. Not called for messages that `plan.deliveries` fixes."""

    def arrived(self, flight: InFlight) -> None:
        """Observe the arrival of a copy of a message."""

    def end(self) -> None:
        """Release any held messages, because the rule is no longer active."""


@dataclass(slots=True, eq=False)
class Route:
    """One direction between two addresses.

    Attributes:
        sent: The number of messages sent.
        draw: Returns the random bits for the next message.
        delays: The quantiles of the link's delay.
        deliveries: The deliveries that the plan fixes, by message number.
        rules: The link's permanent rules and those of active faults, sorted by stage.
        watchers: The rules that observe each message.
        fifo: Whether messages arrive in the order of sending.
        plain: Whether only the base delay applies.
        is_simple: Whether there is no tracing, no watcher and no fixed delivery.
    """

    sender: Endpoint
    receiver: Endpoint
    draw: Callable[[int], int]
    delays: tuple[int, ...]
    deliveries: dict[int, Delivery]
    fifo: bool
    rules: tuple[Rule, ...] = ()
    watchers: tuple[Rule, ...] = ()
    plain: bool = False
    is_simple: bool = False
    sent: int = 0
    _last_ns: int = 0

    def in_order(self, time: int) -> int:
        """Return the arrival time on a FIFO link: `time`, or the previous arrival if that is later."""
        if time > self._last_ns:  # noqa: PLR1730  # calling `max` is too slow on this hot path
            self._last_ns = time
        return self._last_ns

    def floor_ns(self, now: int) -> int:
        """Return the minimum delay that FIFO order requires, or -1 if the link is not FIFO."""
        return self._last_ns - now if self.fifo else -1


@dataclass(slots=True, eq=False)
class InFlight:
    """A message in flight on a route that is not plain.

    Attributes:
        number: Its position among the messages of its route.
        bits: Its 64 random bits.
        receiver: The incarnation that it was sent to.
        delays: The delay of each copy, in nanoseconds.
        floor_ns: The minimum delay on a FIFO link.
        dropped_by: The kind of fault that dropped it, or "".
        is_held: Whether a rule is holding it.
        queues: One function for each bandwidth queue that it must still enter.
        holds_on_arrival: If set, called on arrival; returns whether the message is held back.
    """

    route: Route
    number: int
    receiver: Receiver
    bits: int
    message: Message
    message_id: int
    delays: list[int] = field(default_factory=list)
    floor_ns: int = -1
    dropped_by: str = ""
    is_held: bool = False
    queues: tuple[Callable[[InFlight], None], ...] = ()
    holds_on_arrival: Callable[[InFlight], bool] | None = None

    @property
    def is_late(self) -> bool:
        """Whether a copy arrives later than FIFO order alone requires."""
        return max(self.delays) > self.floor_ns

    def add_delay(self, by_ns: int) -> bool:
        """Delay all copies, and return whether any arrives later as a result."""
        self.delays = [delay + by_ns for delay in self.delays]
        return by_ns > 0 and self.is_late

    def override(self, delivery: Delivery) -> None:
        """Apply the delivery that the plan fixes for this message."""
        if delivery.delay_ns is None:
            self.dropped_by = "delivery"
        else:
            self.delays = [delivery.delay_ns] * delivery.copies
