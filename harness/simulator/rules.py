"""What faults do to each message for itself: it is lost, copied or late, or a partition keeps it from crossing."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import ClassVar, Final

import msgspec

from ..plan import Delay, Fault
from ..randomness import QUANTILES, delays
from .routes import InFlight, Rule, Turn

TAIL_MAX: Final = 50
"""No delay of a heavy tail is longer than so many times what it is named after."""


class Bits(msgspec.Struct, frozen=True):
    """The bits of a message's luck that belong to one purpose: so many of them, above the lowest `shift`."""

    shift: int
    width: int

    @property
    def mask(self) -> int:
        """Them alone, once the luck is shifted."""
        return (1 << self.width) - 1

    def of(self, luck: int) -> int:
        """Them, as a number."""
        return (luck >> self.shift) & self.mask

    def limit(self, rate: float) -> float:
        """Something of this probability happens when they are less than that."""
        return rate * (1 << self.width)


LOSS: Final = Bits(12, 16)
DUPLICATE: Final = Bits(28, 12)
LATE: Final = Bits(40, 12)
AMOUNT: Final = Bits(52, 12)
ALWAYS: Final = Bits(0, 0)
"""No bits: what happens to every message."""

OVERTAKEN: Final = Bits(52, 12)
TAIL: Final = Bits(40, 12)
"""Of the further luck."""


def further(luck: int) -> int:
    """More luck, for what finds no room in the 64 bits: them times an odd number, of which the upper half is good."""
    return luck * 0x9E37_79B9_7F4A_7C15 & 0xFFFF_FFFF_FFFF_FFFF


def part_of(amount_ns: int, luck: int) -> int:
    """Between none and all of a duration, each equally likely."""
    return amount_ns * (luck >> AMOUNT.shift) // QUANTILES


class OnLinks(Rule):
    """A rule for all links that begin or end at one of the nodes of a fault: with its `rate`, if it has bits for that."""

    turn = Turn.CHANGE
    bits: ClassVar[Bits] = ALWAYS

    def __init__(self, fault: Fault) -> None:
        self.kind, self._amount_ns = fault.fault, fault.amount_ns
        self.shift, self.mask = self.bits.shift, self.bits.mask
        self.limit = 1 if self.bits is ALWAYS else self.bits.limit(fault.rate)
        self._nodes = frozenset(fault.nodes)

    def hits(self, sender: str, receiver: str) -> bool:
        """Whether one of the two is hit."""
        return sender in self._nodes or receiver in self._nodes


class Loss(OnLinks):
    """A message is lost."""

    turn = Turn.LOSE
    bits = LOSS

    def change(self, flight: InFlight) -> bool:
        """Lose it."""
        flight.why = self.kind
        return True


class Duplication(OnLinks):
    """A message arrives a second time, up to `amount_ns` later than the first."""

    bits = DUPLICATE

    def change(self, flight: InFlight) -> bool:
        """Add a copy."""
        flight.delays.append(flight.delays[0] + part_of(self._amount_ns, flight.luck))
        return True


class Delaying(OnLinks):
    """A message is up to `amount_ns` later, each duration equally likely, and so overtaken by others."""

    turn = Turn.DELAY
    bits = LATE

    def change(self, flight: InFlight) -> bool:
        """Delay all copies."""
        return flight.put_off(self.late_ns(flight.luck))

    def late_ns(self, luck: int) -> int:
        """Each duration equally likely."""
        return part_of(self._amount_ns, luck)


class HeavyTail(Delaying):
    """Every message is later: most by less than half of `amount_ns`, a few by a lot."""

    bits = ALWAYS

    def __init__(self, fault: Fault) -> None:
        super().__init__(fault)
        mean_ns = fault.amount_ns
        self._quantiles = delays(Delay(shape="heavy_tail", min_ns=0, mean_ns=mean_ns, max_ns=TAIL_MAX * mean_ns))

    def late_ns(self, luck: int) -> int:
        """A quantile."""
        return self._quantiles[TAIL.of(further(luck))]


class PartitionRule(Rule):
    """No message crosses from one side to another, or goes along a link that is cut: here it is dropped.

    A node that is on no side is on one more, also one that joins meanwhile. A client that is on no side stands with the node
    that it talks to, so nothing of its own is cut.
    """

    shift, mask, limit = ALWAYS.shift, ALWAYS.mask, 1
    turn = Turn.LOSE

    def __init__(self, fault: Fault, nodes: Collection[str]) -> None:
        self.kind, self._nodes = fault.fault, nodes
        self._one_way, self._amount_ns = fault.one_way, fault.amount_ns
        self._cut = frozenset(fault.cut)
        self._rest = len(fault.sides)
        self._side_of = {name: number for number, side in enumerate(fault.sides) for name in side}

    def hits(self, sender: str, receiver: str) -> bool:
        """Whether the two are on different sides; with `one_way`, and the sender is on the first."""
        if self._cut:
            return f"{sender}>{receiver}" in self._cut
        here, there = self._side(sender), self._side(receiver)
        if here is None or there is None or here == there:
            return False
        return here == 0 or not self._one_way

    def _side(self, name: str) -> int | None:
        return self._side_of.get(name, self._rest if name in self._nodes else None)

    def change(self, flight: InFlight) -> bool:
        """Lose it."""
        flight.why = self.kind
        return True


class Jam(PartitionRule):
    """A partition that holds messages until its end, when their fate is decided anew; other rules may hit them then."""

    turn = Turn.HOLD

    def __init__(self, fault: Fault, nodes: Collection[str], decide: Callable[[InFlight], None]) -> None:
        super().__init__(fault, nodes)
        self._held: list[InFlight] = []
        self._decide = decide

    def change(self, flight: InFlight) -> bool:
        """Hold it."""
        flight.is_held = True
        self._held.append(flight)
        return True

    def end(self) -> None:
        """Send what was held on its way again."""
        for flight in self._held:
            self._decide(flight)


class Slowdown(PartitionRule):
    """A partition that messages cross, `amount_ns` late."""

    turn = Turn.DELAY

    def change(self, flight: InFlight) -> bool:
        """Delay all copies."""
        return flight.put_off(self._amount_ns)

    def late_ns(self, luck: int) -> int:  # noqa: ARG002  # all are equally late
        """The same for all messages."""
        return self._amount_ns
