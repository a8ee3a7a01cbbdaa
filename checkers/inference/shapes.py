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
        begins: The rows of all invocations.
        ends: The rows of all ok completions.
        is_ok: Which invocations completed ok.
    """

    def __init__(self, history: History) -> None:
        self.history = history
        pairing, columns = history.pairing, history.columns
        self.begins = pairing.invocation
        self.is_ok = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == _OK)
        self.ends = pairing.completion[self.is_ok]

    @cached_property
    def actions(self) -> frozenset[str]:
        return frozenset(self._argument_types)

    @cached_property
    def has_keys(self) -> bool:
        return bool((self.history.columns.key[self.begins] != ABSENT).any())

    def arguments(self, *actions: str) -> Types:
        """Return the types of the arguments of these actions, with `Missing` for no value."""
        return frozenset().union(*(self._argument_types.get(action, frozenset()) for action in actions))

    def results(self, *actions: str) -> Types:
        """Return the types of the results of these actions."""
        return frozenset().union(*(self._result_types.get(action, frozenset()) for action in actions))

    def given(self, *actions: str) -> Sequence[Value]:
        """Return the distinct arguments of these actions."""
        return self._different(self.begins, actions)

    def shown(self, *actions: str) -> Sequence[Value]:
        """Return the distinct results of these actions."""
        return self._different(self.ends, actions)

    @cached_property
    def _types(self) -> tuple[list[type], npt.NDArray[np.int64]]:
        """The distinct types, and the index of each code's type. The last entry is for ABSENT."""
        of = [*map(type, self.history.columns.values), Missing]
        types = list(dict.fromkeys(of))
        number = {each: place for place, each in enumerate(types)}
        return types, np.fromiter(map(number.__getitem__, of), dtype=np.int64, count=len(of))

    @cached_property
    def _argument_types(self) -> dict[str, Types]:
        return self._by_action(self.begins)

    @cached_property
    def _result_types(self) -> dict[str, Types]:
        return self._by_action(self.ends)

    def _by_action(self, rows: npt.NDArray[np.int64]) -> dict[str, Types]:
        columns, (types, numbers) = self.history.columns, self._types
        found = np.zeros((len(columns.actions), len(types)), dtype=np.bool_)
        found[columns.action[rows], numbers[columns.value[rows]]] = True
        return {
            action: frozenset(types[number] for number in np.flatnonzero(those))
            for action, those in zip(columns.actions, found, strict=True)
            if those.any()
        }

    def _different(self, rows: npt.NDArray[np.int64], actions: Sequence[str]) -> Sequence[Value]:
        columns = self.history.columns
        codes = distinct(columns.value[rows[columns.has_action(actions)[rows]]], len(columns.values))
        values: Any = columns.values
        return [values[code] for code in codes]


def distinct(codes: Codes, size: int) -> Sequence[int]:
    """Return the distinct codes other than ABSENT, in ascending order. All must be below `size`."""
    found = np.zeros(size + 1, dtype=np.bool_)
    found[codes] = True
    return np.flatnonzero(found[:size]).tolist()
