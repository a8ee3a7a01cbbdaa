"""Fits a recorded value into a width by leaving out whole fields, in place of cutting off its end.

The start of a nested message is its envelope, so a cut would keep only that. Here the fields of all levels compete for
the room, each under its own name. Those with a value that the counterexample cites come first, and those that tell
nothing come last. Otherwise the objects take turns, so that each shows its first field before any shows its second.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Iterator
from functools import partial
from typing import Final, NamedTuple

from ..histories.values import to_json
from .compact_values import CLOSERS, ROUTING_FIELDS, parse_partial
from .text import cell_text, truncate, width_of

FIELD_WIDTH_MIN: Final = 12
FIELD_WIDTH_MAX: Final = 32
"""A field is cut to no less and no more than this, so that a long string leaves room for others."""

CLASS_POSITION: Final = -1
"""The position of the field that names the class of a payload. It is the kind of the message, so it comes first."""

OPAQUE: Final = re.compile(r"\d{13}")
"""A number of this length is a reading of a clock or a random ID, which a reader cannot interpret."""


class Field(NamedTuple):
    """A scalar inside a value, or a collection of nothing but scalars, such as a ballot.

    Attributes:
        text: Its name, if it has one, and its value.
        scalars: The strings and numbers in its value, as JSON.
        position: Its position in the object or collection that holds it.
    """

    text: str
    scalars: frozenset[str]
    position: int


def fit_value(text: str, width: int, *, cited: Collection[str] = (), addresses: Collection[str] = ()) -> str | None:
    """Return the main fields of a value in at most `width` columns, or None if it has none that fit.

    Args:
        text: The value in Python's syntax. It may have been cut off.
        width: The number of columns.
        cited: The strings and numbers of the counterexample, as JSON.
        addresses: The sender and receiver of a message, which the reader already knows.
    """
    node = parse_partial(text)
    if node is None:
        return None
    fields = list(_list_fields(node))
    opening = {ast.Dict: "{", ast.Set: "{", ast.List: "["}.get(type(node), "(")
    if isinstance(node, ast.Call):
        opening = f"{ast.unparse(node.func)}("
    room = width - width_of(f"{opening}…)")
    shown: dict[str, str] = {}
    for field in sorted(fields, key=partial(_rank, cited=cited, known=set(map(to_json, addresses)))):
        if field.text in shown:
            continue
        free = room - len(", ")
        if width_of(field.text) > free and (free < FIELD_WIDTH_MIN or OPAQUE.search(field.text)):
            break
        shown[field.text] = truncate(field.text, free)
        room = free - width_of(shown[field.text])
    if not shown:
        return None
    parts = [shown[each] for each in dict.fromkeys(field.text for field in fields) if each in shown]
    if len(parts) < len(fields) or text.endswith("..."):
        parts.append("…")
    return opening + ", ".join(parts) + CLOSERS[opening[-1]]


def _rank(field: Field, *, cited: Collection[str], known: set[str]) -> tuple[int, int]:
    """Return a key by which the fields that tell the most come first."""
    news = field.scalars - known
    found = [each for each in news if each in cited]
    if field.position == CLASS_POSITION or any(each.startswith('"') for each in found):
        return 0, field.position
    if not news or OPAQUE.search(field.text):
        return 3, field.position
    # A cited number may be equal by chance, so it counts no more than a flag such as `granted` does.
    if found or news <= {"true", "false"}:
        return 1, field.position
    return 2, field.position


def _list_fields(node: ast.expr) -> Iterator[Field]:
    """Yield the fields of an object or collection, and of those inside it, in order."""
    for position, (label, part) in enumerate(_list_parts(node)):
        inner = [each for _, each in _list_parts(part)]
        is_nested = any(map(_list_parts, inner)) or (inner and isinstance(part, ast.Call | ast.Dict))
        if not is_nested:
            values = (each.value for each in ast.walk(part) if isinstance(each, ast.Constant))
            scalars = {to_json(each) for each in values if isinstance(each, str | int | float)}
            yield Field(truncate(cell_text(label + ast.unparse(part)), FIELD_WIDTH_MAX), frozenset(scalars), position)
            continue
        # The class of a payload matters, unless it only repeats the name of its field.
        kind = ast.unparse(part.func) if isinstance(part, ast.Call) else ""
        if kind and label and label[:-1] not in kind.lower():
            yield Field(label + kind, frozenset(), CLASS_POSITION)
        yield from _list_fields(part)


def _list_parts(node: ast.expr) -> list[tuple[str, ast.expr]]:
    """Return the label and the value of each part of a value, without the IDs of requests."""
    match node:
        case ast.Call(args=items, keywords=named):
            parts = [(f"{each.arg}=", each.value) for each in named if each.arg not in ROUTING_FIELDS]
            return [*(("", each) for each in items), *parts]
        case ast.Dict(keys=keys, values=values):
            pairs = ((ast.unparse(key), value) for key, value in zip(keys, values, strict=True) if key)
            return [(f"{key}: ", value) for key, value in pairs if key.strip("'") not in ROUTING_FIELDS]
        case ast.Tuple(elts=items) | ast.List(elts=items) | ast.Set(elts=items):
            return [("", each) for each in items]
    return []
