"""Formatting of operations for explanations: one line each with its overlaps, or counts if there are too many."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final

from msgspec.structs import replace

from ...histories.event import MISSING, Kind, Operation, echoes_argument
from ...histories.values import to_json
from ...specs.model import Model, acknowledgements

LINES_MAX: Final = 40
"""Maximum number of operations that an explanation lists individually."""

KINDS_MAX: Final = 12
"""A longer list is summarized as counts if it has at most this many distinct calls."""

NAMES_MAX: Final = 3
"""Maximum number of results, operations or processes that one sentence names."""


def format_operations(
    operations: Sequence[Operation],
    model: Model[Any],
    remarks: Mapping[int, str] = MappingProxyType({}),
) -> list[str]:
    """Return one line per operation, in invocation order. `remarks` maps invocation indices to comments."""
    operations = sorted(operations, key=lambda each: each.began)
    omitted = max(len(operations) - LINES_MAX, 0)
    kinds = (
        Counter(_format_operation(each, model).removeprefix(f"process {each.process}: ") for each in operations)
        if omitted
        else {}
    )
    if 0 < len(kinds) <= KINDS_MAX:
        return [f"  {'once' if count == 1 else f'{count} times'}: {kind}" for kind, count in sorted(kinds.items())]
    lines = [f"  {omitted} operations, and then"] if omitted else []
    for at, each in enumerate(shown := operations[omitted:]):
        annotation = "; ".join(filter(None, (_overlaps(each, shown[:at]), remarks.get(each.invocation))))
        lines.append(
            f"  {_format_operation(each, model)}  ({annotation})"
            if annotation
            else f"  {_format_operation(each, model)}"
        )
    return lines


def _format_operation(operation: Operation, model: Model[Any]) -> str:
    """Format an operation, with its acknowledgment made explicit."""
    acks = acknowledgements(model)
    if operation.outcome is not Kind.OK or operation.action not in acks:
        return str(operation)
    result = acks[operation.action] if echoes_argument(operation) else operation.result
    return f"{replace(operation, result=MISSING)} -> {'ok' if result is None else to_json(result)}"


def _overlaps(operation: Operation, earlier: Sequence[Operation]) -> str:
    """Name the processes whose operations were open at this invocation. Pending ones always are, so they are skipped."""
    others = [str(each.process) for each in earlier if each.ended is not None and not each.precedes(operation)]
    return f"overlaps {'process' if len(others) == 1 else 'processes'} {join_names(others)}" if others else ""


def join_names(names: Sequence[str]) -> str:
    """Join names as `1`, `1 and 2`, or `1, 2, 3 and 5 more`."""
    more = len(names) - NAMES_MAX
    *first, last = [*names[:NAMES_MAX], f"{more} more"] if more > 1 else names
    return f"{', '.join(first)} and {last}" if first else last
