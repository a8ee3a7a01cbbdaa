"""The forms in which clients record the edits of a list or text.

See docs/reference/check-consistency.md.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, Literal, NamedTuple, TypeAlias

from ...histories.values import Map, Value
from ..convergence.edits import UNBOUNDED, Edit
from .grammar import payload
from .names import kebab_case, plain_name
from .replicated import DELETE_NAMES

Numbers: TypeAlias = Literal["count", "end", "last", "element", "length"]
"""What the last number of a delete means: a count, an exclusive or an inclusive end, or the removed element.

With `length`, deletes have no position: a number is a count, and a delete without one may remove everything.
"""


def _table(**names: str) -> Mapping[str, str]:
    return {name: meaning for meaning, each in names.items() for name in (meaning, *each.split())}


_VERBS: Final = _table(
    insert="ins add type",
    append="push push-back rpush extend add-last",
    prepend="unshift push-front lpush appendleft add-first",
    delete=" ".join((*DELETE_NAMES, "cut")),
    pop="pop-back rpop",
    shift="pop-front popleft lpop",
    splice="edit",
    set="put update replace setitem",
    move="mov",
    clear="",
)
_SUFFIXES: Final = frozenset(
    {"at", "after", "before", "range", "text", "char", "chars", "str", "string", "index", "list"}
)
_ROLES: Final = _table(
    index="idx i pos position at offset start from",
    count="len length n delete-count del-count delete del remove",
    end="to stop",
    value="values v val text char chars ch str string element elements elem item items content insert ins",
    id="uid op-id element-id elem-id",
    anchor="after before ref parent left right origin",
)
FIELD_NAMES: Final = frozenset({"idx", "pos", "position", "offset", "count", "len", "length"})
"""The fields of an event that are parts of its edit."""


class Form(NamedTuple):
    """What holds for all edits of a history.

    Attributes:
        is_text: Whether reads return strings.
        has_characters: Whether reads return arrays of single characters, so that a longer string is several elements.
        has_arrays: Whether elements may be arrays. Otherwise an inserted array is several elements.
        has_objects: Whether elements may be objects. An object then describes an edit only if it names a place.
        is_index_last: Whether a pair of numbers is an element and then a position.
        numbers: What the last number of a delete means.
    """

    is_text: bool
    has_characters: bool = False
    has_arrays: bool = False
    has_objects: bool = False
    is_index_last: bool = False
    numbers: Numbers = "count"


def verb_of(action: str) -> str | None:
    """Return the kind of edit that an action such as `insertAt` or `delete_range` makes, or None if it makes none."""
    name = plain_name(action)
    return _VERBS.get(name) or _VERBS.get("-".join(word for word in name.split("-") if word not in _SUFFIXES))


def parse_edit(verb: str, argument: Value, fields: Mapping[str, Value], form: Form) -> Edit | None:
    """Return the edit that an operation makes, or None if its form is unknown or does not fit `form`.

    Args:
        verb: The result of `verb_of`.
        argument: The recorded argument.
        fields: The parts of the edit that were recorded outside the argument, by name.
        form: What holds for all edits.
    """
    if verb in {"move", "clear"}:
        return Edit(is_move=True) if verb == "move" else Edit(index=0, count=UNBOUNDED)
    parts = {_ROLES[name]: value for name, value in fields.items()}
    found = _named_parts(argument, form) or _positional_parts(verb, argument, form, has_index="index" in parts)
    if found is None:
        return None
    parts |= found
    index, count, end = (parts.get(name) for name in ("index", "count", "end"))
    if not all(each is None or type(each) is int for each in (index, count, end)):
        return None
    assert isinstance(index, int | None) and isinstance(count, int | None) and isinstance(end, int | None)  # noqa: PT018
    count = count if end is None else end - (index or 0)
    content = _content(parts["value"], form) if "value" in parts else ()
    if content is None or (count or 0) < 0:
        return None
    return _build(verb, index, count, content, has_value="value" in parts)


def _build(
    verb: str, index: int | None, count: int | None, content: tuple[Value, ...] | str, *, has_value: bool
) -> Edit | None:
    if verb in {"delete", "pop", "shift"}:
        if content:
            return Edit(
                index=index, count=len(content) * (index is not None), removed=content, is_by_value=index is None
            )
        index = {"pop": -1, "shift": 0}.get(verb) if index is None else index
        return Edit(index=index, count=1 if count is None else count)
    if verb == "splice" or (verb == "set" and count is not None):
        return None if index is None else Edit(index=index, count=count or 0, inserted=content)
    if verb == "set":
        return (
            Edit(index=index, count=1, inserted=content, is_replacement=True) if index is not None and content else None
        )
    index = {"append": UNBOUNDED, "prepend": 0}.get(verb) if index is None else index
    return Edit(index=index, inserted=content) if has_value else None


def _named_parts(argument: Value, form: Form) -> dict[str, Value]:
    """Return the parts of an object that describes an edit, or none if it may be an element."""
    fields = payload({kebab_case(name): each for name, each in argument.items()}) if isinstance(argument, Map) else {}
    parts = {_ROLES.get(name, ""): each for name, each in fields.items()}
    is_edit = "" not in parts and len(parts) == len(fields)
    has_place = "index" in parts or "anchor" in parts
    return parts if is_edit and (has_place or not form.has_objects) else {}


def _positional_parts(verb: str, argument: Value, form: Form, *, has_index: bool) -> dict[str, Value] | None:
    if argument is None:
        return {"count": UNBOUNDED} if verb == "delete" and form.numbers == "length" else {}
    items: Sequence[Value] = argument if isinstance(argument, tuple) else (argument,)
    if verb in {"delete", "pop", "shift"}:
        return _delete_parts(items, form, has_index=has_index)
    if verb == "splice" or (verb == "set" and len(items) == 3):
        start, rest = ((), items) if has_index else (items[:1], items[1:])
        span = _delete_parts((*start, *rest[:1]), form, has_index=has_index) if rest else None
        if span is None or "value" in span:
            return None
        return span | ({"value": rest[1] if len(rest) == 2 else tuple(rest[1:])} if rest[1:] else {})
    if has_index or verb in {"append", "prepend"} or len(items) != 2 or not isinstance(argument, tuple):
        return {"value": argument}
    first, second = items
    if type(second) is int and (form.is_index_last or type(first) is not int):
        return {"index": second, "value": first}
    return {"index" if type(first) is int else "anchor": first, "value": second}


def _delete_parts(items: Sequence[Value], form: Form, *, has_index: bool) -> dict[str, Value] | None:
    *start, last = items or (None,)
    if len(start) > (not has_index) or last is None:
        return None
    parts: dict[str, Value] = {"index": start[0]} if start else {}
    if type(last) is not int or form.numbers == "element":
        return parts | {"value": last}
    if not start and not has_index:
        return {"count" if form.numbers == "length" else "index": last}
    return parts | (
        {"count": last} if form.numbers in {"count", "length"} else {"end": last + (form.numbers == "last")}
    )


def _content(value: Value, form: Form) -> tuple[Value, ...] | str | None:
    """Return the elements or the text that a value stands for, or None if it cannot be part of the list."""
    if form.is_text:
        parts = value if isinstance(value, tuple) else () if value is None else (value,)
        return "".join(map(str, parts)) if all(isinstance(each, str) for each in parts) else None
    if isinstance(value, str) and form.has_characters:
        return tuple(value)
    return value if isinstance(value, tuple) and not form.has_arrays else (value,)
