"""Immutable JSON values, compared with their types.

In Python `True == 1 == 1.0`, but a register that stores `true` and returns `1` is wrong. `same` compares values by type
as well, and `identity` returns a dict or set key with the same equality.

A whole number is the same value with and without a decimal point; `normalize_numbers` defines this rule. `identity`
follows it, and a `History` applies it to its keys and values, so that models and checkers need no conversions.
"""

from __future__ import annotations

import json
from collections.abc import Callable, ItemsView, Iterator, Mapping, Sequence, ValuesView
from itertools import repeat
from math import isfinite
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec

from .errors import MalformedHistory

if TYPE_CHECKING:
    Value: TypeAlias = "None | bool | int | float | str | tuple[Value, ...] | Map"

EXACT_FLOAT_LIMIT: Final = 2**53
"""The magnitude from which several integers round to one float, so that a float does not identify an integer."""
BULK_LENGTH_MIN: Final = 16
DEPTH_MAX: Final = 100
"""The default limit on the nesting depth of a value."""
DEPTH_CEILING: Final = 2_000
"""The highest depth limit that can be set. Python compares and hashes nested tuples on the C stack."""
DEPTH_HINT: Final = (
    f"Flatten it, or raise the limit with --limit depth=N (default {DEPTH_MAX}, at most {DEPTH_CEILING})"
)


class Map(Mapping[str, "Value"]):
    """An immutable, hashable JSON object. Two maps are equal if they have the same keys, with the `same` values."""

    __slots__ = ("_hash", "_items")

    def __init__(self, items: Mapping[str, Value] | None = None) -> None:
        self._items: dict[str, Value] = dict(items or {})
        self._hash: int | None = None

    def __getitem__(self, key: str) -> Value:
        return self._items[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self._items)

    def __len__(self) -> int:
        return len(self._items)

    def items(self) -> ItemsView[str, Value]:
        return self._items.items()  # many times faster than the inherited view

    def values(self) -> ValuesView[Value]:
        return self._items.values()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Map) and identity(self) == identity(other)

    def __hash__(self) -> int:
        if self._hash is None:
            self._hash = hash(identity(self))
        return self._hash

    def __repr__(self) -> str:
        return f"Map({self._items!r})"

    def __reduce__(self) -> tuple[Any, ...]:
        return (Map, (self._items,))


if not TYPE_CHECKING:  # a forward reference may be resolved in the module that uses it, which breaks `help`
    Value = None | bool | int | float | str | tuple[Any, ...] | Map


def freeze(value: Any, *, depth_max: int = DEPTH_MAX) -> Value:
    """Return an immutable copy of a JSON value: arrays become tuples, and objects become `Map`.

    Raises:
        MalformedHistory: It is not a JSON value, or is nested deeper than `depth_max`.
    """
    kind = type(value)
    if kind is int or kind is bool or value is None or (kind is str and value.isascii()):
        return value  # type: ignore[no-any-return]  # `cast` is too slow for this hot path
    if isinstance(value, (tuple, list)):
        check_depth(depth_max)
        if is_long_integer_array(value):
            return tuple(value)
        items = []
        for item in value:
            is_plain = type(item) is int or item is None or (type(item) is str and item.isascii())
            items.append(item if is_plain else freeze(item, depth_max=depth_max - 1))
        return tuple(items)
    match value:
        case float() if isfinite(value):
            return float(value)
        case Mapping():
            check_depth(depth_max)
            return Map({str(key): freeze(item, depth_max=depth_max - 1) for key, item in value.items()})
        case int():
            return int(value)
        case str() if is_text(value):
            return str(value)
    raise MalformedHistory(
        f"{value!r} is not a JSON value", hint="Use null, booleans, finite numbers, Unicode text, arrays and objects"
    )


def is_long_integer_array(items: Sequence[Any]) -> bool:
    """Return whether `items` are many integers, as in a read of a set. Such an array is worth converting in bulk."""
    return len(items) > BULK_LENGTH_MIN and set(map(type, items)) == {int}


