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
from .grammar import KEY_ONLY_ACTIONS, SETS, SWAPS, VALUE_ACTIONS
from .shapes import NOTHING, Shapes

_EXAMINED_READS_MAX: Final = 1000
"""The number of read values that are searched for an example."""

_NUMBER: Final = re.compile(r"-?(?:0|[1-9]\d{0,17})", re.ASCII)


def text_and_numbers(shapes: Shapes) -> tuple[str, ...]:
    """Return a note if a value was written as a number and read as a string, or vice versa."""
    wrote, read = shapes.arguments(*VALUE_ACTIONS, *SWAPS), shapes.results(*KEY_ONLY_ACTIONS)
    if not ((int in wrote and str in read) or (str in wrote and int in read) or tuple in wrote | read):
        return ()
    given = {*_plain(shapes.given(*VALUE_ACTIONS, *SWAPS))}
    for shown in islice(_plain(shapes.shown(*KEY_ONLY_ACTIONS)), _EXAMINED_READS_MAX):
        if shown not in given and (other := _written_otherwise(shown)) in given:
            kinds = ("text", "a number") if isinstance(shown, str) else ("a number", "text")
            note = (
                f"{to_json(shown)} was read, which is {kinds[0]}, and {to_json(other)} was written, which is {kinds[1]}: "
                "these are different values. If a client converted one to the other, fix the recording"
            )
            return (note,)
    return ()


def _plain(values: Sequence[Value]) -> Iterator[int | str]:
    for value in values:
        for part in value if isinstance(value, tuple) else (value,):
            if type(part) is int or type(part) is str:
                yield part


def _written_otherwise(value: int | str) -> int | str | None:
    if isinstance(value, str):
        return int(value) if _NUMBER.fullmatch(value) else None
    return str(value)


# --- type mismatches: if numbers are written and objects are read, only a part of each object is the value

_IN: Final = frozenset({"write", "put", "enqueue", "push"})
_OUT: Final = frozenset({"read", "get", "dequeue", "pop"})
_KINDS: Final[Mapping[type, str]] = {tuple: "an array", Map: "an object"}
_PLAIN: Final = "a plain value"


def find_type_mismatch(shapes: Shapes) -> str:
    """Describe a read whose type matches no written value, or return "". Reads of a set are compared by element."""
    if shapes.actions <= SETS | {"read"}:
        return _elements(shapes)
    wrote, read = shapes.arguments(*_IN) - NOTHING, shapes.results(*_OUT) - NOTHING
    if not shapes.actions <= _IN | _OUT | {"cas", "delete", "drain"} or not wrote:
        return ""
    kinds = {_kind(each) for each in wrote}
    if {_kind(each) for each in read} <= kinds:
        return ""
    kinds |= {_kind(type(pair[-1])) for pair in shapes.given("cas") if isinstance(pair, tuple) and pair}
    kinds |= _kinds_of_starts(shapes.history.header.initial)
    odd = [value for value in shapes.shown(*_OUT) if value is not None and _kind(type(value)) not in kinds]
    return _question(odd[0], shapes.given(*_IN)) if odd else ""


def _kinds_of_starts(initial: Value | Missing) -> set[str]:
    """Return the kinds of the initial values, which may be given per key."""
    starts = [initial, *(initial.values() if isinstance(initial, Map) else ())]
    return {_kind(type(each)) for each in starts if not isinstance(each, Missing)}


def _elements(shapes: Shapes) -> str:
    given = shapes.arguments(*SETS) - NOTHING
    shown = next((each for each in shapes.shown("read") if isinstance(each, tuple) and each), ())
    kinds = {_kind(each) for each in given}
    if not given or any(_kind(type(each)) in kinds for each in shown):
        return ""
    return _question(shown[0], shapes.given(*SETS)) if shown else ""


def _kind(of: type) -> str:
    return _KINDS.get(of, _PLAIN)


def _question(out: Value, given: Iterable[Value]) -> str:
    into = next((each for each in given if each is not None), None)
    return (
        f"{to_json(out)} was read, which is {_kind(type(out))}, and what was written is {_kind(type(into))}, such as "
        f"{to_json(into)}; record reads in the same form as writes"
    )


# --- unknown actions: the history may be recognizable without one or two of them

_EXAMINED_EVENTS_MAX: Final = 2000
"""The number of events that are examined to recognize a history without some of its actions."""


def suggest_omitting(history: History, about: Callable[[History], str]) -> str:
    """Suggest omitting one or two actions if `about` recognizes the history without them; otherwise return ""."""
    actions = sorted(Shapes(history).actions)
    begin = history[:_EXAMINED_EVENTS_MAX]
    for odd in chain(combinations(actions, 1), combinations(actions, 2)):
        if len(actions) - len(odd) > 1 and (name := about(_without(begin, odd))):
            which = " and ".join(odd)
            them, change = ("them", "they change") if len(odd) > 1 else ("it", "it changes")
            return (
                f"no checker for this yet: upheld does not know what {which} does. Without {them} this is a history of a {name}: "
                f"if {change} nothing, remove {them} from the file"
            )
    return ""


def _without(history: History, actions: tuple[str, ...]) -> History:
    columns = history.columns
    return history.at_rows(np.flatnonzero(~(columns.has_action(actions) & columns.is_client())).tolist())
