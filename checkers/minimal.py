"""Delta debugging: shrinking a history or a sequence to a 1-minimal one that still fails."""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Iterable, Sequence
from functools import partial
from typing import TypeVar

import numpy as np
import numpy.typing as npt

from ..histories.event import Operation
from ..histories.history import ABSENT, History

T = TypeVar("T")
P = TypeVar("P")


def minimal_history(
    history: History,
    fails: Callable[[History], bool],
    *,
    begin_with: Collection[Operation] | None = None,
    context: Callable[[History], Iterable[Operation]] = lambda _: (),
) -> History:
    """Return a 1-minimal part of `history` for which `fails` is true.

    The algorithm is ddmin (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002, section
    3). It calls `fails` O(m^2) times at worst for m operations. Events that belong to no client are never removed.

    Removing a write turns a read of its value into a different anomaly, so `fails` must check the anomaly's kind.

    Args:
        history: A history for which `fails` is true.
        fails: Whether a history shows the anomaly. It must be deterministic.
        begin_with: The operations of the anomaly. If they do not fail by themselves, start from the whole history.
        context: Returns the operations of a history that must not be removed from it.
    """
    if begin_with is not None:
        excerpt = with_non_client_events(history, begin_with)
        history = excerpt if fails(excerpt) else history
    kept: set[int] | None = None
    while True:
        kept_before, kept = kept, {each.invocation for each in context(history)}
        removable = [each for each in history.operations if each.invocation not in kept]
        keep = partial(_keeping, history, removable)
        # `fails` need not be monotonic, so single operations are tried again even if the context is the same.
        proposals = _without_each_chunk(tuple(removable), 1, keep) if kept == kept_before else ddmin(removable, keep)
        needed = run_proposals(proposals, lambda part: len(part.pairing) > 0 and fails(part))
        if len(needed) == len(removable):
            return history
        history = keep(needed)  # this may have made other operations removable


def _keeping(history: History, removable: Sequence[Operation], needed: Sequence[Operation]) -> History:
    kept = {each.invocation for each in needed}
    return history.without(each for each in removable if each.invocation not in kept)


def without_chunks(rest: Sequence[T], size: int, accepts: Callable[[Sequence[T]], bool]) -> list[T]:
    """Remove, from front to back, every chunk of `size` items whose removal is accepted."""
    return list(run_proposals(_without_each_chunk(tuple(rest), size, list), accepts))


def ddmin(items: Sequence[T], proposal: Callable[[tuple[T, ...]], P]) -> Generator[P, bool, tuple[T, ...]]:
    """Return a 1-minimal subsequence, by trying to remove all items, then halves, and so on.

    The generator yields a proposal for each candidate, and must be sent whether the candidate is accepted.
    """
    remaining, size = tuple(items), len(items)
    while size >= 1:
        remaining = yield from _without_each_chunk(remaining, size, proposal)
        size = min(size // 2, len(remaining))
    return remaining


def _without_each_chunk(
    remaining: tuple[T, ...], size: int, proposal: Callable[[tuple[T, ...]], P]
) -> Generator[P, bool, tuple[T, ...]]:
    start = 0
    while start < len(remaining):
        rest = remaining[:start] + remaining[start + size :]
        if (yield proposal(rest)):
            remaining = rest
        else:
            start += size
    return remaining


def run_proposals(proposals: Generator[P, bool, T], accepts: Callable[[P], bool]) -> T:
    """Drive a shrinking generator by testing each proposal, and return its final result."""
    try:
        proposal = next(proposals)
        while True:
            proposal = proposals.send(accepts(proposal))
    except StopIteration as end:
        remaining: T = end.value
        return remaining


def with_non_client_events(history: History, operations: Collection[Operation]) -> History:
    """Return the events of `operations`, and all events that belong to no client."""
    events = [index for each in operations for index in (each.invocation, each.completion) if index is not None]
    columns = history.columns
    return history.at_rows(np.flatnonzero(np.isin(columns.index, events) | ~columns.is_client()).tolist())


def operation_numbers(history: History, operations: Iterable[Operation]) -> npt.NDArray[np.int64]:
    """Return the positions of these operations in `history.pairing`."""
    invocations = history.columns.index[history.pairing.invocation]
    return np.flatnonzero(np.isin(invocations, [each.invocation for each in operations]))


def only_numbers(history: History, numbers: npt.NDArray[np.int64]) -> History:
    """Return the operations at these positions in `history.pairing`, in the same real-time order."""
    pairing = history.pairing.take(numbers)
    completions = pairing.completion[pairing.completion != ABSENT]
    return history.pinned().at_rows(np.concatenate((pairing.invocation, completions)))


def on_keys_of(history: History, operations: Iterable[Operation]) -> History:
    """Return all operations on the keys of these operations. This is `history` itself if it has no other keys."""
    keys = history.columns.key[history.pairing.invocation]
    is_chosen = np.isin(keys, keys[operation_numbers(history, operations)])
    return history if is_chosen.all() else only_numbers(history, np.flatnonzero(is_chosen))
