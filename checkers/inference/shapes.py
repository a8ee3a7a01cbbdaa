"""The types of the arguments and results of each action, computed in one pass over the columns."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Any, Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, CODES
from ...histories.event import Kind, Missing
from ...histories.history import History
from ...histories.values import Value

Types: TypeAlias = frozenset[type]
Codes: TypeAlias = npt.NDArray[np.int32]

NOTHING: Final[Types] = frozenset({Missing, type(None)})
"""The types of a missing value and of null."""

_OK: Final = CODES[Kind.OK]


class Shapes:
    """A summary of a history's arguments and results for inference.

    Attributes:
        history: The history.
        invocations: The rows of all invocations.
        completions: The rows of all ok completions.
        is_ok: Which invocations completed ok.
    """

    def __init__(self, history: History) -> None:
        self.history = history
        pairing, columns = history.pairing, history.columns
        self.invocations = pairing.invocation
        self.is_ok = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == _OK)
        self.completions = pairing.completion[self.is_ok]

    @cached_property
    def actions(self) -> frozenset[str]:
        return frozenset(self._argument_types)

    @cached_property
    def has_keys(self) -> bool:
        return bool((self.history.columns.key[self.invocations] != ABSENT).any())

    def arguments(self, *actions: str) -> Types:
        """Return the types of the arguments of these actions, with `Missing` for no value."""
        return frozenset().union(*(self._argument_types.get(action, frozenset()) for action in actions))

    def results(self, *actions: str) -> Types:
        """Return the types of the results of these actions."""
        return frozenset().union(*(self._result_types.get(action, frozenset()) for action in actions))

    def distinct_arguments(self, *actions: str) -> Sequence[Value]:
        """Return the distinct arguments of these actions."""
        return self._distinct_values(self.invocations, actions)

    def distinct_results(self, *actions: str) -> Sequence[Value]:
        """Return the distinct results of these actions."""
        return self._distinct_values(self.completions, actions)

    @cached_property
    def _types(self) -> tuple[list[type], npt.NDArray[np.int64]]:
        """The distinct types, and the index of each code's type. The last entry is for ABSENT."""
        value_types = [*map(type, self.history.columns.values), Missing]
        types = list(dict.fromkeys(value_types))
        index_of = {each: index for index, each in enumerate(types)}
        return types, np.fromiter(map(index_of.__getitem__, value_types), dtype=np.int64, count=len(value_types))

    @cached_property
    def _argument_types(self) -> dict[str, Types]:
        return self._by_action(self.invocations)

    @cached_property
    def _result_types(self) -> dict[str, Types]:
        return self._by_action(self.completions)

    def _by_action(self, rows: npt.NDArray[np.int64]) -> dict[str, Types]:
        columns, (types, type_indices) = self.history.columns, self._types
        occurs = np.zeros((len(columns.actions), len(types)), dtype=np.bool_)
        occurs[columns.action[rows], type_indices[columns.value[rows]]] = True
        return {
            action: frozenset(types[index] for index in np.flatnonzero(row))
            for action, row in zip(columns.actions, occurs, strict=True)
            if row.any()
        }

    def _distinct_values(self, rows: npt.NDArray[np.int64], actions: Sequence[str]) -> Sequence[Value]:
        columns = self.history.columns
        codes = distinct(columns.value[rows[columns.has_action(actions)[rows]]], len(columns.values))
        values: Any = columns.values
        return [values[code] for code in codes]


def distinct(codes: Codes, size: int) -> Sequence[int]:
    """Return the distinct codes other than ABSENT, in ascending order. All must be below `size`."""
    occurs = np.zeros(size + 1, dtype=np.bool_)
    occurs[codes] = True
    return np.flatnonzero(occurs[:size]).tolist()
