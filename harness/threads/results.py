"""Snapshots of results, in a form that can be compared between runs on different objects.

Values are compared by type and equality, except that a whole float counts as the integer. An object without `__eq__`
exists in only one run, so it is compared by its type and by which other results of its run are the same
object.
"""

from __future__ import annotations

import copy
import dataclasses
import re
from collections import OrderedDict, deque
from collections.abc import MappingView
from contextlib import suppress
from enum import Enum
from typing import Any, Final, NamedTuple

from ...histories.values import normalize_numbers

DEPTH_MAX: Final = 12
ADDRESS: Final = re.compile(r" at 0x[0-9a-fA-F]+")
SCALARS: Final = (type(None), int, float, complex, str, bytes, bytearray, range, Enum)


class Outcome(NamedTuple):
    """How a call ended.

    Attributes:
        text: The result, with a null character for the number of each object, or the name of the exception's type.
        objects: The numbers of the objects that are compared by identity.
        is_raised: Whether it is an exception.
    """

    text: str
    objects: tuple[int, ...] = ()
    is_raised: bool = False

    def __str__(self) -> str:
        numbers = iter(self.objects)
        return re.sub("\0", lambda _: str(next(numbers)), self.text)

    @property
    def is_object(self) -> bool:
        """Whether the whole result is one object that is compared by identity."""
        return self.text.endswith("\0>")

    def describe(self) -> str:
        return f"{'raises' if self.is_raised else 'returns'} {self}"


ANY_RESULT: Final = Outcome("normally")
"""The outcome of a call whose return value is not compared."""


class EqualityClasses:
    """Gives equal objects the same text and unequal ones different texts, in all runs.

    Attributes:
        fallbacks: For the name of each type whose values could not be copied and compared, what was compared instead.
    """

    def __init__(self) -> None:
        self.fallbacks: dict[str, str] = {}
        self._copies: dict[type, dict[str, object]] = {}

    def text_of(self, value: object) -> str:
        text = type_text = f"<{type(value).__name__}>"
        with suppress(Exception):
            if type(value).__repr__ is not object.__repr__:
                text = ADDRESS.sub("", repr(value)).replace("\0", "")
            copies = self._copies.setdefault(type(value), {})
            if text in copies and copies[text] == value:
                return text
            if known := next((name for name, each in copies.items() if each == value), None):
                return known
            if (copied := copy.deepcopy(value)) == value:
                text = f"{text} (value {len(copies) + 1})" if text in copies else text
                copies[text] = copied
                return text
        self.fallbacks[type(value).__name__] = "type" if text == type_text else "repr"
        return text


class Snapshots:
    """Takes the snapshots of one run."""

    def __init__(self, classes: EqualityClasses) -> None:
        self._classes = classes
        self._numbers: dict[int, tuple[int, object]] = {}  # holds the objects, so that their ids are not reused

    def take(self, result: object, target: object) -> Outcome:
        """Return the outcome of a call of `target` that returned `result`."""
        return Outcome("self") if result is target else self._take(result, ())

    def _take(self, value: Any, parents: tuple[int, ...]) -> Outcome:
        kind: type[Any] = type(value)
        if kind is float:
            return Outcome(repr(normalize_numbers(value)))
        if issubclass(kind, SCALARS):
            return Outcome(hex(value) if kind is int and value.bit_length() > 4_000 else repr(value))
        if len(parents) > DEPTH_MAX or id(value) in parents:
            return Outcome("...")

        def take(item: object) -> Outcome:
            return self._take(item, (*parents, id(value)))

        if issubclass(kind, dict):
            pairs = OrderedDict.items(value) if issubclass(kind, OrderedDict) else dict.items(value)
            items = [_join("", [take(key), take(item)], "", ": ") for key, item in list(pairs)]
            return _join("{", items if issubclass(kind, OrderedDict) else sorted(items), "}")
        if issubclass(kind, set | frozenset):
            # The order of a set of objects depends on their addresses, so they get no numbers.
            fresh = Snapshots(self._classes)
            texts = sorted(fresh.take(item, self).text.replace(" \0", "") for item in value)
            return Outcome(f"{{{', '.join(texts)}}}" if texts else "set()")
        if issubclass(kind, list | tuple | deque):
            opening, closing = "()" if issubclass(kind, tuple) else "[]"
            return _join(opening, [take(item) for item in list(value)], closing)
        if issubclass(kind, type | BaseException | MappingView):
            return Outcome(f"<{value.__name__ if issubclass(kind, type) else kind.__name__}>")
        if not any("__eq__" in vars(each) for each in kind.__mro__[:-1]):
            number, _ = self._numbers.setdefault(id(value), (len(self._numbers) + 1, value))
            return Outcome(f"<{kind.__name__} \0>", (number,))
        if dataclasses.is_dataclass(kind):
            names = [each.name for each in dataclasses.fields(kind) if each.compare]
            fields = [_join(f"{name}=", [take(getattr(value, name, None))], "") for name in names]
            return _join(f"{kind.__name__}(", fields, ")")
        return Outcome(self._classes.text_of(value))


def _join(opening: str, parts: list[Outcome], closing: str, separator: str = ", ") -> Outcome:
    text = opening + separator.join(part.text for part in parts) + closing
    return Outcome(text, tuple(number for part in parts for number in part.objects))
