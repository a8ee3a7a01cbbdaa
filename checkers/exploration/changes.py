"""A short textual diff between two states of a protocol."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...specs.protocols.values import fields_of, format_value, in_order


def changes(before: Any, after: Any, path: str = "", first_index: int = 0) -> Iterator[str]:
    """Yield one line per difference, such as `managers[0] working → prepared` or `messages + Prepared(0)`."""
    if before == after:
        return
    old, new = fields_of(before), fields_of(after)
    if old is not None and new is not None and type(before) is type(after):
        for name in old:
            yield from changes(old[name], new[name], f"{path}.{name}" if path else name, first_index)
        return
    match before, after:
        case Mapping(), Mapping() if before.keys() == after.keys():
            for key in in_order(before):
                inner = f"{path}[{format_value(key)}]" if path else str(key)
                yield from changes(before[key], after[key], inner, first_index)
        case frozenset(), frozenset():
            yield from (f"{path} - {format_value(each)}".lstrip() for each in in_order(before - after))
            yield from (f"{path} + {format_value(each)}".lstrip() for each in in_order(after - before))
        case tuple(), tuple() if len(before) == len(after):
            for index, (one, other) in enumerate(zip(before, after, strict=True), first_index):
                yield from changes(one, other, f"{path}[{index}]", first_index)
        case tuple(), tuple() if before == after[: len(before)]:
            yield from (f"{path} + {format_value(each)}".lstrip() for each in after[len(before) :])
        case _:
            yield f"{path} {format_value(before)} → {format_value(after)}".lstrip()
