"""Operations as the lines of a story: who overlapped whom, and how many there were where they are too many to read."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final

from msgspec.structs import replace

from ...histories.event import MISSING, Kind, Operation, repeats
from ...histories.values import to_json
from ...specs.model import Model, acknowledgements

LINES_MAX: Final = 40
"""How many operations a story tells one by one."""

KINDS_MAX: Final = 12
"""Of more than that, each kind is counted if there are no more kinds than these."""

NAMES_MAX: Final = 3
"""How many answers, operations or processes a sentence names."""


def lines_of(
    operations: Sequence[Operation],
    model: Model[Any],
    remarks: Mapping[int, str] = MappingProxyType({}),
) -> list[str]:
    """A line for each operation, in the order in which they began; `remarks` are on some of them, by their invocations."""
    operations = sorted(operations, key=lambda each: each.began)
    left = max(len(operations) - LINES_MAX, 0)
    kinds = (
        Counter(_spelt(each, model).removeprefix(f"process {each.process}: ") for each in operations) if left else {}
    )
    if 0 < len(kinds) <= KINDS_MAX:
        return [f"  {'once' if often == 1 else f'{often} times'}: {kind}" for kind, often in sorted(kinds.items())]
    lines = [f"  {left} operations, and then"] if left else []
    for at, each in enumerate(told := operations[left:]):
        aside = "; ".join(filter(None, (_overlaps(each, told[:at]), remarks.get(each.invocation))))
        lines.append(f"  {_spelt(each, model)}  ({aside})" if aside else f"  {_spelt(each, model)}")
    return lines


def _spelt(operation: Operation, model: Model[Any]) -> str:
    """An operation as it stands in the history, with its acknowledgement spelt out."""
    known = acknowledgements(model)
    if operation.outcome is not Kind.OK or operation.action not in known:
        return str(operation)
    answer = known[operation.action] if repeats(operation) else operation.result
    return f"{replace(operation, result=MISSING)} -> {'ok' if answer is None else to_json(answer)}"


def _overlaps(operation: Operation, earlier: Sequence[Operation]) -> str:
    """Whose operations were still open when this one began. One that nobody answered always is, which goes without saying."""
    others = [str(each.process) for each in earlier if each.ended is not None and not each.precedes(operation)]
    return f"overlaps {'process' if len(others) == 1 else 'processes'} {several(others)}" if others else ""


def several(names: Sequence[str]) -> str:
    """`1`, `1 and 2`, `1, 2, 3 and 5 more`."""
    more = len(names) - NAMES_MAX
    *first, last = [*names[:NAMES_MAX], f"{more} more"] if more > 1 else names
    return f"{', '.join(first)} and {last}" if first else last
