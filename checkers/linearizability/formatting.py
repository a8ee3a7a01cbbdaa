"""Formatting of operations for explanations: a table with their overlaps, and counts if there are too many."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final

from msgspec.structs import replace

from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.history import History
from ...histories.text import join_all
from ...specs.model import Model, acknowledgements, implies_acknowledgement
from ..abbreviation import abbreviate
from ..operation_table import format_call, format_operation_table, number_operations

LINES_MAX: Final = 40
"""Maximum number of operations that an explanation lists individually."""

KINDS_MAX: Final = 12
"""The start of a longer list is summarized as counts if it has at most this many distinct calls."""

NAMES_MAX: Final = 3
"""Maximum number of results, operations or processes that one sentence names."""


class OperationListing:
    """The operations of an explanation in invocation order. If there are too many, only the last ones are numbered.

    Attributes:
        numbers: The number of each operation that has a row, by invocation index.
    """

    def __init__(self, operations: Sequence[Operation], model: Model[Any]) -> None:
        ordered = [_with_acknowledgment(each, model) for each in sorted(operations, key=lambda each: each.began)]
        is_long = len(ordered) > LINES_MAX
        self._kinds = Counter(map(_format_kind, ordered[:-NAMES_MAX])) if is_long else Counter[str]()
        if len(self._kinds) > KINDS_MAX:
            self._kinds.clear()
        self._rows = ordered[-(NAMES_MAX if self._kinds else LINES_MAX) :]
        self._omitted = len(ordered) - len(self._rows)
        self.numbers = number_operations(self._rows)

    def lines(
        self, history: History | None, remarks: Mapping[int, str] = MappingProxyType({}), *, summary: str = ""
    ) -> list[str]:
        """Return the lines. The arguments are those of `format_operation_table`."""
        if self._kinds:
            earlier = [f"  {'once' if n == 1 else f'{n:,} times'}: {kind}" for kind, n in sorted(self._kinds.items())]
            earlier.append("  and then")
        else:
            earlier = [f"  {self._omitted:,} operation{'s' * (self._omitted > 1)}, and then"] if self._omitted else []
        annotations = {
            each.invocation: "; ".join(filter(None, (_overlaps(each, self._rows[:at]), remarks.get(each.invocation))))
            for at, each in enumerate(self._rows)
        }
        return earlier + format_operation_table(self._rows, history, annotations, summary=summary)


def format_operations(
    operations: Sequence[Operation], model: Model[Any], history: History | None = None, *, summary: str = ""
) -> list[str]:
    """Return the table of `operations`, for an explanation that does not refer to their numbers."""
    return OperationListing(operations, model).lines(history, summary=summary)


def _with_acknowledgment(operation: Operation, model: Model[Any]) -> Operation:
    """Return the operation with the result that its acknowledgment implies. MISSING is printed as `ok`."""
    acks = acknowledgements(model)
    if operation.outcome is not Kind.OK or operation.action not in acks:
        return operation
    result = acks[operation.action] if implies_acknowledgement(model, operation) else operation.result
    return replace(operation, result=MISSING if result is None else result)


def _format_kind(operation: Operation) -> str:
    if operation.outcome is not Kind.OK:
        return f"{format_call(operation)} -> {'fail' if operation.outcome is Kind.FAIL else '?'}"
    return (
        f"{format_call(operation)} -> {'ok' if isinstance(operation.result, Missing) else abbreviate(operation.result)}"
    )


def _overlaps(operation: Operation, earlier: Sequence[Operation]) -> str:
    """Name the rows that were open at this invocation. Pending operations always are, so they are skipped."""
    others = [
        str(number) for number, each in enumerate(earlier, 1) if each.ended is not None and not each.precedes(operation)
    ]
    return f"overlaps {join_names(others)}" if others else ""


def join_names(names: Sequence[str]) -> str:
    """Join names as `1`, `1 and 2`, or `1, 2, 3 and 5 more`."""
    more = len(names) - NAMES_MAX
    return join_all([*names[:NAMES_MAX], f"{more} more"] if more > 1 else names)
