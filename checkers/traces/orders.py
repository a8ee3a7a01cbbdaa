"""The orders in which the events of logs may have happened."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Protocol, TypeAlias

from ...histories.errors import UsageError
from ...specs.protocols.protocol import put
from .clocks import GetClock, Stamp, causal_chains
from .errors import located_error
from .lines import Event
from .prepared import Entry, PreparedLog

Positions: TypeAlias = tuple[int, ...]
"""The number of events consumed from each chain: a log, or a sequence of events that vector clocks order."""

Candidates: TypeAlias = list[tuple[Entry, Positions]]
"""The events that may come next, the likeliest first, each with the positions after it."""


class EventOrder(Protocol):
    """A partial order of events."""

    start: Positions

    def candidates(self, positions: Positions, /) -> Candidates:
        """Return the events that may come next. There are none only if all have been consumed."""
        ...


class LineOrder:
    """The order of one log, which is read no further than needed.

    It starts at the position `first`. `events` are those from there on that were already read.
    """

    def __init__(self, log: PreparedLog, events: list[Event], first: int = 0) -> None:
        self.start: Positions = (first,)
        self._log, self._events = log, events

    def candidates(self, positions: Positions, /) -> Candidates:
        (position,) = positions
        index = position - self.start[0]
        if index == len(self._events):
            event = next(self._log, None)
            if event is None:
                return []
            self._events.append(event)
        return [(Entry(self._events[index], self._log, position), (position + 1,))]


class PartialOrder:
    """The order of several logs: that of their vector clocks if there are any, or else that of the lines of each.

    Args:
        logs: The logs, which are read to their ends.
        get_clock: Returns the vector clock of an event, or is None.
        time: Returns the time of an event in seconds, or is None.
        window_s: The maximum clock skew. An event follows all events that are older by more than this.

    Attributes:
        total: The number of events.
        has_window: Whether times restrict the order.
    """

    def __init__(
        self,
        logs: Sequence[PreparedLog],
        get_clock: GetClock | None,
        time: Callable[[Event], float] | None,
        window_s: float | None,
    ) -> None:
        if window_s is not None and time is None:
            raise UsageError("--window needs event times: give the mapping a method time(event) that returns seconds")
        self._chains = [[Entry(event, log, position) for position, event in enumerate(log)] for log in logs]
        self._stamps: list[list[Stamp]] = []
        if get_clock is not None:
            chains = causal_chains(self._chains, get_clock)
            self._chains = [[entry for entry, _ in chain] for chain in chains]
            self._stamps = [[stamp for _, stamp in chain] for chain in chains]
        self._times = [[_time_of(entry, time) if time else 0.0 for entry in chain] for chain in self._chains]
        self._window_s = float("inf") if window_s is None else window_s
        self.has_window = window_s is not None
        self.start: Positions = (0,) * len(self._chains)
        self.total = sum(map(len, self._chains))

    def candidates(self, positions: Positions, /) -> Candidates:
        chains = [chain for chain, position in enumerate(positions) if position < len(self._chains[chain])]
        if self._stamps:
            chains = self._without_successors(chains, positions)
        times = {chain: self._times[chain][positions[chain]] for chain in chains}
        latest = min(times.values(), default=0.0) + self._window_s
        return [
            (self._chains[chain][positions[chain]], put(positions, chain, positions[chain] + 1))
            for chain in sorted(chains, key=times.__getitem__)
            if not times[chain] > latest
        ]

    def _without_successors(self, chains: list[int], positions: Positions) -> list[int]:
        """Return the chains whose next event does not follow that of another, in the order of their lines."""
        minimal: dict[int, Stamp] = {}
        for stamp, chain in sorted((self._stamps[chain][positions[chain]], chain) for chain in chains):
            if not any(other.precedes(stamp) for other in minimal.values()):
                minimal[chain] = stamp
        if len({stamp.log for stamp in minimal.values()}) > 1:
            return list(minimal)
        return sorted(minimal, key=lambda chain: self._chains[chain][positions[chain]].position)


def _time_of(entry: Entry, time: Callable[[Event], float]) -> float:
    try:
        return time(entry.event) + 0.0
    except Exception as error:  # noqa: BLE001  # the user's code may raise anything
        raise located_error(error, entry.place(), entry.event)  # noqa: B904  # the cause is set
