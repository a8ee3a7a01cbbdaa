"""A few transactions that violate a level by themselves."""

from __future__ import annotations

from collections.abc import Collection
from itertools import compress
from typing import Any, Final

import msgspec
import numpy as np

from ....histories.columnar.columns import ABSENT
from ....histories.columnar.columns import Table as ValueTable
from ....histories.history import History
from ....histories.queries import QUERIES
from ...minimal import ddmin, only_numbers, run_proposals
from ..encoding import Encoding
from ..levels import Level
from ..predicates import Step
from ..solver import Solver
from ..table import OK, READ_LIST, SKIPPED, UNWRITTEN, Table

SHRINK_STEPS_MAX: Final = 30_000_000
STEPS_PER_TRANSACTION: Final = 100
"""What an attempt to shrink costs for each transaction, in addition to its search."""


def shrink(table: Table, core: Collection[int], level: Level, *, uses_core: bool) -> list[int]:
    """Return a part of `core` that violates the level. It is 1-minimal unless the step limit was reached."""
    numbers, whole, steps_left = sorted(core), table.only(core), SHRINK_STEPS_MAX

    def is_refuted(rows: tuple[int, ...]) -> bool:
        nonlocal steps_left
        if not rows or steps_left <= 0:
            return False
        result = Solver(whole.only(rows), uses_core).solve(level, steps_left // 4)
        steps_left -= result.steps + STEPS_PER_TRANSACTION * len(rows)
        return bool(result.core)

    return [numbers[row] for row in run_proposals(ddmin(range(len(numbers)), tuple), is_refuted)]


class Counterexample:
    """Some transactions of a history, renumbered from 0.

    Attributes:
        table: Their table.
        operations: Their operations, as recorded.
        steps: The steps of `table`, as recorded.
        origin: Their numbers in the whole table.
    """

    def __init__(self, encoding: Encoding, whole: Table, numbers: list[int]) -> None:
        self.encoding, self._whole, self._numbers = encoding, whole, frozenset(numbers)
        self._history = only_numbers(encoding.history, np.array(numbers))
        self.origin = [step for number in numbers for step in whole.steps(number)]
        self.table, self.operations = whole.only(numbers), self._history.operations
        self.steps = [*map(encoding.recorded, self.origin)]

    def statements(self, number: int) -> list[tuple[str, list[int]]]:
        """Return the name of each recorded step of a transaction, with its steps in `table`. A query has several."""
        if not self.encoding.accesses:
            return [(self.steps[step][0], [step]) for step in self.table.steps(number)]
        by_position: dict[int, tuple[str, list[int]]] = {}
        for step in self.table.steps(number):
            access = self.encoding.accesses[self.origin[step]]
            by_position.setdefault(access.position, (access.name, []))[1].append(step)
        return [by_position[position] for position in sorted(by_position)]

    def initial(self, step: int) -> Any:
        """Return the initial value of a step's key."""
        return self.encoding.initial.get(self._whole.key[self.origin[step]])

    def initial_readers(self, step: int) -> list[int]:
        """Return the transactions of the whole history that read the initial value of a step's key."""
        whole = self.encoding.table
        is_initial = whole.is_read & (whole.key == whole.key[self.origin[step]]) & (np.diff(whole.source_starts) == 0)
        return [*whole.owner[is_initial].tolist()]

    def with_initial_readers(self) -> Counterexample:
        """Return these transactions, and a reader of the initial value of each key that they read, if there is one."""
        numbers = {*self._numbers}
        for readers in map(self.initial_readers, self.table.is_read.nonzero()[0].tolist()):
            if numbers.isdisjoint(readers):
                numbers.update(readers[:1])
        return Counterexample(self.encoding, self._whole, sorted(numbers))

    def unwritten_element(self, read: int) -> Any:
        """Return the first element of a list that has no source. The list must begin with its initial value."""
        sources = self._whole.sources_of(self.origin[read])
        return self.steps[read][2][sources.index(UNWRITTEN) - len(sources)]

    def unlisted_writes(self, read: int) -> list[tuple[Step, int]]:
        """Return the writes of other transactions that a read shows, each with the number of its transaction."""
        owner, step = self._whole.owner, self.origin[read]
        table = self.encoding.table if self._whole.kind[step] == SKIPPED else self._whole  # it has several candidates
        sources = (each for each in table.sources_of(step) if each != UNWRITTEN)
        return [
            (self.encoding.recorded(each), int(owner[each])) for each in sources if owner[each] not in self._numbers
        ]

    def history(self) -> History:
        """Return the events of the transactions, without the values and elements that they read from the others."""
        columns, pairing, values = self._history.columns, self._history.pairing, ValueTable()
        keys = [code if code == ABSENT else values.code(columns.values[code]) for code in columns.key.tolist()]
        codes = np.full(len(keys), ABSENT, dtype=np.int32)
        for number, (begin, end) in enumerate(zip(pairing.invocation, pairing.completion, strict=True)):
            is_ok = self.table.outcome[number] == OK
            steps: list[Step] = []
            for name, members in self.statements(number):
                kept = [self._projected(at) for at in members if not is_ok or self.table.kind[at] != SKIPPED]
                if name in QUERIES:
                    rows = tuple((key, value) for _, key, value in kept if value is not None)
                    kept = [(name, tuple(key for _, key, _ in kept), rows)]
                steps += kept
            codes[begin] = values.code(
                tuple((name, key, None if name in {"r", *QUERIES} else value) for name, key, value in steps)
            )
            if end != ABSENT:
                codes[end] = values.code(tuple(steps))
        changed = msgspec.structs.replace(
            columns, key=np.array(keys, dtype=np.int32), value=codes, values=values.values
        )
        return self._history.replace(columns=changed)

    def _projected(self, step: int) -> Step:
        name, key, value = self.steps[step]
        if self.table.kind[step] != READ_LIST or not value:
            return name, key, value
        sources, owner = self._whole.sources_of(self.origin[step]), self._whole.owner
        start = len(value) - len(sources)
        is_kept = (source == UNWRITTEN or owner[source] in self._numbers for source in sources)
        return name, key, (*value[:start], *compress(value[start:], is_kept))
