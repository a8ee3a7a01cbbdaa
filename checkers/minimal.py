"""From a history that shows an anomaly to the fewest operations that show it."""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Sequence
from itertools import pairwise
from typing import TypeVar

from ..histories.event import Operation
from ..histories.history import History

T = TypeVar("T")
P = TypeVar("P")


def minimal_history(
    history: History, fails: Callable[[History], bool], *, begin_with: Collection[Operation] | None = None
) -> History:
    """A part of the history that fails, and of which no operation can be left out without its ceasing to fail.

    What is left out is struck, as if it had never been, so `fails` must ask for the kind of the anomaly: a read of what a
    struck write wrote is another one. Halves are left out first, then smaller parts, down to single operations (Zeller
    and Hildebrandt, Simplifying and Isolating Failure-Inducing Input, 2002, section 3). It asks O(m^2) times at worst, for
    the m operations that it begins with. Events of no client stay.

    Args:
        history: fails.
        fails: whether a history shows the anomaly in question; it must say the same of the same history.
        begin_with: the operations of the anomaly; if these alone do not fail, all of the history is begun with.
    """
    if begin_with is not None:
        excerpt = with_the_world(history, begin_with)
        history = excerpt if fails(excerpt) else history
    left, parts = history.operations, 2
    while len(left) > 1:
        for begin, end in _bounds(len(left), parts):
            rest = left[:begin] + left[end:]
            smaller = history.without(left[begin:end])
            if fails(smaller):
                history, left, parts = smaller, rest, max(2, parts - 1)
                break
        else:
            if parts == len(left):
                break
            parts = min(len(left), 2 * parts)
    return history


def without_chunks(rest: Sequence[T], size: int, will_do: Callable[[Sequence[T]], bool]) -> list[T]:
    """Leave out every run of `size` operations that can be, from the front."""
    return list(followed(_without_each_chunk(tuple(rest), size, list), will_do))


def ddmin(items: Sequence[T], proposal: Callable[[tuple[T, ...]], P]) -> Generator[P, bool, tuple[T, ...]]:
    """A shortest sub-sequence of which no single item can be left out: all are left out first, then halves, and so on.

    It yields a proposal for each shorter one, and is sent whether that will do.
    """
    kept, size = tuple(items), len(items)
    while size >= 1:
        kept = yield from _without_each_chunk(kept, size, proposal)
        size = min(size // 2, len(kept))
    return kept


def _without_each_chunk(
    kept: tuple[T, ...], size: int, proposal: Callable[[tuple[T, ...]], P]
) -> Generator[P, bool, tuple[T, ...]]:
    at = 0
    while at < len(kept):
        rest = kept[:at] + kept[at + size :]
        if (yield proposal(rest)):
            kept = rest
        else:
            at += size
    return kept


def followed(proposals: Generator[P, bool, T], will_do: Callable[[P], bool]) -> T:
    """What is kept in the end, when each proposal is tried."""
    try:
        proposal = next(proposals)
        while True:
            proposal = proposals.send(will_do(proposal))
    except StopIteration as end:
        kept: T = end.value
        return kept


def _bounds(size: int, parts: int) -> Sequence[tuple[int, int]]:
    """Where parts of about equal size begin and end."""
    bounds = [size * number // parts for number in range(parts + 1)]
    return [(begin, end) for begin, end in pairwise(bounds) if begin < end]


def with_the_world(history: History, operations: Collection[Operation]) -> History:
    """The events of these operations, and those of no client."""
    kept = {index for operation in operations for index in (operation.invocation, operation.completion)}
    return history.filter(lambda event: event.index in kept or event.process not in history.clients)