def is_text(value: str) -> bool:
    """Return whether `value` is valid Unicode. A Python string may contain a lone surrogate."""
    try:
        value.encode()
    except UnicodeEncodeError:
        return False
    return True


def check_depth(depth_max: int) -> None:
    """Raise `MalformedHistory` if the remaining depth `depth_max` allows no further nesting."""
    if depth_max <= 0:
        raise MalformedHistory("a value is nested too deeply", hint=DEPTH_HINT, code="depth")


def thaw(value: Any) -> Any:
    """Convert a frozen value back to lists and dicts, which any JSON writer accepts."""
    match value:
        case tuple() | list():
            return [thaw(item) for item in value]
        case Mapping():
            return {key: thaw(item) for key, item in value.items()}
    return value


PLAIN: Final = frozenset({int, str, type(None)})
"""The types whose values are their own `identity`. Testing for them first saves a call per value."""


def normalize_numbers(value: Any, limit: float = EXACT_FLOAT_LIMIT) -> Any:
    """Return `value` with an integer for each whole float of a magnitude below `limit`, at any depth. -0.0 becomes 0."""
    kind = type(value)
    if kind is float:
        return int(value) if value.is_integer() and abs(value) < limit else value
    if kind is tuple:
        return tuple([item if type(item) in PLAIN else normalize_numbers(item, limit) for item in value])
    if kind is Map:
        return Map({key: normalize_numbers(item, limit) for key, item in value.items()})
    return value


def float_as_written(number: float) -> Any:
    """Return a key for `identity` that keeps 1.0 apart from 1, for code that must reproduce values exactly."""
    return ("float", repr(number))


def _float_as_number(number: float) -> Any:
    normalized = normalize_numbers(number)
    return float_as_written(number) if normalized is number else normalized


def identity(value: Any, float_key: Callable[[float], Any] = _float_as_number) -> Any:
    """Return a hashable key that is equal for two values if and only if they are the `same`.

    Values that Python's equality cannot confuse are their own key, so the common case is cheap. So is anything that is
    not a JSON value, such as a model's state. `float_key` returns the key of each float.
    """
    kind = type(value)
    if kind in PLAIN:
        return value
    if kind is tuple:
        return ("tuple", identities(value, float_key))
    if kind is bool:
        return ("bool", repr(value))
    if kind is float:
        return float_key(value)
    if kind is Map:
        return ("Map", tuple(sorted(zip(value, map(identity, value.values(), repeat(float_key)), strict=True))))
    return value


def identities(values: tuple[Any, ...], float_key: Callable[[float], Any] = _float_as_number) -> tuple[Any, ...]:
    """Return the `identity` of each value."""
    return values if PLAIN.issuperset(map(type, values)) else tuple(map(identity, values, repeat(float_key)))


def same(left: Any, right: Any) -> bool:
    """Return whether two values are equal as JSON. `1` and `1.0` are the same, but `true` is neither."""
    if type(left) is not type(right):
        is_mixed = (type(left) is int and type(right) is float) or (type(left) is float and type(right) is int)
        if not is_mixed:
            return False
    return bool(identity(left) == identity(right))


def same_as_written(left: Any, right: Any) -> bool:
    """Return whether two values are the `same`, and also have floats in the same places."""
    return bool(identity(left, float_as_written) == identity(right, float_as_written))


def to_json(value: Any) -> str:
    """Return `value` as one line of compact JSON, preserving key order."""
    try:
        return msgspec.json.encode(value, enc_hook=_encode).decode()
    except OverflowError, RecursionError:
        return json.dumps(thaw(value), separators=(",", ":"), ensure_ascii=False)
    except UnicodeEncodeError:  # a lone surrogate, quoted in the error message that rejects it
        return json.dumps(thaw(value), separators=(",", ":"))


def _encode(value: Any) -> Any:
    if isinstance(value, Mapping):
        return dict(value)
    raise NotImplementedError(f"{type(value).__name__} is not a JSON value")
