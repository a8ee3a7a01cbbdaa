"""Comparison of a logged JSON value with the value that a protocol's state has."""

from __future__ import annotations

from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from enum import Enum
from typing import Any, Final

from ...specs.protocols.values import fields_of

PLAIN_TYPES: Final = frozenset({int, float, str, type(None)})
"""The types of the logged values that agree with every equal value."""


def agrees(logged: Any, expected: Any) -> bool:
    """Return whether `logged` is `expected`, or is how JSON writes it.

    A tuple is a list, a set is a list in any order, a record is an object, keys are strings, and a member of an
    enumeration is its value or its name. `true` is not the number 1, but 1 is how some languages write True.
    """
    if logged == expected:
        return not _has_boolean_for_number(logged, expected)
    if isinstance(expected, Enum):
        return logged == expected.name or agrees(logged, expected.value)
    if isinstance(logged, Mapping):
        if type(expected) is tuple:  # TLC writes a function on 1..n, and an empty one, as a sequence
            expected = dict(enumerate(expected, 1))
        fields = expected if isinstance(expected, Mapping) else fields_of(expected)
        return fields is not None and _same_fields(logged, fields)
    if not isinstance(logged, list | tuple) or not isinstance(expected, list | tuple | AbstractSet):
        return False
    if len(logged) != len(expected):
        return False
    return _same_elements(logged, expected) if isinstance(expected, AbstractSet) else all(map(agrees, logged, expected))


def _has_boolean_for_number(logged: Any, expected: Any) -> bool:
    """Return whether two values are equal only because Python takes a logged boolean for a number."""
    if type(logged) is bool:
        return type(expected) is not bool and isinstance(expected, int | float)
    if isinstance(logged, (list, tuple)):
        if PLAIN_TYPES.issuperset(map(type, logged)) or not isinstance(expected, (list, tuple)):
            return False
        return any(map(_has_boolean_for_number, logged, expected))
    if type(logged) in PLAIN_TYPES or not (isinstance(logged, Mapping) and isinstance(expected, Mapping)):
        return False
    return any(_has_boolean_for_number(value, expected[name]) for name, value in logged.items())


def _same_fields(logged: Mapping[Any, Any], expected: Mapping[Any, Any]) -> bool:
    by_name = {str(name): value for name, value in logged.items()}
    return len(logged) == len(expected) and all(
        str(name) in by_name and agrees(by_name[str(name)], value) for name, value in expected.items()
    )


def _same_elements(logged: list[Any] | tuple[Any, ...], expected: AbstractSet[Any]) -> bool:
    unmatched, compound = set(expected), []
    for each in logged:
        if type(each) in PLAIN_TYPES and each in unmatched:
            unmatched.remove(each)
        else:
            compound.append(each)
    for each in compound:
        matches = [element for element in unmatched if agrees(each, element)]
        if not matches:
            return False
        unmatched.remove(matches[0])
    return True
