"""What is done to messages all the way along some links."""

from __future__ import annotations

from functools import partial
from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import Fault
from .kind import FaultKind, needs_rate
from .storm import Storm


def _nothing_passes(fault: Fault) -> str:
    return "" if fault.count > 0 else "lets something pass: its `count` is at least 1"


def _on_messages(storm: Storm, kind: str, *, rate: float = 0.0, most_ms: int = 0, count: int = 0) -> list[Fault]:
    amount_ns = storm.draw.logarithmic(2, most_ms) * MS if most_ms else 0
    is_throughout = storm.draw.happens(1, 3)
    fault = Fault(fault=kind, at_ns=0) if is_throughout else storm.for_a_while(kind)
    return [replace(fault, nodes=storm.some(), rate=rate, amount_ns=amount_ns, count=count)]


_by_chance: Final = partial(FaultKind, reads=("nodes", "rate", "amount_ns"), problem=needs_rate, most=3)
_limit: Final = partial(FaultKind, reads=("nodes", "count"), problem=_nothing_passes, most=2)
KINDS: Final = (
    _by_chance(
        name="loss",
        does="each message to or from these nodes is lost with probability `rate`",
        inverse="no message is lost any more",
        reads=("nodes", "rate"),
        draw=lambda storm: _on_messages(storm, "loss", rate=storm.draw.rate("0.005", "0.4")),
        weight=3,
    ),
    _by_chance(
        name="duplication",
        does="with probability `rate` a message to or from these nodes arrives once more, up to `amount_ns` later",
        inverse="each message arrives once",
        draw=lambda storm: _on_messages(storm, "duplication", rate=storm.draw.rate("0.01", "0.5"), most_ms=1_000),
        weight=2,
    ),
    _by_chance(
        name="delay",
        does="with probability `rate` a message to or from these nodes is up to `amount_ns` late, and overtaken",
        inverse="messages take as long as their link says",
        draw=lambda storm: _on_messages(storm, "delay", rate=storm.draw.rate("0.02", "1"), most_ms=1_000),
        weight=3,
    ),
    _by_chance(
        name="reordering",
        does=(
            "with probability `rate` a message to or from these nodes waits until a later one of its link has overtaken "
            "it, or `amount_ns` have passed; never on a link that keeps the order of sending"
        ),
        inverse="what waits arrives, and no message waits any more",
        draw=lambda storm: _on_messages(storm, "reordering", rate=storm.draw.rate("0.02", "1"), most_ms=1_000),
        weight=2,
    ),
    FaultKind(
        name="heavy-tail",
        does=(
            "each message to or from these nodes is later by about `amount_ns` on average: every second one by about half "
            "of that, one in a thousand by thirty times that, none by more than fifty times"
        ),
        inverse="messages take as long as their link says",
        reads=("nodes", "amount_ns"),
        draw=lambda storm: _on_messages(storm, "heavy-tail", most_ms=50),
        most=2,
    ),
    _limit(
        name="bandwidth",
        does="on each link to or from these nodes messages go one behind the other, `count` bytes of JSON a second",
        inverse="what waits is under way at once, and messages wait for each other no more",
        draw=lambda storm: _on_messages(storm, "bandwidth", count=storm.draw.logarithmic(1_000, 1_000_000)),
    ),
    _limit(
        name="queue",
        does="on each link to or from these nodes at most `count` messages are on their way; what is sent beyond is lost",
        inverse="there is room for all messages",
        draw=lambda storm: _on_messages(storm, "queue", count=storm.draw.logarithmic(1, 16)),
    ),
)
