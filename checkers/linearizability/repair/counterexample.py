"""Extension of order repair's proof to a self-contained counterexample that the search can confirm."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import filterfalse

import numpy as np

from ..facts import APPENDS, FINDS, FULL, LEAVES, MISSES, PENDING_TAKE, SEES, Facts
from ..result import StrategyResult
from ..subhistory import NEVER, Integers, Subhistory


def extend_proof(subhistory: Subhistory, facts: Facts, result: StrategyResult) -> list[int]:
    """Return the proof's operations plus those needed to avoid unrelated violations, or [] if there is no proof."""
    if not result.proof:
        return []
    return (
        _Origins(subhistory, facts, result).closure()
        if facts.kind == "cells"
        else _with_elements(subhistory, facts, result)
    )


def _with_elements(subhistory: Subhistory, facts: Facts, result: StrategyResult) -> list[int]:
    """Add all operations on the proof's elements, and enough pending takes. Return [] if the proof depends on a full deque."""
    kind, end, element = facts.table[subhistory.signature].T
    if np.any(kind[[*result.proof]] == FULL):
        return []
    selected = {*result.proof, *np.flatnonzero((kind <= SEES) & np.isin(element, element[[*result.proof]])).tolist()}
    return sorted(
        selected.union(
            *(np.flatnonzero((kind == PENDING_TAKE) & (end == at))[: len(selected)].tolist() for at in (0, 1))
        )
    )


class _Origins:
    """Finds the writers of the values that a proof's operations read: from the partial order, or else the latest one."""

    def __init__(self, subhistory: Subhistory, facts: Facts, result: StrategyResult) -> None:
        self.subhistory, self.facts, self.selected = subhistory, facts, {*result.proof}
        self.positions = np.full(len(subhistory), NEVER)
        self.positions[np.asarray(result.prefix, dtype=np.int64)] = np.arange(len(result.prefix))
        table, owners = facts.gather(subhistory.signature)
        by_value = np.flatnonzero(table[:, 0] >= LEAVES)
        by_value = by_value[np.argsort(table[by_value, 2], kind="stable")]
        self.writer, (self.kind, self.cell, self.value) = owners[by_value], table[by_value].T.copy()

    def closure(self) -> list[int]:
        reads = [read for each in sorted(self.selected) for read in self.reads_of(each)]
        resolved = set[tuple[int, ...]]()
        while True:
            written = {*self.cell[np.isin(self.writer, [*self.selected])].tolist()}
            new = [
                read
                for read in reads
                if read not in resolved and (read[2] in written or not self.reads_initial_value(read))
            ]
            if not new:
                return sorted(self.selected)
            for read in new:
                if read not in resolved:
                    resolved.add(read)
                    more = [*self.select_writer(*read)]
                    reads += more
                    new += filterfalse(self.reads_initial_value, more)

    def reads_initial_value(self, read: tuple[int, ...]) -> bool:
        """Return whether this read of the initial value needs no writer, as long as no selected operation writes its cell."""
        return (read[1], read[3]) == (FINDS, self.facts.start)

    def reads_of(self, each: int) -> list[tuple[int, ...]]:
        return [(each, *fact) for fact in self.facts.of(self.subhistory.signature[each]) if fact[0] < LEAVES]

    def select_writer(self, reader: int, kind: int, cell: int, value: int) -> Iterator[tuple[int, ...]]:
        """Select a writer for this read, and yield the reads that the writer depends on."""
        options: list[tuple[Integers, int | None]]
        if kind == MISSES:
            others = self.writer[(self.cell == cell) & (self.value != value)]
            options = [(others[self.positions[others] < self.positions[reader]], None)]
        else:
            origins = self.facts.joins.origins.get(value, ())
            options = [(self.writers(APPENDS, cell, part), before) for before, part in origins]
            options.append((self.writers(LEAVES, cell, value), None))
        for writers, before in options:
            if len(candidates := writers[writers != reader]):
                writer = self.nearest(candidates, reader, cell)
                self.selected.add(writer)
                yield from self.reads_of(writer) if before is None else [(writer, FINDS, cell, before)]

    def writers(self, kind: int, cell: int, value: int) -> Integers:
        matching = slice(*np.searchsorted(self.value, (value, value + 1)))
        result: Integers = self.writer[matching][(self.kind[matching] == kind) & (self.cell[matching] == cell)]
        return result

    def is_last(self, writers: Integers, cell: int) -> bool:
        """Return whether one of `writers` is the last write of the cell in the partial order."""
        places = self.positions[self.writer[self.cell == cell]]
        return bool(self.positions[writers].max() == places[places != NEVER].max())

    def nearest(self, writers: Integers, reader: int, cell: int) -> int:
        in_time = writers[self.subhistory.began[writers] < self.subhistory.ended[reader]]
        applied = in_time[self.positions[in_time] < self.positions[reader]]
        if len(applied) and (self.positions[reader] != NEVER or self.is_last(applied, cell)):
            return int(applied[np.argmax(self.positions[applied])])
        return int(in_time[np.argmax(self.subhistory.ended[in_time])] if len(in_time) else writers[0])
