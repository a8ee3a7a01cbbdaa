"""Checks the JSON values that a program gives for the arguments of a typed note or the fields of a reply."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Mapping, Sequence
from types import NoneType, UnionType
from typing import Any, Final, Union, get_args, get_origin, get_type_hints

from msgspec import Struct

JSON_TYPES: Final[Mapping[type, str]] = {
    NoneType: "null",
    bool: "a boolean",
    int: "an integer",
    float: "a number",
    str: "a string",
    list: "a list",
    dict: "an object",
}


class Parameters:
    """The parameters of a method or a struct, and the JSON types that their annotations allow."""

    def __init__(self, function: Callable[..., Any]) -> None:
        hints = get_type_hints(function, localns={"Mapping": Mapping})
        if isinstance(function, type) and issubclass(function, Struct):  # its signature cannot resolve `Value`
            names = function.__struct_fields__
            self._required = names[: len(names) - len(function.__struct_defaults__)]
        else:
            _, *parameters = inspect.signature(function).parameters.values()
            names = tuple(each.name for each in parameters)
            self._required = tuple(each.name for each in parameters if each.default is each.empty)
        self._types = {name: _json_types(hints.get(name, Any)) for name in names}

    def name(self, arguments: Sequence[Any]) -> dict[str, Any]:
        """Return the checked arguments by name. They include the keyword-only ones, in order.

        Raises:
            ValueError: There are too many, or `check` fails.
        """
        if len(arguments) > len(self._types):
            raise ValueError(f"its arguments are {', '.join(self._types)}")
        return self.check(dict(zip(self._types, arguments, strict=False)))

    def check(self, arguments: dict[str, Any]) -> dict[str, Any]:
        """Return the arguments.

        Raises:
            ValueError: One is missing, unknown or of the wrong type.
        """
        for name, value in arguments.items():
            if name not in self._types:
                raise ValueError(f"`{name}` is unknown; the fields are {', '.join(self._types)}")
            if type(value) not in self._types[name]:
                allowed = (text for kind, text in JSON_TYPES.items() if kind in self._types[name])
                raise ValueError(f"`{name}` must be {' or '.join(allowed)}")
        for name in self._required:
            if name not in arguments:
                raise ValueError(f"`{name}` is missing")
        return arguments


def _json_types(hint: Any) -> frozenset[type]:
    origin = get_origin(hint) or hint
    if origin in {Union, UnionType}:
        return frozenset().union(*map(_json_types, get_args(hint)))
    if origin in {Iterable, Sequence, tuple}:
        return frozenset({list})
    if origin is Mapping:
        return frozenset({dict})
    if origin is float:
        return frozenset({int, float})
    return frozenset({origin} if origin in JSON_TYPES else JSON_TYPES)
