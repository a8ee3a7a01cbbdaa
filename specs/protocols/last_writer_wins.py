"""Multi-primary replication with last-writer-wins (Johnson and Thomas, The Maintenance of Duplicate Databases, 1975).

Keys are independent, so the specification has only one, and a value is identified by its timestamp. A clock may show any
time. Messages stay in the network forever; a lost message is one that is never received.
"""

from __future__ import annotations

from typing import Final, TypeAlias

from .mutations import without
from .protocol import Immutable, action, invariant, put
from .specification import Specification

Stamp: TypeAlias = tuple[int, int]
"""A timestamp: a time, and the primary that made the write."""


class Write(Immutable):
    """A write with its timestamp, and that of the value that its primary had before."""

    stamp: Stamp
    overwrites: Stamp


class Primary(Immutable):
    """The timestamp of a primary's value, and the writes that it has made or received."""

    stamp: Stamp = (0, 0)
    seen: frozenset[Write] = frozenset()


class State(Immutable):
    """The primaries and all writes sent."""

    primaries: tuple[Primary, ...]
    messages: frozenset[Write] = frozenset()


class LastWriterWins:
    """Every primary accepts writes, and keeps the value with the latest timestamp."""

    def __init__(self, primaries: int = 3, writes: int = 3, times: int = 2) -> None:
        self.primaries, self.writes, self.times = range(primaries), writes, range(1, times + 1)

    def initial(self) -> State:
        return State(primaries=(Primary(),) * len(self.primaries))

    def outline(self, state: State) -> object:
        """Return the number of different values, and whether their times are tied."""
        stamps = {primary.stamp for primary in state.primaries}
        return len(stamps), len({time for time, _ in stamps}) < len(stamps)

    @action("primaries", "times")
    def write(self, state: State, number: int, now: int) -> State | None:
        """A primary whose clock shows `now` applies a client's write, and sends it to the others."""
        if len(state.messages) == self.writes:
            return None
        old = state.primaries[number].stamp
        return self.apply_write(state, number, Write((self.next_time(old, now), number), overwrites=old))

    def next_time(self, old: Stamp, now: int) -> int:
        """Return the clock's time, raised above that of the value to overwrite."""
        return max(now, old[0] + 1)

    @action("primaries", Write)
    def receive(self, state: State, number: int, write: Write) -> State | None:
        """A write arrives at another primary."""
        return None if write in state.primaries[number].seen else self.apply_write(state, number, write)

    def apply_write(self, state: State, number: int, write: Write) -> State:
        primary = state.primaries[number]
        stamp = write.stamp if self.wins(write.stamp, primary.stamp) else primary.stamp
        return State(put(state.primaries, number, Primary(stamp, primary.seen | {write})), state.messages | {write})

    def wins(self, new: Stamp, old: Stamp) -> bool:
        return new > old

    @invariant
    def converged(self, state: State) -> bool:
        """Primaries that have seen the same writes have the same value."""
        return len(set(state.primaries)) == len({primary.seen for primary in state.primaries})

    @invariant
    def overwritten_values_are_gone(self, state: State) -> bool:
        """No primary has a value after it has seen a write that overwrote it."""
        return all(write.overwrites != primary.stamp for primary in state.primaries for write in primary.seen)


class TrustsClock(LastWriterWins):
    """A write gets the clock's time, even if the value to overwrite has a later one."""

    def next_time(self, old: Stamp, now: int) -> int:  # noqa: ARG002
        return now


class NoTieBreaker(LastWriterWins):
    """Of two writes with the same time, a primary keeps the one that arrived first."""

    def wins(self, new: Stamp, old: Stamp) -> bool:
        return new[0] > old[0]


SPEC: Final = Specification(
    name="last-writer-wins",
    protocol=LastWriterWins,
    broken={
        "trusts-clock": TrustsClock,
        "no-tie-breaker": NoTieBreaker,
        "last-arrival-wins": without(
            LastWriterWins, "wins", "A primary applies every write that arrives, regardless of its timestamp."
        ),
    },
    minimums={"primaries": 1, "times": 1},
)
