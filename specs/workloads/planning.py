"""Drawing a workload's calls in advance, for worlds whose plans list every operation."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from ...histories.event import Kind
from ..model import Call
from .base import Attempt, Client, Turn, Workload


class _Planner(Client):
    """A client that only collects calls. Their outcomes are not known yet."""

    def perform(self, call: Call) -> Attempt:
        self.attempts.append(Attempt(call, Kind.INFO))
        return self.attempts[-1]


def planned_turns(turns: Iterator[Turn], number: int = 0, clients: int = 1) -> list[Call]:
    """Return the calls of the turns, as the client with this number would make them all."""
    planner = _Planner(number, clients, lambda _: 0)
    for turn in turns:
        turn.act(planner)
    return [attempt.call for attempt in planner.attempts]


def planned_calls(workload: Workload, below: Callable[[int], int]) -> Iterator[Call]:
    """Yield calls of the concurrent phase without end. `below` is the source of randomness, as for `Client`."""
    planner = _Planner(0, 1, below)
    while True:
        first = len(planner.attempts)
        workload.step(planner)
        yield from (attempt.call for attempt in planner.attempts[first:])


def planned_final_reads(workload: Workload, calls: Sequence[Call]) -> list[Call]:
    """Return reads that cover the writes among `calls`, whichever of them take effect."""
    planner = _Planner(0, 1, lambda _: 0)
    workload.read_back(planner, [Attempt(call, Kind.INFO) for call in calls])
    reads = [attempt.call for attempt in planner.attempts]
    return [read for read in reads if read.argument is None] or reads  # a read of everything is enough
