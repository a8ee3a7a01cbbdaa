"""Infinite operation generators for each Maelstrom workload. Only lin-kv writes a value twice."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Annotated, Any

from msgspec import Meta

from ...impl.node import Invocation
from ...specs.workloads.cell_calls import maelstrom_mix
from ..randomness import SeededRng


@dataclass(frozen=True, kw_only=True)
class KeyLimits:
    """The number of active keys, the writes after which a key is replaced, and the maximum steps per transaction."""

    count: Annotated[int, Meta(ge=1)] = 3
    writes_max: Annotated[int, Meta(ge=1)] = 16
    steps_max: Annotated[int, Meta(ge=1)] = 4


class KeyPool:
    """The active keys."""

    def __init__(self, limits: KeyLimits, rng: SeededRng) -> None:
        self.limits, self.rng = limits, rng
        self.keys = list(range(limits.count))
        self._written: Counter[int] = Counter()

    def read(self) -> int:
        """Return a random active key."""
        return self.rng.choice(self.keys)

    def write(self) -> tuple[int, int]:
        """Return a random active key and its next value: 1, 2, ..."""
        key = self.read()
        self._written[key] += 1
        if self._written[key] >= self.limits.writes_max:
            self.keys[self.keys.index(key)] = max(self.keys) + 1
        return key, self._written[key]


def echoes(_: KeyPool) -> Iterator[Invocation]:
    return (Invocation("echo", argument=f"echo {number}") for number in count())


def generates(_: KeyPool) -> Iterator[Invocation]:
    return (Invocation("generate") for _ in count())


def elements(add: str, pool: KeyPool) -> Iterator[Invocation]:
    """Yield additions of new elements and reads, equally often."""
    values = count()
    while True:
        yield Invocation(add, argument=next(values)) if pool.rng.happens(1, 2) else Invocation("read")


def deltas(delta_min: int, pool: KeyPool) -> Iterator[Invocation]:
    """Yield small additions and reads, equally often."""
    while True:
        yield (
            Invocation("add", argument=pool.rng.between(delta_min, 4)) if pool.rng.happens(1, 2) else Invocation("read")
        )


def registers(pool: KeyPool) -> Iterator[Invocation]:
    return (Invocation(call.action, call.key, call.argument) for call in maelstrom_mix(pool.rng, pool.read, pool.write))


def transactions(write: str, pool: KeyPool) -> Iterator[Invocation]:
    """Yield transactions in which half of the steps are reads."""
    while True:
        steps = range(pool.rng.between(1, pool.limits.steps_max))
        yield Invocation(
            "txn",
            argument=tuple(
                ("r", pool.read(), None) if pool.rng.happens(1, 2) else (write, *pool.write()) for _ in steps
            ),
        )


def logs(pool: KeyPool) -> Iterator[Invocation]:
    """Yield sends, polls and occasional reassignments."""
    while True:
        match pool.rng.weighted({"send": 3, "poll": 3, "assign": 1}):
            case "send":
                key, value = pool.write()
                yield Invocation("send", argument=(("send", str(key), value),))
            case "poll":
                yield Invocation("poll", argument=(("poll",),))
            case _:
                assigned = pool.rng.shuffled(pool.keys)[: pool.rng.between(1, len(pool.keys))]
                yield Invocation("assign", argument=tuple(map(str, sorted(assigned))))


def final_read(_: Sequence[Invocation]) -> list[Invocation]:
    """Return the final read for each node."""
    return [Invocation("read")]


def final_key_reads(invocations: Sequence[Invocation]) -> list[Invocation]:
    """Return a read of each key that the operations name."""
    return [Invocation("read", key) for key in dict.fromkeys(each.key for each in invocations) if key is not None]


def final_polls(invocations: Sequence[Invocation]) -> list[Invocation]:
    """Return operations that read all logs from the start, with enough polls even at one message per poll."""
    sends: list[Any] = [each.argument for each in invocations if each.action == "send"]
    lengths = Counter(log for ((_, log, _),) in sends)
    polls = [Invocation("poll", argument=(("poll",),))] * max(lengths.values(), default=0)
    return [Invocation("subscribe", argument=tuple(lengths)), *polls]
