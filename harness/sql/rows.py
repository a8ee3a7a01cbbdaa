"""The rows that the mixed workload queries, and their statements.

A query asks for one group, by the indexed column g. Row n of group G has the key -(10 G + n), and changes at most once, in
the way that `CHANGES[n]` names. Lists have the keys from 0 up.
"""
# ruff: noqa: S608  # statements hold only the generated table name and integers

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

CHANGES: Final = ("insert", "insert", "move-in", "update", "move-out", "delete")
REMOVALS: Final = ("move-out", "delete")
INITIAL_VALUE: Final = 0

_STATEMENTS: Final = {
    "insert": "INSERT INTO {table} (k, v, g) VALUES ({key}, '{value}', {group})",
    "move-in": "UPDATE {table} SET g = {group}, v = '{value}' WHERE k = {key}",
    "update": "UPDATE {table} SET v = '{value}' WHERE k = {key}",
    "move-out": "UPDATE {table} SET g = -{group} WHERE k = {key}",
    "delete": "DELETE FROM {table} WHERE k = {key}",
}


def keys_of(group: int) -> tuple[int, ...]:
    return tuple(-(10 * group + row) for row in range(len(CHANGES)))


def group_of(key: int) -> int:
    return -key // 10


def change_of(key: int) -> str:
    return CHANGES[-key % 10]


def matches_initially(key: int) -> bool:
    return change_of(key) not in {"insert", "move-in"}


def fill_statement(table: str, groups: Sequence[int]) -> str:
    """Return the statement that inserts the rows that these groups have before the run."""
    rows = (
        f"({key}, '{INITIAL_VALUE}', {group if matches_initially(key) else -group})"
        for group in groups
        for key in keys_of(group)
        if change_of(key) != "insert"
    )
    return f"INSERT INTO {table} (k, v, g) VALUES {', '.join(rows)}"


def change_statement(table: str, key: int, value: int | None) -> str:
    return _STATEMENTS[change_of(key)].format(table=table, key=key, value=value, group=group_of(key))


def query_statement(table: str, keys: Sequence[int]) -> str:
    """Return a query for a whole group by the secondary index, or for adjacent keys by the primary one."""
    group = group_of(keys[0])
    if len(keys) == len(CHANGES):
        return f"SELECT k, v FROM {table} WHERE g = {group}"
    return f"SELECT k, v FROM {table} WHERE k BETWEEN {min(keys)} AND {max(keys)} AND g + 0 = {group}"
