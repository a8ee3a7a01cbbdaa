"""Hints for histories that cannot be interpreted, or that were probably recorded incorrectly.

For example, a client that converts numbers to strings makes every read look wrong.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain, combinations, islice
from typing import Final

import numpy as np

from ...histories.event import Missing
from ...histories.history import History
from ...histories.values import Map, Value, to_json
from .grammar import CAS_ACTIONS, KEY_ONLY_ACTIONS, SET_ACTIONS, VALUE_ACTIONS
from .shapes import NOTHING, Shapes

_EXAMINED_READS_MAX: Final = 1000
"""The number of read values that are searched for an example."""

_NUMBER: Final = re.compile(r"-?(?:0|[1-9]\d{0,17})", re.ASCII)


def note_type_confusion(shapes: Shapes) -> tuple[str, ...]:
    """Return a note if a value was written as a number and read as a string, or vice versa."""
    written_types, read_types = shapes.arguments(*VALUE_ACTIONS, *CAS_ACTIONS), shapes.results(*KEY_ONLY_ACTIONS)
    if not (
        (int in written_types and str in read_types)
        or (str in written_types and int in read_types)
        or tuple in written_types | read_types
    ):
        return ()
    written = {*_scalars(shapes.distinct_arguments(*VALUE_ACTIONS, *CAS_ACTIONS))}
    for value in islice(_scalars(shapes.distinct_results(*KEY_ONLY_ACTIONS)), _EXAMINED_READS_MAX):
        if value not in written and (other := _convert_type(value)) in written:
            kinds = ("text", "a number") if isinstance(value, str) else ("a number", "text")
            note = (
                f"{to_json(value)} was read, which is {kinds[0]}, and {to_json(other)} was written, which is {kinds[1]}: "
                "these are different values. If a client converted one to the other, fix the recording"
            )
            return (note,)
    return ()


def _scalars(values: Sequence[Value]) -> Iterator[int | str]:
    for value in values:
        for part in value if isinstance(value, tuple) else (value,):
            if type(part) is int or type(part) is str:
                yield part


def _convert_type(value: int | str) -> int | str | None:
    if isinstance(value, str):
        return int(value) if _NUMBER.fullmatch(value) else None
    return str(value)


# --- type mismatches: if numbers are written and objects are read, only a part of each object is the value

_WRITE_ACTIONS: Final = frozenset({"write", "put", "enqueue", "push"})
_READ_ACTIONS: Final = frozenset({"read", "get", "dequeue", "pop"})
_KINDS: Final[Mapping[type, str]] = {tuple: "an array", Map: "an object"}
_PLAIN: Final = "a plain value"


def find_type_mismatch(shapes: Shapes) -> str:
    """Describe a read whose type matches no written value, or return "". Reads of a set are compared by element."""
    if shapes.actions <= SET_ACTIONS | {"read"}:
        return _find_element_mismatch(shapes)
    written_types, read_types = shapes.arguments(*_WRITE_ACTIONS) - NOTHING, shapes.results(*_READ_ACTIONS) - NOTHING
    if not shapes.actions <= _WRITE_ACTIONS | _READ_ACTIONS | {"cas", "delete", "drain"} or not written_types:
        return ""
    kinds = {_kind(each) for each in written_types}
    if {_kind(each) for each in read_types} <= kinds:
        return ""
    kinds |= {_kind(type(pair[-1])) for pair in shapes.distinct_arguments("cas") if isinstance(pair, tuple) and pair}
    kinds |= _initial_kinds(shapes.history.header.initial)
    mismatched = [
        value
        for value in shapes.distinct_results(*_READ_ACTIONS)
        if value is not None and _kind(type(value)) not in kinds
    ]
    return _describe_mismatch(mismatched[0], shapes.distinct_arguments(*_WRITE_ACTIONS)) if mismatched else ""


def _initial_kinds(initial: Value | Missing) -> set[str]:
    """Return the kinds of the initial values, which may be given per key."""
    values = [initial, *(initial.values() if isinstance(initial, Map) else ())]
    return {_kind(type(each)) for each in values if not isinstance(each, Missing)}


def _find_element_mismatch(shapes: Shapes) -> str:
    added_types = shapes.arguments(*SET_ACTIONS) - NOTHING
    elements = next((each for each in shapes.distinct_results("read") if isinstance(each, tuple) and each), ())
    kinds = {_kind(each) for each in added_types}
    if not added_types or any(_kind(type(each)) in kinds for each in elements):
        return ""
    return _describe_mismatch(elements[0], shapes.distinct_arguments(*SET_ACTIONS)) if elements else ""


def _kind(value_type: type) -> str:
    return _KINDS.get(value_type, _PLAIN)


def _describe_mismatch(read: Value, written: Iterable[Value]) -> str:
    example = next((each for each in written if each is not None), None)
    return (
        f"{to_json(read)} was read, which is {_kind(type(read))}, and what was written is {_kind(type(example))}, such as "
        f"{to_json(example)}; record reads in the same form as writes"
    )


# --- unknown actions: the history may be recognizable without one or two of them

_EXAMINED_EVENTS_MAX: Final = 2000
"""The number of events that are examined to recognize a history without some of its actions."""


def suggest_omitting(history: History, recognize: Callable[[History], str]) -> str:
    """Suggest omitting one or two actions if `recognize` recognizes the history without them; otherwise return ""."""
    actions = sorted(Shapes(history).actions)
    prefix = history[:_EXAMINED_EVENTS_MAX]
    for omitted in chain(combinations(actions, 1), combinations(actions, 2)):
        if len(actions) - len(omitted) > 1 and (name := recognize(_drop_actions(prefix, omitted))):
            listed = " and ".join(omitted)
            them, change = ("them", "they change") if len(omitted) > 1 else ("it", "it changes")
            return (
                f"no checker for this yet: upheld does not know what {listed} does. Without {them} this is a history of a {name}: "
                f"if {change} nothing, remove {them} from the file"
            )
    return ""


def _drop_actions(history: History, actions: tuple[str, ...]) -> History:
    columns = history.columns
    return history.at_rows(np.flatnonzero(~(columns.has_action(actions) & columns.is_client())).tolist())
