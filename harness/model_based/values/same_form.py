"""A quick test for the usual case of a comparison: the reported value is equal, and in a form close to the expected one.

It accepts nothing that `comparison` would reject. Whatever it does not accept is compared there.
"""

from __future__ import annotations

from collections.abc import Hashable
from enum import Enum
from typing import Any, Final

from ....specs.formats.values import FrozenMap
from ....specs.protocols.values import fields_of
from .value_forms import look_alikes

__all__ = ["is_plainly_equal"]

_SCALARS: Final = frozenset({int, str, bool, type(None)})
_KEYS: Final = frozenset({int, str})
"""The types whose values are never equal to each other's. `True` is equal to `1`."""

_SEQUENCES: Final = frozenset({tuple, list})
_SETS: Final = frozenset({frozenset, set})
_MAPS: Final = frozenset({dict, FrozenMap})


def is_plainly_equal(expected: Any, reported: Any) -> bool:
    """Return True only if the values match. False means that they may differ."""
    kind, other = type(expected), type(reported)
    if kind in _SCALARS:
        return kind is other and bool(expected == reported)
    if kind in _SEQUENCES:
        return other in _SEQUENCES and len(expected) == len(reported) and all(map(is_plainly_equal, expected, reported))
    if kind in _SETS:
        if not (other in _SETS or other in _SEQUENCES) or len(expected) != len(reported):
            return False
        elements = set(map(_form, expected))
        return len(elements) == len(expected) and elements == set(map(_form, reported))
    if isinstance(expected, Enum):
        return expected is reported
    if kind not in _MAPS:
        expected = fields_of(expected)
        if expected is None or (look_alikes(kind) and kind.__name__ != other.__name__):  # type: ignore[arg-type]  # classes can be hashed
            return False
        if other.__name__ == kind.__name__ and (record := fields_of(reported)) is not None:
            reported, other = record, dict
    return (
        other in _MAPS
        and expected.keys() == reported.keys()
        and _KEYS.issuperset(map(type, (*expected, *reported)))
        and all(map(is_plainly_equal, expected.values(), map(reported.__getitem__, expected)))
    )


def _form(value: Any) -> Hashable:
    """Return a key for an element of a set. Elements with equal keys match."""
    kind = type(value)
    if kind in _KEYS:
        return value  # type: ignore[no-any-return]
    if kind in _SCALARS or isinstance(value, Enum):
        return kind, value  # type: ignore[return-value]  # classes can be hashed
    if kind in _SEQUENCES:
        return tuple(map(_form, value))
    if kind in _SETS:
        return set, len(value), frozenset(map(_form, value))
    if kind in _MAPS:
        return dict, len(value), frozenset(zip(map(_form, value), map(_form, value.values()), strict=True))
    if (record := fields_of(value)) is not None:
        return type, kind.__name__, _form(record)
    return object()
