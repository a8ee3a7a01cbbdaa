"""What a repair has found, as a shard for the search to confirm."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import filterfalse

import numpy as np

from ..prepare import NEVER, Integers, Shard
from . import cells, row
from .facts import FormFacts
from .solver import Repaired


def in_turn(shard: Shard, order: Integers) -> Shard:
    """These operations of the shard, with ends in this order: the search tries it first. An order of them is one of the shard."""
    due = np.minimum.accumulate(shard.ended[order][::-1])[::-1]
    began, ended = np.split(np.argsort(np.argsort(np.concatenate((shard.began[order], due)), kind="stable")), 2)
    return Shard(shard.name, shard.form[order], began, ended, shard.invocation[order]).only(np.argsort(began))


def counter_example(shard: Shard, facts: FormFacts, found: Repaired) -> list[int]:
    """The proof, with all that makes a history of it in which nothing else is wrong; empty where there is none."""
    if not found.proof:
        return []
    return _Origins(shard, facts, found).closed() if facts.kind == "cells" else _with_elements(shard, facts, found)


def _with_elements(shard: Shard, facts: FormFacts, found: Repaired) -> list[int]:
    """All that was done to its elements, and enough lost takes for them. That a row is not full hangs on all others."""
    kind, end, element = facts.table[shard.form].T
    if np.any(kind[found.proof] == row.FULL):
        return []
    kept = {*found.proof, *np.flatnonzero((kind <= row.SEES) & np.isin(element, element[found.proof])).tolist()}
    return sorted(
        kept.union(*(np.flatnonzero((kind == row.LOST) & (end == at))[: len(kept)].tolist() for at in (0, 1)))
    )


class _Origins:
    """Who wrote what the operations of a proof found: as the order has it, or else whoever began last."""

    def __init__(self, shard: Shard, facts: FormFacts, found: Repaired) -> None:
        self.shard, self.facts, self.kept = shard, facts, {*found.proof}
        self.places = np.full(len(shard), NEVER)
        self.places[np.asarray(found.order, dtype=np.int64)] = np.arange(len(found.order))
        sizes = np.diff(facts.starts)[shard.form]
        whose = np.repeat(np.arange(len(shard)), sizes)
        table = facts.table[np.arange(len(whose)) + (facts.starts[shard.form] - np.cumsum(sizes) + sizes)[whose]]
        by_value = np.flatnonzero(table[:, 0] >= cells.LEAVES)
        by_value = by_value[np.argsort(table[by_value, 2], kind="stable")]
        self.writer, (self.kind, self.cell, self.value) = whose[by_value], table[by_value].T.copy()

    def closed(self) -> list[int]:
        waiting = [look for each in sorted(self.kept) for look in self.looks(each)]
        asked = set[tuple[int, ...]]()
        while True:
            written = {*self.cell[np.isin(self.writer, [*self.kept])].tolist()}
            new = [look for look in waiting if look not in asked and (look[2] in written or not self.is_of_start(look))]
            if not new:
                return sorted(self.kept)
            for look in new:
                if look not in asked:
                    asked.add(look)
                    more = [*self.answered(*look)]
                    waiting += more
                    new += filterfalse(self.is_of_start, more)

    def is_of_start(self, look: tuple[int, ...]) -> bool:
        """Whether it needs no writer while nobody who is kept writes to its cell."""
        return (look[1], look[3]) == (cells.FINDS, self.facts.start)

    def looks(self, each: int) -> list[tuple[int, ...]]:
        return [(each, *fact) for fact in self.facts.of(self.shard.form[each]) if fact[0] < cells.LEAVES]

    def answered(self, reader: int, kind: int, cell: int, value: int) -> Iterator[tuple[int, ...]]:
        """Keeps the writer; what that found in turn."""
        if kind == cells.MISSES:
            others = self.writer[(self.cell == cell) & (self.value != value)]
            ways = [(others[self.places[others] < self.places[reader]], None)]
        else:
            joins = self.facts.joins[self.facts.joins[:, 2] == value].tolist()
            ways = [(self.writers(cells.APPENDS, cell, part), before) for before, part, _ in joins]
            ways.append((self.writers(cells.LEAVES, cell, value), None))
        for writers, before in ways:
            if len(some := writers[writers != reader]):
                writer = self.nearest(some, reader, cell)
                self.kept.add(writer)
                yield from self.looks(writer) if before is None else [(writer, cells.FINDS, cell, before)]

    def writers(self, kind: int, cell: int, value: int) -> Integers:
        near = slice(*np.searchsorted(self.value, (value, value + 1)))
        found: Integers = self.writer[near][(self.kind[near] == kind) & (self.cell[near] == cell)]
        return found

    def is_last(self, writers: Integers, cell: int) -> bool:
        """Whether the cell holds what one of them wrote where the order ends."""
        places = self.places[self.writer[self.cell == cell]]
        return bool(self.places[writers].max() == places[places != NEVER].max())

    def nearest(self, writers: Integers, reader: int, cell: int) -> int:
        in_time = writers[self.shard.began[writers] < self.shard.ended[reader]]
        played = in_time[self.places[in_time] < self.places[reader]]
        if len(played) and (self.places[reader] != NEVER or self.is_last(played, cell)):
            return int(played[np.argmax(self.places[played])])
        return int(in_time[np.argmax(self.shard.ended[in_time])] if len(in_time) else writers[0])
