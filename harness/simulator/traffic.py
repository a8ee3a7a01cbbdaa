"""Network rules under which the messages of a link affect each other: bandwidth, queue limits and reordering."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import ClassVar, Final, TypeAlias

import msgspec

from ...histories.errors import UsageError
from ...impl.node import SECOND
from ..plan import Fault, Link
from ..randomness import delays
from .kernel import Kernel
from .routes import InFlight, Route, Rule, Stage
from .rules import OVERTAKEN, Duplication, LinkRule, Loss, remix

Next: TypeAlias = Callable[[InFlight], None]
"""The network's continuation for a message that a rule has held."""

SIZES: Final = msgspec.json.Encoder(enc_hook=dict)
"""The encoder that defines a message's size: the length of its fields as JSON."""


class QueueLimit(LinkRule):
    """Allows at most `count` messages in flight on a link, and drops the rest.

    A message occupies a slot until its first arrival; duplicates need none. Messages sent before the rule started do
    not count. Messages held by a partition count from the end of the partition.
    """

    stage = Stage.ADMIT
    watches: ClassVar[bool] = True

    def __init__(self, fault: Fault) -> None:
        super().__init__(fault)
        self._capacity = fault.count
        self._in_flight: dict[Route, set[int]] = {}

    def change(self, flight: InFlight) -> bool:
        is_full = len(self._in_flight.get(flight.route, ())) >= self._capacity
        if is_full:
            flight.dropped_by = self.kind
        return is_full

    def sent(self, flight: InFlight) -> None:
        self._in_flight.setdefault(flight.route, set()).add(flight.number)

    def arrived(self, flight: InFlight) -> None:
        self._in_flight.get(flight.route, set()).discard(flight.number)


class Bandwidth(LinkRule):
    """Transmits the messages of a link one at a time, at `count` bytes per second, before the link's delay applies.

    With several active limits, a message passes each in turn. Duplicates are made afterward and use no bandwidth.
    """

    def __init__(self, fault: Fault, kernel: Kernel, forward: Next) -> None:
        super().__init__(fault)
        self._kernel, self._forward, self._bytes_per_s = kernel, forward, fault.count
        self._queues: dict[Route, deque[tuple[int, InFlight]]] = {}
        self._is_active = True

    def change(self, flight: InFlight) -> bool:
        """Queue the message. Whether that delays it is only known when it leaves the queue."""
        flight.queues += (self._enter,)
        return False

    def _enter(self, flight: InFlight) -> None:
        if not self._is_active:
            self._forward(flight)
            return
        queue = self._queues.setdefault(flight.route, deque())
        queue.append((self._kernel.now, flight))
        if len(queue) == 1:
            self._start_transmission(queue)

    def _start_transmission(self, queue: deque[tuple[int, InFlight]]) -> None:
        flight = queue[0][1]
        try:
            lasts_ns = len(SIZES.encode(flight.message)) * SECOND // self._bytes_per_s
        except (TypeError, ValueError) as error:
            raise UsageError(
                f"the message {flight.message!r:.200} holds a value that is not of its field's type"
            ) from error
        self._kernel.at(self._kernel.now + lasts_ns, self._finish_transmission, queue, flight)

    def _finish_transmission(self, queue: deque[tuple[int, InFlight]], flight: InFlight) -> None:
        if queue and queue[0][1] is flight:  # otherwise the limit has ended and the queue was flushed
            self._leave(*queue.popleft())
            if queue:
                self._start_transmission(queue)

    def _leave(self, since_ns: int, flight: InFlight) -> None:
        flight.floor_ns = flight.route.floor_ns(self._kernel.now)
        if self._kernel.now > since_ns and flight.is_late:
            self._kernel.fire(self.kind)
        self._forward(flight)

    def end(self) -> None:
        """Flush all queues in order."""
        self._is_active = False
        for queue in self._queues.values():
            while queue:
                self._leave(*queue.popleft())


class Reordering(LinkRule):
    """With probability `rate`, holds an arriving message until a later one on the same link has overtaken it.

    The message waits at most `amount_ns`. It does not wait if a later one has already arrived, or on a FIFO link.
    """

    watches: ClassVar[bool] = True

    def __init__(self, fault: Fault, kernel: Kernel, deliver: Next) -> None:
        super().__init__(fault)
        self._kernel, self._deliver = kernel, deliver
        self._threshold = OVERTAKEN.limit(fault.rate)
        self._waiting: list[InFlight] = []
        self._newest: dict[Route, int] = {}
        self._is_active = True

    def change(self, flight: InFlight) -> bool:
        """Mark the message if it is selected. Whether it must wait is only known when it arrives."""
        if OVERTAKEN.of(remix(flight.bits)) < self._threshold and not flight.route.fifo:
            flight.holds_on_arrival = self._try_hold
        return False

    def _try_hold(self, flight: InFlight) -> bool:
        """Hold an arriving message if it can still be overtaken, and return whether it is held."""
        overtaken = self._newest.get(flight.route, 0) > flight.number
        if overtaken or not self._amount_ns or not self._is_active:
            return False
        self._waiting.append(flight)
        self._kernel.fire(self.kind)
        self._kernel.at(self._kernel.now + self._amount_ns, self._expire, flight)
        return True

    def arrived(self, flight: InFlight) -> None:
        """Deliver the held messages that this one has overtaken, in the order of sending."""
        route = flight.route
        self._newest[route] = max(flight.number, self._newest.get(route, 0))
        self._release([one for one in self._waiting if one.route is route and one.number < flight.number])

    def _expire(self, flight: InFlight, _: None) -> None:
        if flight in self._waiting:
            self._release([flight])

    def _release(self, flights: list[InFlight]) -> None:
        for flight in flights:
            self._waiting.remove(flight)
        for flight in flights:
            self._deliver(flight)

    def end(self) -> None:
        self._is_active = False
        self._release(list(self._waiting))


def rules_of(link: Link, ends: tuple[str, str], kernel: Kernel, forward: Next) -> tuple[Rule, ...]:
    """Return a link's permanent rules, expressed as faults on its two ends."""
    rules: list[Rule] = []
    if link.loss:
        rules.append(Loss(Fault(fault="loss", nodes=ends, rate=link.loss)))
    if link.duplicate:
        late_ns = delays(link.delay)[-1]
        rules.append(Duplication(Fault(fault="duplication", nodes=ends, rate=link.duplicate, amount_ns=late_ns)))
    if link.queue:
        rules.append(QueueLimit(Fault(fault="queue", nodes=ends, count=link.queue)))
    if link.bytes_per_s:
        rules.append(Bandwidth(Fault(fault="bandwidth", nodes=ends, count=link.bytes_per_s), kernel, forward))
    return tuple(rules)
