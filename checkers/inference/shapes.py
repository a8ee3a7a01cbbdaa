"""What clients asked for and were answered, action by action: the types of values, worked out on columns in one pass."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Any, Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ...histories.columns import ABSENT, CODES
from ...histories.event import Kind, Missing
from ...histories.history import History
from ...histories.values import Value

Types: TypeAlias = frozenset[type]
Codes: TypeAlias = npt.NDArray[np.int32]

NOTHING: Final[Types] = frozenset({Missing, type(None)})
"""The types of what says nothing: no value, and null."""

_OK: Final = CODES[Kind.OK]


class Shapes:
    """The arguments and results of a history, as far as recognition asks for them.

    Attributes:
        history: what clients saw.
        begins: the rows of all invocations.
        ends: the rows of all ok completions.
        answered: which invocations these complete.
    """

    def __init__(self, history: History) -> None:
        self.history = history
        pairing, columns = history.pairing, history.columns
        self.begins = pairing.invocation
        self.answered = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == _OK)
        self.ends = pairing.completion[self.answered]

    @cached_property
    def actions(self) -> frozenset[str]:
        """What clients asked for."""
        return frozenset(self._asked)

    @cached_property
    def has_keys(self) -> bool:
        """Whether some operation names its object."""
        return bool((self.history.columns.key[self.begins] != ABSENT).any())

    def arguments(self, *actions: str) -> Types:
        """The types of what these actions were given; `Missing` is that of no value."""
        return frozenset().union(*(self._asked.get(action, frozenset()) for action in actions))

    def results(self, *actions: str) -> Types:
        """The types of what these actions were answered."""
        return frozenset().union(*(self._told.get(action, frozenset()) for action in actions))

    def given(self, *actions: str) -> Sequence[Value]:
        """The different arguments of these actions, without those that are missing."""
        return self._different(self.begins, actions)

    def shown(self, *actions: str) -> Sequence[Value]:
        """The different results of these actions."""
        return self._different(self.ends, actions)

    @cached_property
    def _types(self) -> tuple[list[type], npt.NDArray[np.int64]]:
        """The types of values, and for each code the number of its own; the last place is that of ABSENT."""
        of = [*map(type, self.history.columns.values), Missing]
        types = list(dict.fromkeys(of))
        number = {each: place for place, each in enumerate(types)}
        return types, np.fromiter(map(number.__getitem__, of), dtype=np.int64, count=len(of))

    @cached_property
    def _asked(self) -> dict[str, Types]:
        return self._by_action(self.begins)

    @cached_property
    def _told(self) -> dict[str, Types]:
        return self._by_action(self.ends)

    def _by_action(self, rows: npt.NDArray[np.int64]) -> dict[str, Types]:
        """The types of the values in these rows, by action."""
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
        codes = distinct(columns.value[rows[columns.does(actions)[rows]]], len(columns.values))
        values: Any = columns.values
        return [values[code] for code in codes]


def distinct(codes: Codes, size: int) -> Sequence[int]:
    """The different codes among these, but for ABSENT, in their order; all are below `size`."""
    found = np.zeros(size + 1, dtype=np.bool_)
    found[codes] = True
    return np.flatnonzero(found[:size]).tolist()
