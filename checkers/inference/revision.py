"""An editable, columnar view of a history's operations, used during normalization."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TypeAlias

import msgspec
import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, CODES, Table, distinct_codes
from ...histories.event import Kind, Missing
from ...histories.history import History
from ...histories.values import Value, to_json

Codes: TypeAlias = npt.NDArray[np.int32]
Mask: TypeAlias = npt.NDArray[np.bool_]


class Unclear(Exception):
    """A request or result is ambiguous. The message says how to record it unambiguously."""


class Revision:
    """The operations of a history, as columns of value codes that normalization replaces.

    Attributes:
        key: The key of each operation.
        argument: The argument of each operation.
        result: The value of each ok completion.
        raw_argument: The argument as recorded.
        raw_result: The value of the completion as recorded, whatever its outcome.
        is_ok: Which operations completed ok.
        has_keys: Whether keys were extracted from arguments.
    """

    def __init__(self, history: History) -> None:
        self._history, self._columns = history, history.columns
        self._begins, self._ends = history.pairing.invocation, history.pairing.completion
        self.is_ok: Mask = (self._ends != ABSENT) & (self._columns.kind[self._ends] == CODES[Kind.OK])
        self.key, self.argument = self._columns.key[self._begins], self._columns.value[self._begins]
        self.raw_result: Codes = np.where(self._ends != ABSENT, self._columns.value[self._ends], np.int32(ABSENT))
        self.result: Codes = np.where(self.is_ok, self.raw_result, np.int32(ABSENT))
        self.raw_argument, self.has_keys = self.argument, False
        self._null = next((code for code, value in enumerate(self._columns.values) if value is None), ABSENT)
        self._table: Table | None = None

    @cached_property
    def actions(self) -> frozenset[str]:
        codes = distinct_codes(self._columns.action[self._begins])
        return frozenset(self._columns.actions[code] for code in codes)

    @property
    def is_pending(self) -> Mask:
        pending: Mask = (self._ends == ABSENT) | (self._columns.kind[self._ends] == CODES[Kind.INFO])
        return pending

    def does(self, *actions: str) -> Mask:
        """Return the mask of the operations with one of these actions."""
        return self._columns.has_action(actions)[self._begins]

    def has_value(self, codes: Codes) -> Mask:
        """Return the mask of the codes that stand for a value other than null."""
        something: Mask = (codes != ABSENT) & (codes != self._null)
        return something

    def distinct(self, codes: Codes) -> list[tuple[int, Value]]:
        """Return the distinct codes, each with its value."""
        values = self._values
        return [(code, values[code]) for code in distinct_codes(codes[codes != ABSENT])]

    def replaced(self, codes: Codes, rows: Mask, by: Codes, meaning: Mapping[int, Value | Missing]) -> Codes:
        """Return `codes`, with each of `rows` replaced by the `meaning` of its code in `by`, if it has one."""
        table, known = self._known(), [*meaning]
        means = np.full(len(self._values) + 1, ABSENT - 1, dtype=np.int32)
        means[known] = table.codes([meaning[code] for code in known])
        found = np.where(rows, means[by], np.int32(ABSENT - 1))
        return np.where(found < ABSENT, codes, found)

    def replace_all(
        self,
        keys: Sequence[Value | Missing],
        arguments: Sequence[Value | Missing],
        results: Sequence[Value | Missing],
    ) -> None:
        """Replace the key, argument and result of every operation."""
        table = self._known()
        self.key, self.argument, self.result = (table.codes(column) for column in (keys, arguments, results))
        self.has_keys = bool((self.key != ABSENT).any())

    def _known(self) -> Table:
        if self._table is None:
            self._table = Table()
            self._table.codes(self._columns.values)
            self._null = self._table.code(None)
        return self._table

    @property
    def _values(self) -> Sequence[Value]:
        return self._columns.values if self._table is None else self._table.values

    def example(self, rows: Mask) -> str:
        """Format the first of `rows` as it was recorded."""
        first = int(np.argmax(rows))
        action = self._columns.actions[self._columns.action[self._begins[first]]]
        argument, result = self.raw_argument[first], self.raw_result[first]
        suffix = f" -> {to_json(self._columns.values[result])}" if self.is_ok[first] and result != ABSENT else ""
        return f"{action}({'' if argument == ABSENT else to_json(self._columns.values[argument])}){suffix}"

    def history(self) -> History:
        """Return the normalized history."""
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
