"""Deciding a level although some values were written more than once.

The most likely sources are tried first, and then the history without the ambiguous reads, which can only refute. If neither
decides, the Rust core looks for an order that gives each of those register reads a source. Last, a backtracking
search changes the sources of the reads that each refutation involves.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from ..abbreviation import abbreviate
from .encoding import INITIAL, Encoding
from .levels import Level
from .result import LevelResult
from .solver import RepeatedValue, Solver
from .table import FAIL, READ, Column, Table
from .witness import find_witness_error

ATTEMPTS_MAX: Final = 300
"""The number of choices of sources that are tried for one level."""
STEPS_PER_ENTRY: Final = 1000
"""What an attempt costs for each step and source of the table, in addition to its search."""


class Attempt(NamedTuple):
    """A result, and the table that it refers to.

    Attributes:
        has_alternatives: Whether the table has one of several choices of sources, all of which were refuted.
        chosen: The sources that replace the most likely ones.
    """

    table: Table
    result: LevelResult
    has_alternatives: bool = False
    chosen: Mapping[int, int] = {}


class SourceSearch:
    """Decides levels of an encoded history, over all sources that its reads may have.

    Attributes:
        steps: The steps of all levels so far, including those for preparing each search.
    """

    def __init__(self, encoding: Encoding, *, uses_core: bool) -> None:
        self.encoding, self.uses_core = encoding, uses_core
        self.likely = Solver(encoding.table_with({}), uses_core)
        self.steps = self._attempts_left = self._steps_left = 0

    def solve(self, level: Level, steps_max: int) -> Attempt:
        first = Attempt(self.likely.table, self._solve(self.likely, level, steps_max))
        candidates = self.encoding.candidates if level.allows_dirty_reads else self._committed_candidates
        if first.result.witness or not candidates:
            return first
        reads = self._steps_of([*candidates])
        relaxed = Solver(self.likely.table.skipping(reads), self.uses_core)
        if (result := self._solve(relaxed, level, steps_max)).core:
            return Attempt(relaxed.table, result)
        if self.uses_core and result.witness and (proposed := self._by_order(relaxed, level, candidates, steps_max)):
            return proposed
        by_reader: dict[int, dict[int, Sequence[int]]] = {}
        for reader, entry in zip(self.encoding.table.owner[reads].tolist(), candidates, strict=True):
            by_reader.setdefault(reader, {})[entry] = candidates[entry]
        self._attempts_left, self._steps_left = ATTEMPTS_MAX, steps_max - first.result.steps
        last = self._search(level, by_reader, {})
        if last.result.core:
            return first._replace(has_alternatives=True)
        return last if last.result.witness else Attempt(first.table, LevelResult(reason=self._describe(candidates)))

    def _solve(
        self, solver: Solver, level: Level, steps_max: int, repeated: Sequence[RepeatedValue] = ()
    ) -> LevelResult:
        result = solver.solve(level, steps_max, repeated)
        self.steps += result.steps + len(solver.table.kind)
        return result

    def _by_order(
        self, relaxed: Solver, level: Level, candidates: Mapping[int, Sequence[int]], steps_max: int
    ) -> Attempt | None:
        """Return an upheld attempt in which each read has the last candidate before it in a proposed order, or None."""
        table, groups = self.encoding.table, dict[int, list[int]]()
        for entry, steps in candidates.items():
            groups.setdefault(id(steps), []).append(entry)
        values = []
        for entries in groups.values():
            steps, reads = candidates[entries[0]], self._steps_of(entries)
            writes = np.array([step for step in steps if step != INITIAL])
            value = RepeatedValue(
                int(table.key[reads[0]]), INITIAL in steps, table.owner[writes].tolist(), table.owner[reads].tolist()
            )
            if table.kind[reads[0]] == READ:
                values.append((value, entries, writes))
        repeated = [value for value, _, _ in values]
        if not values or (order := self._solve(relaxed, level, steps_max, repeated).witness) is None:
            return None
        chosen: dict[int, int] = {}
        for value, entries, writes in values:
            commits = order.commits[value.writers]
            by_commit = np.argsort(commits)[np.count_nonzero(commits < 0) :]
            sources = np.append(candidates[entries[0]][0], writes[by_commit])
            chosen.update(
                zip(
                    entries,
                    sources[np.searchsorted(commits[by_commit], order.snapshots[value.readers])].tolist(),
                    strict=True,
                )
            )
        table = self.encoding.table_with(chosen)
        is_valid = find_witness_error(order, table, level) is None
        result = LevelResult(order) if is_valid else self._solve(Solver(table, self.uses_core), level, steps_max)
        return Attempt(table, result, chosen=chosen) if result.witness else None

    def _search(
        self, level: Level, by_reader: Mapping[int, Mapping[int, Sequence[int]]], chosen: Mapping[int, int]
    ) -> Attempt:
        """Decide the level for these sources. The core of a refutation has every reader whose chosen source matters."""
        table = self.encoding.table_with(chosen)
        self._attempts_left -= 1
        preparation = STEPS_PER_ENTRY * (len(table.kind) + len(table.sources))
        self._steps_left -= preparation
        if self._attempts_left < 0 or self._steps_left < 0:
            return Attempt(table, LevelResult())
        self.steps += preparation
        result = self._solve(Solver(table, self.uses_core), level, self._steps_left)
        self._steps_left -= result.steps
        choices = [
            (reader, entry) for reader in result.core for entry in by_reader.get(reader, ()) if entry not in chosen
        ]
        if not choices:
            return Attempt(table, result, chosen=chosen)
        (reader, entry), core = min(choices), frozenset[int]()
        for source in sorted(by_reader[reader][entry], key=lambda step: abs(step - table.step_starts[reader])):
            attempt = self._search(level, by_reader, {**chosen, entry: source})
            if reader not in attempt.result.core:
                return attempt
            core |= attempt.result.core
        return Attempt(table, LevelResult(core=core))

    @cached_property
    def _committed_candidates(self) -> dict[int, Sequence[int]]:
        """The candidates that remain ambiguous without the failed writes, as when a transaction is retried."""
        table, candidates = self.encoding.table, self.encoding.candidates
        distinct = {id(steps): steps for steps in candidates.values()}  # reads of one value share their list
        kept = {
            name: [step for step in steps if step == INITIAL or table.outcome[table.owner[step]] != FAIL]
            for name, steps in distinct.items()
        }
        return {entry: kept[id(steps)] for entry, steps in candidates.items() if len(kept[id(steps)]) > 1}

    def _steps_of(self, entries: list[int]) -> Column:
        return np.searchsorted(self.encoding.table.source_starts, entries, side="right") - 1

    def _describe(self, candidates: Mapping[int, Sequence[int]]) -> str:
        steps = next(iter(candidates.values()))
        _, key, value = self.encoding.recorded(steps[-1])
        how = "is the initial value of" if INITIAL in steps else f"was written {len(steps):,} times to"
        return (
            f"{abbreviate(value)} {how} key {abbreviate(key)}{' and was also written' * (INITIAL in steps)}, and there are "
            f"too many ways to match the {len(candidates):,} reads of such values with writes; write each value only once to each key"
        )
