"""Queries in transactions: `["select", KEYS, ROWS]`, and `select-for-update` for one that locks.

KEYS are the rows that may match the predicate, and ROWS has `[KEY, VALUE]` for those that did. Each row is a register,
which holds null while the row does not exist or does not match.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from .values import identity

QUERY: Final = "select"
LOCKING_QUERY: Final = "select-for-update"
QUERIES: Final = (QUERY, LOCKING_QUERY)


def are_rows_of(keys: Iterable[Any], rows: Any) -> bool:
    """Return whether `rows` gives a value to some of `keys`, and to each at most once."""
    if type(rows) is not tuple or not all(type(row) is tuple and len(row) == 2 and row[1] is not None for row in rows):
        return False
    return len({identity(key) for key, _ in rows} & {*map(identity, keys)}) == len(rows)


def single_key_steps(steps: Any) -> list[tuple[str, Any, Any]]:
    """Return the steps of a transaction, with a read of each of its keys in place of a query."""
    flat = []
    for name, key, value in steps:
        if name in QUERIES:
            found = {identity(row): content for row, content in value} if are_rows_of(key, value) else {}
            flat += [("r", each, found.get(identity(each))) for each in key]
        else:
            flat.append((name, key, value))
    return flat
