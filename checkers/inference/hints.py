"""Why nobody understands a history, and what it may be about all the same.

A client that turns numbers into text makes every read look wrong: such values differ only in how they are written.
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
from .grammar import ASKS, GIVES, SETS, SWAPS
from .shapes import NOTHING, Shapes

_LOOKED_AT: Final = 1000
"""How many values that were read are looked at for an example."""

_NUMBER: Final = re.compile(r"-?(?:0|[1-9]\d{0,17})", re.ASCII)


def text_and_numbers(shapes: Shapes) -> tuple[str, ...]:
    """A note where something is read as text that was written as a number, or the other way round."""
    wrote, read = shapes.arguments(*GIVES, *SWAPS), shapes.results(*ASKS)
    if not ((int in wrote and str in read) or (str in wrote and int in read) or tuple in wrote | read):
        return ()
    given = {*_plain(shapes.given(*GIVES, *SWAPS))}
    for shown in islice(_plain(shapes.shown(*ASKS)), _LOOKED_AT):
        if shown not in given and (other := _written_otherwise(shown)) in given:
            kinds = ("text", "a number") if isinstance(shown, str) else ("a number", "text")
            note = (
                f"{to_json(shown)} was read, which is {kinds[0]}, and {to_json(other)} was written, which is {kinds[1]}: "
                "these are two values. If it was a client that made one of the other, mend the record"
            )
            return (note,)
    return ()


def _plain(values: Sequence[Value]) -> Iterator[int | str]:
    """The numbers and texts among these values, and in arrays of them."""
    for value in values:
        for part in value if isinstance(value, tuple) else (value,):
            if type(part) is int or type(part) is str:
                yield part


def _written_otherwise(value: int | str) -> int | str | None:
    if isinstance(value, str):
        return int(value) if _NUMBER.fullmatch(value) else None
    return str(value)


# --- what goes in and what comes out has to be of one kind: where numbers are written and objects read, part of them was meant

_IN: Final = frozenset({"write", "put", "enqueue", "push"})
_OUT: Final = frozenset({"read", "get", "dequeue", "pop"})
_KINDS: Final[Mapping[type, str]] = {tuple: "an array", Map: "an object"}
_PLAIN: Final = "a plain value"


def of_another_kind(shapes: Shapes) -> str:
    """The question what was read, where it cannot be anything that was written; "" where it can.

    A read that shows all of what was written or added, side by side, is asked about each of these.
    """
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
    """What there may have been at first, in one cell or in several."""
    starts = [initial, *(initial.values() if isinstance(initial, Map) else ())]
    return {_kind(type(each)) for each in starts if not isinstance(each, Missing)}


def _elements(shapes: Shapes) -> str:
    """The same for what a set shows."""
    given = shapes.arguments(*SETS) - NOTHING
    shown = next((each for each in shapes.shown("read") if isinstance(each, tuple) and each), ())
    kinds = {_kind(each) for each in given}
    if not given or any(_kind(type(each)) in kinds for each in shown):
        return ""
    return _question(shown[0], shapes.given(*SETS)) if shown else ""


def _kind(of: type) -> str:
    return _KINDS.get(of, _PLAIN)


def _question(out: Value, given: Iterable[Value]) -> str:
    """Which part of what came out went in?"""
    into = next((each for each in given if each is not None), None)
    return (
        f"{to_json(out)} was read, which is {_kind(type(out))}, and what was written is {_kind(type(into))}, such as "
        f"{to_json(into)}: which part of it was written? Record what was read as it was written"
    )


# --- what a history would be about without one or two of its actions, where nobody can judge it with them

LOOKED_AT: Final = 2000
"""So many events of a history are enough to tell what it is about."""


def nearly(history: History, about: Callable[[History], str]) -> str:
    """What to do, where it is about something that `about` names without some actions; "" where it is not."""
    actions = sorted(Shapes(history).actions)
    begin = history[:LOOKED_AT]
    for odd in chain(combinations(actions, 1), combinations(actions, 2)):
        if len(actions) - len(odd) > 1 and (name := about(_without(begin, odd))):
            which = " and ".join(odd)
            them, change = ("them", "they change") if len(odd) > 1 else ("it", "it changes")
            return (
                f"no checker for this yet: upheld does not know what {which} does. Without {them} this is about a {name}: "
                f"if {change} nothing, leave {them} out of the file"
            )
    return ""


def _without(history: History, actions: tuple[str, ...]) -> History:
    columns = history.columns
    return history.at_rows(np.flatnonzero(~(columns.does(actions) & columns.is_client())).tolist())
