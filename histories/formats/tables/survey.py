"""Facts about whole columns of a table, which the meaning of single cells depends on. Each is computed on first use."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import cached_property
from typing import Any

from ...field_names import is_scope
from ..parsing.cells import is_empty
from ..parsing.headings import Headings


class Survey:
    """Answers questions about all rows of a table. `columns` yields its batches, as columns by role, on each call."""

    def __init__(self, headings: Headings, columns: Callable[[], Iterator[Any]]) -> None:
        self._headings, self._columns = headings, columns

    @cached_property
    def actions(self) -> dict[str, bool]:
        """For each action, whether any of its rows has a value or a result."""
        actions: dict[str, bool] = {}
        for columns in self._columns():
            names = [*map(str, columns["action"])]
            actions = dict.fromkeys(names, False) | actions
            for cells in (columns[role] for role in ("value", "result") if role in columns):
                for name, cell in () if all(actions.values()) else zip(names, cells, strict=True):
                    if not actions[name] and not is_empty(cell):
                        actions[name] = True
        stripped = {name.strip() for name, has_value in actions.items() if has_value}
        return {name.strip(): name.strip() in stripped for name in actions}

    @cached_property
    def constant_scopes(self) -> frozenset[str]:
        """The roles of the columns such as `bucket` that have the same cell in every row."""
        roles = [role for role, name in self._headings.extras.items() if is_scope(name)]
        return frozenset(role for role in roles if len(self._counts(role)) <= 1)

    def may_hold_keys(self, role: str) -> bool:
        """Return whether a column is filled in every row, and has several different cells, of which some repeat."""
        counts = self._counts(role)
        return "" not in counts and 1 < len(counts) < counts.total()

    def has_cells(self, role: str) -> bool:
        """Return whether any cell of a column is filled."""
        return not all(is_empty(cell) for columns in self._columns() for cell in columns[role])

    def _counts(self, role: str) -> Counter[str]:
        return Counter("" if is_empty(cell) else str(cell) for columns in self._columns() for cell in columns[role])
