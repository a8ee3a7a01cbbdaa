"""The operations of a history while they are being understood: columns in which codes are replaced."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TypeAlias

import msgspec
import numpy as np
import numpy.typing as npt

from ...histories.columns import ABSENT, CODES, Table, occurring
from ...histories.event import Kind, Missing
from ...histories.history import History
from ...histories.values import Value, to_json

Codes: TypeAlias = npt.NDArray[np.int32]
Mask: TypeAlias = npt.NDArray[np.bool_]


class Unclear(Exception):
    """A request or an answer may mean several things; the text says what to do."""


class Revision:
    """The operations of a history as columns of codes that may be replaced.

    Attributes:
        key, argument: what was asked for.
        result: what an ok completion says.
        asked, told: the argument, and what any completion says, as they were written down.
        is_ok: which were answered.
        has_keys: whether keys were taken out of arguments.
    """

    def __init__(self, history: History) -> None:
        self._history, self._columns = history, history.columns
        self._begins, self._ends = history.pairing.invocation, history.pairing.completion
        self.is_ok: Mask = (self._ends != ABSENT) & (self._columns.kind[self._ends] == CODES[Kind.OK])
        self.key, self.argument = self._columns.key[self._begins], self._columns.value[self._begins]
        self.told: Codes = np.where(self._ends != ABSENT, self._columns.value[self._ends], np.int32(ABSENT))
        self.result: Codes = np.where(self.is_ok, self.told, np.int32(ABSENT))
        self.asked, self.has_keys = self.argument, False
        self._null = next((code for code, value in enumerate(self._columns.values) if value is None), ABSENT)
        self._table: Table | None = None

    @cached_property
    def actions(self) -> frozenset[str]:
        """What clients asked for."""
        codes = occurring(self._columns.action[self._begins])
        return frozenset(self._columns.actions[code] for code in codes)

    @property
    def is_pending(self) -> Mask:
        """Whose outcome nobody knows."""
        pending: Mask = (self._ends == ABSENT) | (self._columns.kind[self._ends] == CODES[Kind.INFO])
        return pending

    def does(self, *actions: str) -> Mask:
        """Which operations are of these actions."""
        return self._columns.does(actions)[self._begins]

    def says(self, codes: Codes) -> Mask:
        """Which of these codes are values other than null."""
        something: Mask = (codes != ABSENT) & (codes != self._null)
        return something

    def different(self, codes: Codes) -> list[tuple[int, Value]]:
        """The different values among these codes, each with its code."""
        values = self._values
        return [(code, values[code]) for code in occurring(codes[codes != ABSENT])]

    def replaced(self, codes: Codes, rows: Mask, by: Codes, meaning: Mapping[int, Value | Missing]) -> Codes:
        """The codes, but in these rows what the codes `by` mean, as far as that is told."""
        table, known = self._known(), [*meaning]
        means = np.full(len(self._values) + 1, ABSENT - 1, dtype=np.int32)
        means[known] = table.codes([meaning[code] for code in known])
        found = np.where(rows, means[by], np.int32(ABSENT - 1))
        return np.where(found < ABSENT, codes, found)

    def tell(
        self,
        keys: Sequence[Value | Missing],
        arguments: Sequence[Value | Missing],
        results: Sequence[Value | Missing],
    ) -> None:
        """Replace all that the operations say, in their order."""
        table = self._known()
        self.key, self.argument, self.result = (table.codes(told) for told in (keys, arguments, results))
        self.has_keys = bool((self.key != ABSENT).any())

    def _known(self) -> Table:
        """The table of values, to which more may come."""
        if self._table is None:
            self._table = Table()
            self._table.codes(self._columns.values)
            self._null = self._table.code(None)
        return self._table

    @property
    def _values(self) -> Sequence[Value]:
        return self._columns.values if self._table is None else self._table.values

    def example(self, rows: Mask) -> str:
        """The first of these operations as it was written down."""
        first = int(np.argmax(rows))
        action = self._columns.actions[self._columns.action[self._begins[first]]]
        asked, told = self.asked[first], self.told[first]
        answer = f" -> {to_json(self._columns.values[told])}" if self.is_ok[first] and told != ABSENT else ""
        return f"{action}({'' if asked == ABSENT else to_json(self._columns.values[asked])}){answer}"

    def history(self) -> History:
        """The events, with what was understood."""
        columns, has_end = self._columns, self._ends != ABSENT
        key, value = columns.key.copy(), columns.value.copy()
        key[self._begins], value[self._begins] = self.key, self.argument
        value[self._ends[has_end]] = np.where(self.is_ok, self.result, self.argument)[has_end]
        if self.has_keys:
            key[self._ends[has_end]] = self.key[has_end]
        if np.array_equal(key, columns.key) and np.array_equal(value, columns.value):
            return self._history
        old = self._history
        columns = msgspec.structs.replace(columns, key=key, value=value, values=tuple(self._values))
        return History(columns, header=old.header, notes=old.notes, path=old.path, lines=old.lines)
