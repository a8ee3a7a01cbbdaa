"""The numbered list of operations in an explanation, with the place of each in the input."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType

from ..histories.event import Operation
from ..histories.history import History


def format_operation_table(
    operations: Sequence[Operation], history: History, remarks: Mapping[int, str] = MappingProxyType({})
) -> list[str]:
    """Return one numbered line per operation, in the given order. `remarks` maps invocation indices to comments."""
    return [
        f"  {number}. {each}  line {history.where(each.invocation)['line']}  {remarks.get(each.invocation, '')}".rstrip()
        for number, each in enumerate(operations, 1)
    ]
