"""Vector clocks in logs, and the happens-before order that they define."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from operator import le
from typing import Any, NamedTuple, TypeAlias

from ...histories.errors import UsageError
from .errors import located_error
from .lines import Event
from .prepared import Entry

GetClock: TypeAlias = Callable[[Event], Any]
"""Returns the vector clock of an event as it was logged, or None if it has none."""


class Stamp(NamedTuple):
    """The position of an event in the happens-before order.

    Attributes:
        rank: Its index in one total order that respects the clocks.
        clock: Its vector clock. All have the same nodes in the same order.
        log: The index of its log.
    """

    rank: int
    clock: tuple[int, ...]
    log: int

    def precedes(self, other: Stamp) -> bool:
        """Return whether this event happened before `other`. Equal clocks in one log keep the order of their lines."""
        if self.clock == other.clock:
            return self.log == other.log and self.rank < other.rank
        return all(map(le, self.clock, other.clock))


def clock_in_field(name: str) -> GetClock:
    """Return the function that reads a clock from the field `name`, or from a nested field such as `packet.clock`."""

    def get_clock(event: Event) -> Any:
        value: Any = event
        for part in [name] if name in event else name.split("."):
            value = value.get(part) if isinstance(value, Mapping) else None
        return value

    return get_clock


def causal_chains(logs: Sequence[Sequence[Entry]], get_clock: GetClock) -> list[list[tuple[Entry, Stamp]]]:
    """Partition the events into chains, in each of which an event happened before the next.

    Raises:
        MappingError: A clock is malformed or missing. Only the events before a log's first clock may have none.
    """
    counted = [
        (entry, counts, number)
        for number, log in enumerate(logs)
        for entry, counts in zip(log, _clocks_of(log, get_clock), strict=True)
    ]
    if counted and all(counts is None for _, counts, _ in counted):
        problem = UsageError("no event has a vector clock; check the name of the field, and that `read` keeps it")
        raise located_error(problem, counted[-1][0].place(), counted[-1][0].event)
    nodes = list(dict.fromkeys(node for _, counts, _ in counted for node in counts or ()))
    counted.sort(key=lambda each: sum((each[1] or {}).values()))
    chains: list[list[tuple[Entry, Stamp]]] = []
    for rank, (entry, counts, number) in enumerate(counted):
        stamp = Stamp(rank, tuple((counts or {}).get(node, 0) for node in nodes), number)
        chain = next((chain for chain in chains if chain[-1][1].precedes(stamp)), None)
        if chain is None:
            chains.append([(entry, stamp)])
        else:
            chain.append((entry, stamp))
    return chains


def _clocks_of(log: Sequence[Entry], get_clock: GetClock) -> list[dict[str, int] | None]:
    clocks: list[dict[str, int] | None] = []
    for entry in log:
        try:
            logged = get_clock(entry.event)
            clocks.append(None if logged is None else _parse(logged))
        except Exception as error:  # noqa: BLE001  # the user's code may raise anything
            raise located_error(error, entry.place(), entry.event)  # noqa: B904  # the cause is set
    first = next((index for index, clock in enumerate(clocks) if clock is not None), len(log))
    is_unordered = first == len(log) > 1  # more than a header
    missing = next((index for index in range(0 if is_unordered else first, len(log)) if clocks[index] is None), None)
    if missing is not None:
        problem = UsageError(
            "the event has no vector clock; check the name of the field and that `read` keeps it, or drop the line there"
        )
        raise located_error(problem, log[missing].place(), log[missing].event)
    return clocks


def _parse(logged: Any) -> dict[str, int]:
    """Return the counts by node of an object, a list of counts, a list of pairs, or one of those as JSON text."""
    clock = logged
    if isinstance(clock, str):
        try:
            clock = json.loads(clock)
        except ValueError, RecursionError:
            clock = None
    if isinstance(clock, Mapping | list | tuple):
        if isinstance(clock, Mapping):
            pairs = list(clock.items())
        elif all(isinstance(each, list | tuple) and len(each) == 2 for each in clock):
            pairs = list(clock)
        else:
            pairs = list(enumerate(clock))
        counts = {str(node): int(count) for node, count in pairs if _is_count(count)}
        if len(counts) == len(pairs):
            return counts
    raise UsageError(
        f'{logged!r:.80} is not a vector clock; expected counts of 0 or more, as in {{"n1": 2, "n2": 0}} or [2, 0]'
    )


def _is_count(value: Any) -> bool:
    return (type(value) is int or (type(value) is float and value.is_integer())) and value >= 0
