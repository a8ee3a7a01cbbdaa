"""Transactions as text, for the timeline and the HTML report: `r("x") -> [1,2], append("y", 3)`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, TypeAlias

from ..histories.event import Operation
from ..histories.formats.parsing.key_value_pairs import TRANSACTION
from ..histories.history import History
from ..histories.queries import QUERIES
from ..histories.values import Value, to_json

MicroOperation: TypeAlias = tuple[str, Value, Value]
"""The name (`r`, `w`, `append` or that of a query), the key and the value."""

READS: Final = ("r", *QUERIES)


def has_only_transactions(history: History) -> bool:
    """Return whether the history has client operations, and all are lists of micro-operations."""
    columns, begins = history.columns, history.pairing.invocation
    if not len(begins) or not columns.has_action({TRANSACTION})[begins].all():
        return False
    codes = set(columns.value[begins].tolist())
    return all(code >= 0 and (columns.values[code] == () or micro_operations(columns.values[code])) for code in codes)


def micro_operations(value: Any) -> Sequence[MicroOperation]:
    """Return `value` if it is a list of micro-operations, or else none."""
    is_list = type(value) is tuple and all(
        type(each) is tuple
        and len(each) == 3
        and (each[0] in ("r", "w", "append") or (each[0] in QUERIES and type(each[1]) is tuple))
        for each in value
    )
    return value if is_list else ()


def format_micro_operation(
    step: MicroOperation, *, has_result: bool, format_value: Callable[[Value], str] = to_json
) -> str:
    """Format a micro-operation. Only the reads of an ok completion have a result."""
    name, key, value = step
    if name not in READS:
        return f"{name}({format_value(key)}, {format_value(value)})"
    return f"{name}({format_value(key)})" + (f" -> {format_value(value)}" if has_result else "")


def written_values(operations: Iterable[Operation]) -> dict[str, list[str]]:
    """Return what these transactions write to each key, all as JSON. An abbreviated list must keep those elements."""
    written: dict[str, list[str]] = {}
    for operation in operations:
        for name, key, value in micro_operations(operation.argument):
            if name not in READS:
                written.setdefault(to_json(key), []).append(to_json(value))
    return written
