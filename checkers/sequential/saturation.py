"""Saturation of the order that a session's reads impose on its view.

Source: Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency" (2017), HB_o in section 3.3.

A view belongs to a *reader*, a sequence of transactions of one session. Its order is the least relation that contains
the model's base order and is closed under this rule: if a write of a key precedes a read that returned another write,
it also precedes that write. The view has a valid serialization if and only if this relation is acyclic and puts no
write before a read of the initial value. The serialization lists the reader's transactions in turn, each after its
predecessors.

Precondition: the reads-from relation is known.

See `causality.order` for the terms *row*, *chain* and *place*.

Cost: close to O(m k) per view for m reads and k chains if the reads agree. The vector clocks only grow.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from heapq import heappop, heappush
from operator import itemgetter
from types import ModuleType
from typing import NamedTuple

import numpy as np

from ... import native
from ..causality.causal_order import CausalOrder
from ..causality.order import contiguous
from ..reads_from.relation import INITIAL, Numbers
from .layout import Layout


class ViewConflict(NamedTuple):
    """The reason why a view has no order: `before` precedes a read that returned `after`, but also follows `after`.

    `after` is INITIAL for a read of the initial value. `before` is the reader itself if it precedes the write that it
    read.
    """

    before: int
    after: int
    read: int


@dataclass(frozen=True, eq=False)
class SessionView:
    """The result of saturating one view.

    Attributes:
        reader: The transactions whose reads the view explains, in session order.
        key: The index of the view's key, or None for all keys.
        pairs: The inferred constraints as rows (before, after, read), in order of discovery. Write `before` precedes
            write `after` because both precede the read, which returned `after`.
        conflict: The conflict, or None if the view has an order.
    """

    reader: Numbers
    key: int | None
    pairs: Numbers
    conflict: ViewConflict | None


def views(causal_order: CausalOrder, *, is_causal: bool, by_key: bool) -> Iterator[SessionView]:
    """Yield the saturated views of a history, stopping after the first that has no order.

    Args:
        causal_order: The causal order.
        is_causal: Whether a view must respect the causal order rather than only session order.
        by_key: Whether each key has separate views.
    """
    layout = Layout(causal_order, is_causal=is_causal)
    readers = list(layout.readers_by_key()) if by_key else [(None, reader) for reader in layout.readers()]
    if native.core is not None:
        yield from _saturate_in_core(native.core, layout, readers)
        return
    for key, reader in readers:
        view = Saturation(layout, reader, key).run()
        yield view
        if view.conflict is not None:
            return


def _saturate_in_core(
    core: ModuleType, layout: Layout, readers: Sequence[tuple[int | None, Numbers]]
) -> Iterator[SessionView]:
    """Yield the views computed by the Rust core, which equal those of `Saturation`."""
    causal_order, relation = layout.causal_order, layout.relation
    rows = len(relation)
    by_reader = np.argsort(relation.reads[:, 0], kind="stable")
    reads = relation.reads[by_reader]
    members = np.concatenate([np.zeros(0, np.int64), *(reader for _, reader in readers)])
    results = core.causal_views(
        (*map(contiguous, (causal_order.chain, causal_order.place)), layout.chains),
        contiguous(layout.previous_rows),
        layout.clocks,
        (contiguous(reads[:, 1:]), contiguous(np.searchsorted(reads[:, 0], np.arange(rows + 1)))),
        contiguous(relation.writes),
        len(relation.keys),
        (
            members,
            np.cumsum([0, *(len(reader) for _, reader in readers)], dtype=np.int64),
            np.array([-1 if key is None else key for key, _ in readers], dtype=np.int64),
        ),
    )
    for (key, reader), (pairs, conflict) in zip(readers, results, strict=False):
        constraints = pairs.reshape(-1, 3)
        constraints[:, 2] = by_reader[constraints[:, 2]]
        view_conflict = (
            None if conflict is None else ViewConflict(conflict[0], conflict[1], int(by_reader[conflict[2]]))
        )
        yield SessionView(reader, key, constraints, view_conflict)


class _Heads(NamedTuple):
    """The writes of one chain that are targets of inferred constraints: their positions and vector clocks."""

    places: list[int]
    clocks: list[Numbers]


class Saturation:
    """Saturates the view of one reader.

    The vector clock of a row counts the rows of each chain that precede or equal it. Clocks are stored only for the
    reader's transactions and for *heads*, the targets of inferred constraints. Each stored clock includes the clocks of
    all heads in it. The clock of any other row is therefore its base clock joined with the clock of the last head of
    each chain in it.
    """

    def __init__(self, layout: Layout, reader: Numbers, key: int | None = None) -> None:
        self.layout, self.rows, self.key = layout, reader, key
        self.reader: list[int] = reader.tolist()
        self.reader_clocks: Numbers = np.zeros((len(reader), layout.chains), np.int64)
        self.reader_index = {row: at for at, row in enumerate(reader)}
        self.advanced = 0
        self.heads: dict[int, _Heads] = {}
        self.pairs: list[tuple[int, int, int]] = []
        self.last_source: dict[int, int] = {}
        self.dirty: list[int] = []
        self.is_dirty = [False] * len(reader)

    def run(self) -> SessionView:
        """Infer constraints until a fixed point or a conflict is reached."""
        conflict = next((each for each in self._conflicts() if each is not None), None)
        return SessionView(self.rows, self.key, np.array(self.pairs, dtype=np.int64).reshape(-1, 3), conflict)

    def _conflicts(self) -> Iterator[ViewConflict | None]:
        for at in range(len(self.reader)):
            yield self._advance(at)
            self._mark_dirty(at)
            while self.dirty:
                dirty_index = heappop(self.dirty)
                self.is_dirty[dirty_index] = False
                yield self._check(dirty_index)

    # --- clocks

    def _base_clock(self, row: int) -> Numbers:
        """Return the base clock of a row: its causal past, or its session prefix."""
        layout = self.layout
        clock: Numbers = np.zeros(layout.chains, np.int64)
        if layout.clocks is not None:
            clock[:] = layout.clocks[row]
            return clock
        for each in (layout.previous[row], row):
            if each >= 0:
                clock[layout.chain[each]] = layout.place[each] + 1
        return clock

    def _clock(self, row: int) -> Numbers:
        at = self.reader_index.get(row)
        if at is not None and at < self.advanced:
            own_clock: Numbers = self.reader_clocks[at]
            return own_clock
        return self._join_heads(self._base_clock(row))

    def _join_heads(self, clock: Numbers) -> Numbers:
        """Join a clock in place with the clocks of the heads in it."""
        counts = clock.tolist()
        for chain, (places, clocks) in self.heads.items():
            if not counts[chain]:
                continue
            last = bisect_left(places, counts[chain]) - 1
            if last >= 0:
                np.maximum(clock, clocks[last], out=clock)
        return clock

    def _includes(self, clock: Numbers, row: int) -> bool:
        return bool(clock[self.layout.chain[row]] > self.layout.place[row])

    def _reads(self, row: int) -> Iterator[tuple[int, int, int]]:
        return (each for each in self.layout.reads.get(row, ()) if self.key is None or each[1] == self.key)

    def _advance(self, at: int) -> ViewConflict | None:
        """Order the reader's next transaction after its previous one and after the writes that it read."""
        row, own_clock = self.reader[at], self.reader_clocks[at]
        if at:
            own_clock[:] = self.reader_clocks[at - 1]
        for read, _, source in self._reads(row):
            if source != INITIAL:
                clock = self._clock(source)
                if self._includes(clock, row):
                    return ViewConflict(row, source, read)
                np.maximum(own_clock, clock, out=own_clock)
        np.maximum(own_clock, self._join_heads(self._base_clock(row)), out=own_clock)
        self.advanced = at + 1
        return None

    # --- reads

    def _check(self, at: int) -> ViewConflict | None:
        """Order each write that precedes a read before the write that the read returned."""
        row = self.reader[at]
        counts = self.reader_clocks[at].tolist()
        counts[self.layout.chain[row]] = self.layout.place[row]
        for read, key, source in self._reads(row):
            source_clock = self._clock(source) if source != INITIAL else None
            for before in self._candidates(key, counts):
                if before == source or (source_clock is not None and self._includes(source_clock, before)):
                    continue
                clock = self._clock(before)
                if source_clock is None or self._includes(clock, source):
                    return ViewConflict(before, source, read)
                source_clock = np.maximum(source_clock, clock)
                self.pairs.append((before, source, read))
                self._add(source, source_clock)
            self.last_source[key] = source
        return None

    def _candidates(self, key: int, counts: Sequence[int]) -> Iterator[int]:
        """Yield the last writer of the key in each chain, after the previous read's source, which often subsumes them."""
        latest = self.last_source.get(key, INITIAL)
        if latest != INITIAL and self.layout.place[latest] < counts[self.layout.chain[latest]]:
            yield latest
        for chain, places, rows in self.layout.writers.get(key, ()):
            last = bisect_left(places, counts[chain]) - 1
            if last >= 0:
                yield rows[last]

    def _add(self, after: int, clock: Numbers) -> None:
        """Raise the clock of write `after`, and of all its successors, to `clock`."""
        chain, place = self.layout.chain[after], self.layout.place[after]
        places, clocks = self.heads.setdefault(chain, _Heads([], []))
        index = bisect_left(places, place)
        if index == len(places) or places[index] != place:
            places.insert(index, place)
            clocks.insert(index, clock)
        clocks[index] = clock
        for others in self.heads.values():
            if others.clocks[-1][chain] <= place:
                continue
            first = bisect_right(others.clocks, place, key=itemgetter(chain))
            for each in range(first, len(others.clocks)):
                raised = np.maximum(others.clocks[each], clock)
                if others.clocks[each] is not clock and np.array_equal(raised, others.clocks[each]):
                    break  # clocks grow along a chain, so the later ones include it too
                others.clocks[each] = raised
        self._raise_reader_clocks(bisect_right(self.reader_clocks[: self.advanced, chain], place), clock)

    def _raise_reader_clocks(self, first: int, clock: Numbers) -> None:
        """Raise the clocks of the reader's transactions from `first` on, and queue the changed ones for rechecking."""
        for at in range(first, self.advanced):
            if not np.any(self.reader_clocks[at] < clock):
                break
            np.maximum(self.reader_clocks[at], clock, out=self.reader_clocks[at])
            self._mark_dirty(at)

    def _mark_dirty(self, at: int) -> None:
        if not self.is_dirty[at]:
            self.is_dirty[at] = True
            heappush(self.dirty, at)
