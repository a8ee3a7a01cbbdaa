"""Comparison of a recorded result with the complete response of `versioned-kv`. A result may omit any field."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple, TypeAlias

from ....histories.values import Map, Value, same

Response: TypeAlias = dict[str, Any]
"""A complete response. Its lists and dicts are structure; values from the history are tuples and `Map`."""


class Difference(NamedTuple):
    """A field of a result that differs from the model's response.

    Attributes:
        path: The names and list positions that lead to the field.
        expected: The model's value.
        recorded: The recorded value.
    """

    path: tuple[str | int, ...]
    expected: Any
    recorded: Any


def result_fields(action: str, result: Value) -> Mapping[str, Value]:
    """Return the fields of a result. A result that is not an object is the value of a `get`, or says nothing."""
    if isinstance(result, Map):
        return result
    return {"value": result} if action == "get" else {}


def find_difference(expected: Any, recorded: Any) -> Difference | None:
    """Return the first field that both have and in which they differ, or None."""
    if type(expected) is dict and isinstance(recorded, Map | dict):
        for name in recorded:
            if name in expected:
                mine, theirs = expected[name], recorded[name]
                is_equal = type(mine) is type(theirs) and type(mine) in {int, str} and mine == theirs
                if not is_equal and (difference := find_difference(mine, theirs)):
                    return difference._replace(path=(name, *difference.path))
        return None
    if type(expected) is list and type(recorded) is tuple:
        for position in range(max(len(expected), len(recorded))):
            if position >= min(len(expected), len(recorded)):
                return Difference((position,), *(next(iter(each[position:]), None) for each in (expected, recorded)))
            if difference := find_difference(expected[position], recorded[position]):
                return difference._replace(path=(position, *difference.path))
        return None
    return None if same(expected, recorded) else Difference((), expected, recorded)
