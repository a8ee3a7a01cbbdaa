"""Link faults: loss, duplication, delay, reordering and capacity limits."""

from __future__ import annotations

from functools import partial
from typing import Final

from msgspec.structs import replace

from ...impl.node import MS
from ..plan import Fault
from ..randomness import SeededRng
from .generator import FaultGenerator
from .kind import FaultKind, needs_rate


def _check_limit(fault: Fault) -> str:
    return "" if fault.count > 0 else "needs a `count` of at least 1"


def replay_to(node: str, rng: SeededRng, *, since_ns: int) -> Fault:
    """Draw a fault without a start that repeats all or half of the messages to a node in the last `since_ns`."""
    rate = rng.choice((0.5, 1.0, 1.0))
    return Fault(fault="duplication", mode="replay", nodes=(node,), rate=rate, amount_ns=since_ns, undo_after_ns=0)


def _draw_link_fault(
    generator: FaultGenerator, kind: str, *, rate: float = 0.0, most_ms: int = 0, count: int = 0
) -> list[Fault]:
    amount_ns = generator.rng.logarithmic(2, most_ms) * MS if most_ms else 0
    is_throughout = generator.rng.happens(1, 3)
    fault = Fault(fault=kind, at_ns=0) if is_throughout else generator.timed_fault(kind)
    return [replace(fault, nodes=generator.one_or_all(), rate=rate, amount_ns=amount_ns, count=count)]


_probabilistic: Final = partial(FaultKind, reads=("nodes", "rate", "amount_ns"), problem=needs_rate, draws_max=3)
_limit: Final = partial(FaultKind, reads=("nodes", "count"), problem=_check_limit, draws_max=2)
KINDS: Final = (
    _probabilistic(
        name="loss",
        does="each message to or from the nodes is lost with probability `rate`",
        inverse="lost messages are not sent again",
        reads=("nodes", "rate"),
        draw=lambda generator: _draw_link_fault(generator, "loss", rate=generator.rng.rate("0.005", "0.4")),
        weight=3,
    ),
    _probabilistic(
        name="duplication",
        does=(
            "with probability `rate` a message to or from the nodes arrives again, up to `amount_ns` later; with the "
            "`mode` replay, that share of what nodes sent to them in the last `amount_ns` arrives again now, at most "
            "the `oldest` N of each link and kind if that is set; with the `mode` stale, a message between nodes is "
            "lost and an old answer arrives instead"
        ),
        inverse="copies that are in flight still arrive",
        reads=("nodes", "rate", "amount_ns", "mode", "oldest"),
        draw=lambda generator: _draw_link_fault(
            generator, "duplication", rate=generator.rng.rate("0.01", "0.5"), most_ms=1_000
        ),
        weight=2,
    ),
    _probabilistic(
        name="delay",
        does="with probability `rate` a message to or from the nodes is delayed by up to `amount_ns` and may be overtaken",
        inverse="messages that are in flight keep their extra delay",
        draw=lambda generator: _draw_link_fault(
            generator, "delay", rate=generator.rng.rate("0.02", "1"), most_ms=1_000
        ),
        weight=3,
    ),
    _probabilistic(
        name="reordering",
        does=(
            "with probability `rate` a message to or from the nodes is held until a later one on its link overtakes "
            "it, for at most `amount_ns`; FIFO links are not affected"
        ),
        inverse="held messages are delivered at once",
        draw=lambda generator: _draw_link_fault(
            generator, "reordering", rate=generator.rng.rate("0.02", "1"), most_ms=1_000
        ),
        weight=2,
    ),
    FaultKind(
        name="heavy-tail",
        does=(
            "messages to or from the nodes get an extra delay with a mean of about `amount_ns`: the median is about "
            "half of that, the 99.9th percentile 30 times and the maximum 50 times"
        ),
        inverse="messages that are in flight keep their extra delay",
        reads=("nodes", "amount_ns"),
        draw=lambda generator: _draw_link_fault(generator, "heavy-tail", most_ms=50),
        draws_max=2,
    ),
    _limit(
        name="bandwidth",
        does="each link to or from the nodes transmits messages one at a time, at `count` bytes of JSON per second",
        inverse="queued messages are sent at once",
        draw=lambda generator: _draw_link_fault(
            generator, "bandwidth", count=generator.rng.logarithmic(1_000, 1_000_000)
        ),
    ),
    _limit(
        name="queue",
        does="each link to or from the nodes holds at most `count` messages in flight and drops the rest",
        inverse="dropped messages are not sent again",
        draw=lambda generator: _draw_link_fault(generator, "queue", count=generator.rng.logarithmic(1, 16)),
    ),
)
