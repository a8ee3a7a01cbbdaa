"""Operations that a counterexample does not need, but a reader does.

These are the writes of the values that it shows being read, the put that evicted a key from a cache or the operations
before a miss, the acquire by the holder of a lock, and the releases by its former holders.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice, pairwise
from typing import Final, NamedTuple

from ....histories.event import Kind, Missing, Operation
from ....histories.values import same
from ....specs.model import cells_capacity
from ..formatting import LINES_MAX
from ..prepare import SignatureTable
from ..search.backend import Backend
from ..transitions import START
from .forced import Forced
from .locks import Holding, find_holding, find_releases
from .prefix import Part
from .shrink import Counterexample

WRITES_MAX: Final = 8
"""Maximum number of writes that are added as background. Those that a listed operation read directly come first."""


class Eviction(NamedTuple):
    """The put that last evicted the key of the last operation, and whether every valid order has it do so."""

    put: Part
    is_certain: bool


class Background(NamedTuple):
    """The background of a counterexample.

    Attributes:
        parts: The operations to list in addition to the counterexample's.
        has_more_writes: Whether further writes lead to the values shown.
        eviction: For a cache, the eviction of the key in question.
        holding: For a lock, the evidence that it was held.
        before_miss: For a cache that lost a key, its last use and then the uses of other keys.
    """

    parts: Sequence[Part] = ()
    has_more_writes: bool = False
    eviction: Eviction | None = None
    holding: Holding | None = None
    before_miss: Sequence[Part] = ()


def find_background(
    example: Counterexample, signatures: SignatureTable, backend: Backend, forced: Forced
) -> Background:
    """Return the background of a counterexample that is short enough to be listed in full."""
    if len(example.selected) - len(example.sources) > LINES_MAX:
        return Background()
    listed = {part.operation.invocation for part in example.selected}
    eviction = _find_eviction(example, signatures, backend, forced)
    holding = find_holding(example, signatures) if forced.has_all_updates and not forced.is_assumed else None
    writes = _missing_writes(example)
    if (
        writes and (order := forced.linearization()) is not None
    ):  # of equal writes, name the one that a valid order reads
        writes = _missing_writes(example, order)
    before_miss = _find_uses_before_miss(example) if cells_capacity(signatures.model) else []
    wanted = (
        *writes[:WRITES_MAX],
        *before_miss,
        None if eviction is None else eviction.put,
        None if holding is None else holding.since,
        *(() if holding is None else find_releases(example, signatures)),
    )
    parts = {part.operation.invocation: part for part in wanted if part and part.operation.invocation not in listed}
    return Background([*parts.values()], len(writes) > WRITES_MAX, eviction, holding, before_miss)


def _missing_writes(example: Counterexample, order: Sequence[Part] = ()) -> list[Part]:
    """Return writers for the values that the listed operations read and none of them wrote, nearest first."""
    is_long = len(example.selected) > LINES_MAX
    known = {part.operation.invocation for part in (example.last, *(example.sources if is_long else ()))}
    listed = {part.operation.invocation for part in example.selected}
    readers = [part for part in example.selected if part.operation.invocation not in known]
    originals = {part.operation.invocation: part for part in example.parts if part.operation.invocation in listed}
    writers = example.writers.earlier_writers([originals[each.operation.invocation] for each in readers], listed, order)
    return [*islice((part for part in writers if part.operation.invocation not in listed), WRITES_MAX + 1)]


def _find_eviction(
    example: Counterexample, signatures: SignatureTable, backend: Backend, forced: Forced
) -> Eviction | None:
    """Replay a linearization of the whole history, and return the eviction after which the last operation's key is absent."""
    order = forced.linearization() if cells_capacity(signatures.model) else None
    if order is None:
        return None
    key, transitions = example.last.operation.key, backend.transitions
    state, was_cached, evicted_at = START[0], False, None
    for at, part in enumerate(order):
        is_open = not part.ended_by(example.prefix.position)
        (state, *_) = transitions(state, signatures.pending(part.signature) if is_open else part.signature) or (state,)
        is_cached = any(same(cached, key) for cached, _ in transitions.state(state))
        evicted_at = None if is_cached else at if was_cached else evicted_at
        was_cached = is_cached
    if evicted_at is None:
        return None
    operations = [part.operation for part in example.parts if example.prefix.includes(part)]
    put = order[evicted_at]
    return Eviction(put, _is_sequential_until(put.operation, operations))


def _find_uses_before_miss(example: Counterexample) -> list[Part]:
    """If the last operation is a miss, return the last use of its key and the uses of other keys since, if they are few.

    A use is a put or a hit. One of these puts probably evicted the key.
    """
    miss = example.last.operation
    if miss.action != "get" or miss.result is not None:
        return []
    uses = [
        part
        for part in example.parts
        if part.operation.outcome is not Kind.FAIL
        and (part.operation.action == "put" or not isinstance(part.operation.result, Missing | None))
        and not miss.precedes(part.operation)
    ]
    own = [part for part in uses if same(part.operation.key, miss.key) and part.operation.precedes(miss)]
    if not own:
        return []
    others = [
        part
        for part in uses
        if not same(part.operation.key, miss.key) and not part.operation.precedes(own[-1].operation)
    ]
    return [own[-1], *others] if 0 < len(others) <= WRITES_MAX else []


def _is_sequential_until(last: Operation, operations: Sequence[Operation]) -> bool:
    """Return whether each of `operations`, which are in invocation order, precedes the next one, up to `last`."""
    return all(each.precedes(following) for each, following in pairwise(operations) if each.began <= last.began)
