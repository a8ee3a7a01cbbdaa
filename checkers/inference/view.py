"""The editable, columnar view of a history that all steps of interpretation share.

The columns are read-only. `OperationView.apply` is the only way to change them, and it takes the decision that justifies
the change, so nothing can be dropped or rewritten without an entry in the coverage.

A *code* is an index into the table of distinct values, and a *mask* selects operations.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import compress
from typing import Any, Final, TypeAlias

import msgspec
import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, CODES, Table, distinct_codes
from ...histories.columnar.pairing import Pairing, operations
from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Missing, Operation
from ...histories.header import Header
from ...histories.history import History
from ...histories.values import Value
from .decisions import AppliedDecision, Decision, Indices, coverage_entries, format_operation

Codes: TypeAlias = npt.NDArray[np.int32]
Mask: TypeAlias = npt.NDArray[np.bool_]
Types: TypeAlias = frozenset[type]

NOTHING: Final[Types] = frozenset({Missing, type(None)})
"""The types of a missing value and of null."""


class OperationView:
    """The client operations of a history, as columns of codes with one element per operation.

    Attributes:
        recorded: The history as it was recorded.
        notes: The interpretations that the user must see with the verdict.
        is_complete: Whether the history includes the initial state and all writers.
    """

    def __init__(self, history: History) -> None:
        self.recorded, self._header = history, history.header
        self.notes: list[str] = []
        columns, pairing = history.columns, history.pairing
        has_end = pairing.completion != ABSENT
        outcome = np.where(has_end, columns.kind[pairing.completion], CODES[Kind.INFO])
        argument = columns.value[pairing.invocation]
        raw_result = np.where(has_end, columns.value[pairing.completion], np.int32(ABSENT))
        self._pairing, self._action_names = pairing, list(columns.actions)
        self._columns: dict[str, npt.NDArray[Any]] = {}
        self._profile: dict[str, dict[str, Types]] = {}
        self._set_columns(
            action=columns.action[pairing.invocation],
            key=columns.key[pairing.invocation],
            argument=argument,
            result=np.where(outcome == CODES[Kind.OK], raw_result, np.int32(ABSENT)),
            raw_argument=argument,
            raw_result=raw_result,
            outcome=outcome,
        )
        self._table: Table | None = None
        self._types: list[type] = [Missing, type(None)]
        self._type_of: Codes = np.zeros(1, dtype=np.int32)
        self._decisions: list[AppliedDecision] = []
        self._renamed: set[str] = set()
        self.is_complete = True
        self._dropped: list[Indices] = []
        self._history: History | None = history

    # --- columns

    @property
    def key(self) -> Codes:
        return self._columns["key"]

    @property
    def argument(self) -> Codes:
        return self._columns["argument"]

    @property
    def result(self) -> Codes:
        """The value of each ok completion."""
        return self._columns["result"]

    @property
    def raw_argument(self) -> Codes:
        """The argument as recorded."""
        return self._columns["raw_argument"]

    @property
    def raw_result(self) -> Codes:
        """The value of the completion as recorded, whatever its outcome."""
        return self._columns["raw_result"]

    @property
    def pairing(self) -> Pairing:
        return self._pairing

    @property
    def header(self) -> Header:
        return self._header

    @property
    def values(self) -> Sequence[Value]:
        """The value of each code."""
        return self.recorded.columns.values if self._table is None else self._table.values

    def operations(self) -> list[tuple[str, Operation]]:
        """Return the current action of each operation, and the operation as it was recorded."""
        actions = map(self._action_names.__getitem__, self._columns["action"].tolist())
        return [*zip(actions, operations(self.recorded.columns, self._pairing), strict=True)]

    # --- masks

    @property
    def is_ok(self) -> Mask:
        return self.has_outcome(Kind.OK)

    def has_outcome(self, outcome: Kind) -> Mask:
        mask: Mask = self._columns["outcome"] == CODES[outcome]
        return mask

    def has_action(self, *actions: str) -> Mask:
        """Return the mask of the operations that have one of these actions now."""
        codes: Codes = self._columns["action"]
        return np.array([name in actions for name in self._action_names], dtype=np.bool_)[codes]

    def had_action(self, *actions: str) -> Mask:
        """Return the mask of the operations that were recorded with one of these actions."""
        return self.recorded.columns.has_action(actions)[self._pairing.invocation]

    def has_value(self, codes: Codes) -> Mask:
        """Return the mask of the codes that stand for a value other than null."""
        mask: Mask = self._type_indices()[codes] >= len(NOTHING)
        return mask

    def has_type(self, codes: Codes, *types: type) -> Mask:
        """Return the mask of the codes that stand for a value of one of these types."""
        indices = self._type_indices()
        return np.array([each in types for each in self._types], dtype=np.bool_)[indices[codes]]

    def among(self, codes: Codes, wanted: Iterable[int] | Codes) -> Mask:
        """Return the mask of the `codes` that are `wanted`."""
        is_wanted = np.zeros(len(self.values) + 1, dtype=np.bool_)
        is_wanted[wanted if isinstance(wanted, np.ndarray) else [*wanted]] = True
        return is_wanted[codes]

    # --- the profile: which actions occur, and with which types of arguments and results

    @property
    def actions(self) -> frozenset[str]:
        return frozenset(self._types_by_action("argument"))

    @property
    def has_keys(self) -> bool:
        return bool((self.key != ABSENT).any())

    def arguments(self, *actions: str) -> Types:
        """Return the types of the arguments of these actions, with `Missing` for no value."""
        return frozenset[type]().union(*(self._types_by_action("argument").get(action, ()) for action in actions))

    def results(self, *actions: str) -> Types:
        """Return the types of the results of the ok operations with these actions."""
        return frozenset[type]().union(*(self._types_by_action("result").get(action, ()) for action in actions))

    def distinct(self, codes: Codes) -> dict[int, Value]:
        """Return the value of each distinct code, except ABSENT."""
        values = self.values
        return {code: values[code] for code in distinct_codes(codes[codes != ABSENT])}

    def distinct_arguments(self, *actions: str) -> list[Value]:
        return [*self.distinct(self.argument[self.has_action(*actions)]).values()]

    def distinct_results(self, *actions: str) -> list[Value]:
        return [*self.distinct(self.result[self.has_action(*actions)]).values()]

    def values_at(self, codes: Codes, rows: Mask | Indices) -> list[Value]:
        """Return the value of each selected code, with None for ABSENT."""
        values = self.values
        return [None if code == ABSENT else values[code] for code in codes[rows].tolist()]

    def _types_by_action(self, column: str) -> dict[str, Types]:
        if column not in self._profile:
            indices, rows = self._type_indices(), self.is_ok if column == "result" else slice(None)
            occurs = np.zeros((len(self._action_names), len(self._types)), dtype=np.bool_)
            occurs[self._columns["action"][rows], indices[self._columns[column][rows]]] = True
            self._profile[column] = {
                action: frozenset(compress(self._types, row))
                for action, row in zip(self._action_names, occurs.tolist(), strict=True)
                if any(row)
            }
        return self._profile[column]

    def _type_indices(self) -> Codes:
        """Return the index in `_types` of each code's type. The last element is for ABSENT."""
        known = len(self._type_of) - 1
        if known < len(self.values):
            new = [*map(type, self.values[known:]), Missing]
            self._types += [each for each in dict.fromkeys(new) if each not in self._types]
            index_of = {each: index for index, each in enumerate(self._types)}
            added = np.fromiter(map(index_of.__getitem__, new), dtype=np.int32, count=len(new))
            self._type_of = np.concatenate((self._type_of[:known], added))
        return self._type_of

    # --- new columns for `apply`

    def translate(self, codes: Codes, replacements: Mapping[int, Value | Missing]) -> Codes:
        """Return `codes` with the code of its replacement in place of each one that has one."""
        new_codes = self._encode([*replacements.values()])
        translation = np.append(np.arange(len(self.values), dtype=np.int32), np.int32(ABSENT))
        translation[[*replacements]] = new_codes
        return translation[codes]

    def column_of(self, rows: Mask | Indices, values: Sequence[Value | Missing]) -> Codes:
        """Return a column that has `values` in `rows`. A single value stands for all of them."""
        column = np.full(len(self._pairing), ABSENT, dtype=np.int32)
        column[rows] = self._encode(values)
        return column

    def _encode(self, values: Sequence[Value | Missing]) -> Codes:
        if self._table is None:
            self._table = Table()
            self._table.codes(self.recorded.columns.values)
        return self._table.codes(values)

    # --- changes

    def apply(
        self,
        decision: Decision,
        rows: Mask | Indices,
        *,
        action: str | Missing | None = None,
        header: Header | None = None,
        **columns: Codes | Missing,
    ) -> None:
        """Record a decision about some operations, and make the changes that follow from it, if any.

        Args:
            decision: What was decided, and why.
            rows: The operations concerned. If there are none, nothing is recorded or changed.
            action: Their new action, or MISSING to remove them from the history.
            header: The new header of the history.
            columns: A new `key`, `argument` or `result` column, of which only `rows` are taken, or MISSING for none.
        """
        assert columns.keys() <= {"key", "argument", "result"}, "the other columns stay as recorded"
        rows = np.flatnonzero(rows) if rows.dtype == np.bool_ else rows.astype(np.int64)
        if not len(rows):
            return
        invocations, completions = self._pairing.invocation[rows], self._pairing.completion[rows]
        self._decisions.append(AppliedDecision(decision, invocations, completions))
        changes: dict[str, Any] = {
            name: ABSENT if isinstance(new, Missing) else new[rows] for name, new in columns.items()
        }
        if isinstance(action, str):
            self._action_names += [] if action in self._action_names else [action]
            changes["action"] = self._action_names.index(action)
            self._renamed |= {action} if decision.kind == "action" and not columns else set()
        for name, new in changes.items():
            column = self._columns[name].copy()
            column[rows] = new
            self._set_columns(**{name: column})
        if isinstance(action, Missing):
            kept = np.delete(np.arange(len(self._pairing)), rows)
            self._dropped += [invocations, completions[completions != ABSENT]]
            self._pairing = self._pairing.take(kept)
            self._set_columns(**{name: column[kept] for name, column in self._columns.items()})
        self._header = header or self._header
        if changes or action is not None or header is not None:
            self._history = None

    def _set_columns(self, **columns: npt.NDArray[Any]) -> None:
        for name, column in columns.items():
            column.flags.writeable = False
            self._columns[name] = column
            self._profile.pop(name, None)
        if "action" in columns:
            self._profile.clear()

    # --- results

    def history(self) -> History:
        """Return the interpreted history. It is the recorded one itself if nothing was changed."""
        if self._history is None:
            columns, begins, ends = self.recorded.columns, self._pairing.invocation, self._pairing.completion
            action, key, value = columns.action.copy(), columns.key.copy(), columns.value.copy()
            has_end, is_ok = ends != ABSENT, self.is_ok
            rekeyed = has_end & (self.key != key[begins])
            restated = has_end & ~is_ok & (self.argument != self.raw_argument)
            action[begins], key[begins], value[begins] = self._columns["action"], self.key, self.argument
            action[ends[has_end]], key[ends[rekeyed]] = self._columns["action"][has_end], self.key[rekeyed]
            value[ends[is_ok]], value[ends[restated]] = self.result[is_ok], self.argument[restated]
            values = columns.values if self._table is None else tuple(self.values)
            columns = msgspec.structs.replace(
                columns,
                action=action,
                key=key,
                value=value,
                actions=tuple(self._action_names),
                values=values,
                spellings=self._spellings(),
            )
            if self._dropped:
                columns = columns.take(np.delete(np.arange(len(action)), np.concatenate(self._dropped)))
            self._history = self.recorded.replace(columns=columns, header=self._header)
        return self._history

    def recorded_actions(self, *actions: str) -> list[str]:
        """Return the names with which the operations that now have these actions were recorded."""
        columns = self.recorded.columns
        codes = distinct_codes(columns.action[self._pairing.invocation[self.has_action(*actions)]])
        return sorted(columns.spellings.get(name, name) for name in map(columns.actions.__getitem__, codes))

    def _spellings(self) -> dict[str, str]:
        """Return the recorded name of each action that was only renamed, and from a single name."""
        recorded = {action: self.recorded_actions(action) for action in sorted(self._renamed)}
        renamed = {action: names[0] for action, names in recorded.items() if len(names) == 1}
        return self.recorded.columns.spellings | renamed

    @property
    def ignored_fields(self) -> set[str]:
        """The names of the fields that have been ignored in some operation."""
        return {each.name for each, _, _ in self._decisions if (each.kind, each.treatment) == ("field", "ignored")}

    def example(self, rows: Mask) -> str:
        """Format the first of `rows` as it was recorded."""
        first = int(np.argmax(rows))
        return format_operation(self.recorded, self._pairing.invocation[first], self._pairing.completion[first])

    def coverage(self) -> tuple[CoverageEntry, ...]:
        """Return an entry for each part of the input about which something was decided."""
        return coverage_entries(self.recorded, self._decisions)
