"""An editable, columnar view of a history's operations, used during normalization.

A *code* is an index into the history's table of distinct values, and a *mask* selects operations.
"""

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
        self._invocations, self._completions = history.pairing.invocation, history.pairing.completion
        self.is_ok: Mask = (self._completions != ABSENT) & (self._columns.kind[self._completions] == CODES[Kind.OK])
        self.key, self.argument = self._columns.key[self._invocations], self._columns.value[self._invocations]
        self.raw_result: Codes = np.where(
            self._completions != ABSENT, self._columns.value[self._completions], np.int32(ABSENT)
        )
        self.result: Codes = np.where(self.is_ok, self.raw_result, np.int32(ABSENT))
        self.raw_argument, self.has_keys = self.argument, False
        self._null = next((code for code, value in enumerate(self._columns.values) if value is None), ABSENT)
        self._table: Table | None = None

    @cached_property
    def actions(self) -> frozenset[str]:
        codes = distinct_codes(self._columns.action[self._invocations])
        return frozenset(self._columns.actions[code] for code in codes)

    @property
    def is_pending(self) -> Mask:
        pending: Mask = (self._completions == ABSENT) | (self._columns.kind[self._completions] == CODES[Kind.INFO])
        return pending

    def has_action(self, *actions: str) -> Mask:
        """Return the mask of the operations with one of these actions."""
        return self._columns.has_action(actions)[self._invocations]

    def has_value(self, codes: Codes) -> Mask:
        """Return the mask of the codes that stand for a value other than null."""
        mask: Mask = (codes != ABSENT) & (codes != self._null)
        return mask

    def distinct(self, codes: Codes) -> list[tuple[int, Value]]:
        """Return the distinct codes, each with its value."""
        values = self._values
        return [(code, values[code]) for code in distinct_codes(codes[codes != ABSENT])]

    def substitute(self, codes: Codes, rows: Mask, by: Codes, replacements: Mapping[int, Value | Missing]) -> Codes:
        """Return a copy of `codes` in which each of `rows` gets the replacement for its code in `by`, if any."""
        table, old_codes = self._value_table(), [*replacements]
        new_codes = np.full(len(self._values) + 1, ABSENT - 1, dtype=np.int32)
        new_codes[old_codes] = table.codes([replacements[code] for code in old_codes])
        updated = np.where(rows, new_codes[by], np.int32(ABSENT - 1))
        return np.where(updated < ABSENT, codes, updated)

    def replace_all(
        self,
        keys: Sequence[Value | Missing],
        arguments: Sequence[Value | Missing],
        results: Sequence[Value | Missing],
    ) -> None:
        """Replace the key, argument and result of every operation."""
        table = self._value_table()
        self.key, self.argument, self.result = (table.codes(column) for column in (keys, arguments, results))
        self.has_keys = bool((self.key != ABSENT).any())

    def _value_table(self) -> Table:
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
        action = self._columns.actions[self._columns.action[self._invocations[first]]]
        argument, result = self.raw_argument[first], self.raw_result[first]
        suffix = f" -> {to_json(self._columns.values[result])}" if self.is_ok[first] and result != ABSENT else ""
        return f"{action}({'' if argument == ABSENT else to_json(self._columns.values[argument])}){suffix}"

    def history(self) -> History:
        """Return the normalized history."""
        columns, has_end = self._columns, self._completions != ABSENT
        key, value = columns.key.copy(), columns.value.copy()
        key[self._invocations], value[self._invocations] = self.key, self.argument
        value[self._completions[has_end]] = np.where(self.is_ok, self.result, self.argument)[has_end]
        if self.has_keys:
            key[self._completions[has_end]] = self.key[has_end]
        if np.array_equal(key, columns.key) and np.array_equal(value, columns.value):
            return self._history
        old = self._history
        columns = msgspec.structs.replace(columns, key=key, value=value, values=tuple(self._values))
        return old.replace(columns=columns)
