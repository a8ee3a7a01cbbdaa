"""Trace validation of several logs as one run: a search for an interleaving that the protocol allows.

The protocol itself determines most of the order, since a message cannot be received before it is sent. If the clock
skew is bounded, an event also follows all events that are older by more than the bound.

The search is depth first, and merges interleavings that reach the same positions and the same states.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, TypeAlias

from ...histories.errors import UsageError
from ...specs.protocols.protocol import put
from ..limits import search_limit
from .mapping import Event, TraceMapping, get_time, is_independent
from .validate import Validator, new_validator

Positions: TypeAlias = tuple[int, ...]
"""The number of events consumed from each log."""

Order: TypeAlias = "tuple[Order, Event] | None"
"""An interleaving as a linked list: the earlier events, and the last event."""


@dataclass(frozen=True)
class InterleavingResult:
    """The longest valid interleaving found for several logs.

    Attributes:
        validator: The validator after that interleaving.
        positions: The number of events that it includes from each log.
        order: Its events.
        undecided_reason: The reason why a longer interleaving may exist, or "" if there is none.
    """

    validator: Validator
    positions: Positions
    order: Order = None
    undecided_reason: str = ""

    @property
    def events(self) -> list[Event]:
        events, order = [], self.order
        while order is not None:
            order, event = order
            events.append(event)
        return events[::-1]


def find_interleaving(
    mapping: TraceMapping, logs: Sequence[Sequence[Event]], window_s: float | None = None
) -> InterleavingResult:
    """Search for an interleaving of all events that is a run of the protocol.

    Args:
        mapping: The trace mapping.
        logs: The logs, each in the order in which it was written.
        window_s: The maximum clock skew between logs, or None if it is unknown.

    Raises:
        UsageError: A window is given, but the mapping has no `time`.
    """
    time = get_time(mapping)
    if window_s is not None and time is None:
        raise UsageError("--window needs event times: give the mapping a method time(event) that returns seconds")
    times = [[time(event) for event in log] if time else [0.0] * len(log) for log in logs]
    return _Search(mapping, logs, times, float("inf") if window_s is None else window_s).longest()


class _Search:
    """A depth-first search for an interleaving."""

    def __init__(
        self, mapping: TraceMapping, logs: Sequence[Sequence[Event]], times: Sequence[Sequence[float]], window_s: float
    ) -> None:
        self.logs, self.times, self.window_s = logs, times, window_s
        self.backtracks = not is_independent(mapping)
        self.first = InterleavingResult(new_validator(mapping), (0,) * len(logs))
        self.total = sum(map(len, logs))

    def longest(self) -> InterleavingResult:
        """Return the first complete interleaving, or else the longest partial one."""
        best, undecided_reason, seen = self.first, "", set[Any]()
        path = [(best, self._eligible_logs(best.positions))]
        attempts_max = search_limit("interleavings")
        for _ in range(attempts_max + self.total * len(self.logs)):
            if not path or best.validator.events == self.total:
                break
            current, candidates = path[-1]
            log = next(candidates, None)
            if log is None:
                if not self.backtracks:
                    break
                path.pop()
                continue
            extended = self._extend(current, log)
            undecided_reason = undecided_reason or (
                extended.validator.stop_reason.undecided_reason if extended.validator.stop_reason else ""
            )
            key = (extended.positions, frozenset(extended.validator.states))
            if extended.validator.stop_reason is None and key not in seen:
                seen.add(key)
                path.append((extended, self._eligible_logs(extended.positions)))
                best = max(best, extended, key=lambda each: each.validator.events)
        else:
            undecided_reason = (
                f"there are more than {attempts_max:,} interleavings of the events; raise --limit interleavings=N"
            )
        return best if best.validator.events == self.total else replace(best, undecided_reason=undecided_reason)

    def _extend(self, current: InterleavingResult, log: int) -> InterleavingResult:
        """Append the next event of `log`. The validator records whether it was rejected."""
        validator, event = current.validator.fork(), self.logs[log][current.positions[log]]
        validator.follow(event)
        return InterleavingResult(
            validator, put(current.positions, log, current.positions[log] + 1), (current.order, event)
        )

    def _eligible_logs(self, positions: Positions) -> Iterator[int]:
        """Return the logs whose next event is within the window, oldest first."""
        next_times = {
            log: self.times[log][position] for log, position in enumerate(positions) if position < len(self.logs[log])
        }
        latest = min(next_times.values(), default=0.0) + self.window_s
        return iter(sorted((log for log in next_times if next_times[log] <= latest), key=next_times.__getitem__))
