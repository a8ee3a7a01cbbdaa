"""The logs of several programs as one run: each in its own order, and between them whatever order the protocol allows.

A message that was not sent cannot be received, so that the protocol itself orders most of it. Where clocks are known to be close, an event
comes after all that are older by more than their difference.

An order is looked for depth first. Orders that come to the same place in every log, and to the same states, are one.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, TypeAlias

from ...histories.errors import UsageError
from ...specs.protocols.protocol import put
from .mapping import Event, LogMap
from .validate import Validator, begun

TRIED_MAX: Final = 200_000
"""After so many tries that came to nothing, nobody knows whether there is an order."""

Places: TypeAlias = tuple[int, ...]
"""How many events of each log were followed."""

Order: TypeAlias = "tuple[Order, Event] | None"
"""The last event, behind all earlier ones."""


@dataclass(frozen=True)
class Together:
    """How far several logs can be followed as one run.

    Attributes:
        validator: after the longest order that was found.
        places: how many events of each log are in it.
        order: all of them.
        doubt: why nobody knows whether there is a longer one; "" where there is none.
    """

    validator: Validator
    places: Places
    order: Order = None
    doubt: str = ""

    @property
    def events(self) -> list[Event]:
        """The events in the order that was found."""
        found, order = [], self.order
        while order is not None:
            order, event = order
            found.append(event)
        return found[::-1]


def follow_together(mapping: LogMap, logs: Sequence[Sequence[Event]], window_s: float | None = None) -> Together:
    """Look for an order of all events that is a run of the protocol.

    Args:
        mapping: what an event stands for.
        logs: each in the order in which it was written.
        window_s: how far the clocks of two logs may be apart; None: nothing is known of clocks.

    Raises:
        UsageError: there is a window, and the map does not say when an event was.
    """
    time = getattr(mapping, "time", None)
    if window_s is not None and time is None:
        raise UsageError("--window needs to know when an event was: give the map a method time(event), in seconds")
    times = [[time(event) for event in log] if time else [0.0] * len(log) for log in logs]
    return _Search(mapping, logs, times, float("inf") if window_s is None else window_s).longest()


class _Search:
    """An order, looked for depth first."""

    def __init__(
        self, mapping: LogMap, logs: Sequence[Sequence[Event]], times: Sequence[Sequence[float]], window_s: float
    ) -> None:
        self.logs, self.times, self.window_s = logs, times, window_s
        self.goes_back = not getattr(mapping, "apart", False)
        self.first = Together(begun(mapping), (0,) * len(logs))
        self.total = sum(map(len, logs))

    def longest(self) -> Together:
        """The first order of all events, or else the longest of all orders."""
        best, doubt, seen = self.first, "", set[Any]()
        path = [(best, self._next(best.places))]
        for _ in range(TRIED_MAX + self.total * len(self.logs)):
            if not path or best.validator.events == self.total:
                break
            here, logs = path[-1]
            log = next(logs, None)
            if log is None:
                if not self.goes_back:
                    break
                path.pop()
                continue
            there = self._after(here, log)
            doubt = doubt or (there.validator.end.doubt if there.validator.end else "")
            key = (there.places, frozenset(there.validator.states))
            if there.validator.end is None and key not in seen:
                seen.add(key)
                path.append((there, self._next(there.places)))
                best = max(best, there, key=lambda each: each.validator.events)
        else:
            doubt = f"there are more than {TRIED_MAX:,} ways to put the events in order"
        return best if best.validator.events == self.total else replace(best, doubt=doubt)

    def _after(self, here: Together, log: int) -> Together:
        """One more event of that log; the validator says whether it can have happened."""
        validator, event = here.validator.fork(), self.logs[log][here.places[log]]
        validator.follow(event)
        return Together(validator, put(here.places, log, here.places[log] + 1), (here.order, event))

    def _next(self, places: Places) -> Iterator[int]:
        """The logs whose next event may come now, that with the oldest first."""
        waiting = {log: self.times[log][place] for log, place in enumerate(places) if place < len(self.logs[log])}
        latest = min(waiting.values(), default=0.0) + self.window_s
        return iter(sorted((log for log in waiting if waiting[log] <= latest), key=waiting.__getitem__))
