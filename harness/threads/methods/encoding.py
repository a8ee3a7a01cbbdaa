"""Python values as frozen JSON, from which equal but new values can be built.

JSON values stand for themselves. Any other value is an object with a single key that starts with `$`, such as
`{"$tuple": [1, 2]}`. Instances are taken apart by `__reduce_ex__`. A pickle would not do: it is unreadable, depends on
the hash seed, and contains module names that change when the project moves.
"""

from __future__ import annotations

import copy
import copyreg
import re
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, datetime, time
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from functools import reduce
from math import isfinite
from pathlib import Path, PurePosixPath, PureWindowsPath
from typing import Any, Final, cast
from uuid import UUID

from ....histories.errors import UsageError
from ....histories.values import Map, Value, is_text, to_json
from ....usercode.loading import load_object

NESTING_MAX: Final = 24
COLLECTIONS: Final[dict[str, Any]] = {"$tuple": tuple, "$set": set, "$frozenset": frozenset}
TEXTS: Final[dict[str, tuple[type, Callable[[Any], str], Callable[[str], Any]]]] = {
    "$int": (int, hex, lambda text: int(text, 16)),
    "$float": (float, repr, float),
    "$complex": (complex, repr, complex),
    "$str": (
        str,
        lambda text: text.encode("unicode_escape").decode(),
        lambda text: text.encode().decode("unicode_escape"),
    ),
    "$bytes": (bytes, lambda data: data.decode("latin-1"), lambda text: text.encode("latin-1")),
    "$bytearray": (bytearray, lambda data: data.decode("latin-1"), lambda text: bytearray(text, "latin-1")),
    "$uuid": (UUID, str, UUID),
    "$decimal": (Decimal, str, Decimal),
    "$fraction": (Fraction, str, Fraction),
    "$date": (date, str, date.fromisoformat),
    "$time": (time, str, time.fromisoformat),
    "$datetime": (datetime, str, datetime.fromisoformat),
    "$path": (type(Path()), str, Path),
    "$posix-path": (PurePosixPath, str, PurePosixPath),
    "$windows-path": (PureWindowsPath, str, PureWindowsPath),
}
"""The types that are saved as text, each with the functions that write and read it."""
TEXT_TAGS: Final = {kind: tag for tag, (kind, _, _) in TEXTS.items()}


class Stub:
    """A drawn callback. It takes any arguments and returns a copy of `result`."""

    def __init__(self, result: Any, *, is_async: bool = False) -> None:
        self.result, self.is_async = result, is_async
        self.__name__ = self.__qualname__ = "callback"

    def __call__(self, *_args: Any, **_kwargs: Any) -> Any:
        return self._return() if self.is_async else _copy(self.result)

    async def _return(self) -> Any:
        import asyncio  # noqa: PLC0415  # slow to import, and `lazy` would first resolve inside a run

        await asyncio.sleep(0)
        return _copy(self.result)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Stub) and repr(self) == repr(other)

    def __hash__(self) -> int:
        return 0

    def __repr__(self) -> str:
        return f"{'async ' * self.is_async}lambda *_: {_stable_repr(self.result)}"


@dataclass(frozen=True)
class EarlierResult:
    """Stands for result number `position`, from 0, of a method in the calling thread or in the prefix."""

    method: str
    position: int = 0
    in_prefix: bool = False

    def __repr__(self) -> str:
        return f"<result {self.position + 1} of {self.method}{' in the prefix' * self.in_prefix}>"


class Codec:
    """Encodes and decodes values. `home` is the name of the factory's module, where definitions are looked up first."""

    def __init__(self, home: str) -> None:
        self._home = home
        self._definitions: dict[str, Any] = {}
        self._unsaved: list[Any] = []

    def encode(self, value: Any) -> Value:
        """Return `value` as JSON. Parts that cannot be saved stay in this codec, and the JSON refers to them."""
        try:
            return cast("Value", self._encode(value, NESTING_MAX))
        except RecursionError:
            return self._keep(value)

    def _encode(self, value: Any, depth: int) -> Any:
        if not depth:
            raise RecursionError
        kind = type(value)

        def each(items: Any) -> tuple[Value, ...]:
            return tuple(self._encode(item, depth - 1) for item in items)

        if _is_json_scalar(value):
            return value
        if kind is list:
            return each(value)
        if kind is dict:
            # Equality of maps ignores the order of their keys.
            if all(type(key) is str and key.isidentifier() for key in value) and list(value) == sorted(value):
                return Map(dict(zip(value, each(value.values()), strict=True)))
            return Map({"$dict": tuple(map(each, value.items()))})
        if kind in COLLECTIONS.values():
            return Map({f"${kind.__name__}": each(value) if kind is tuple else tuple(sorted(each(value), key=to_json))})
        if kind in TEXT_TAGS and not (kind in (time, datetime) and (value.tzinfo or value.fold)):
            return Map({TEXT_TAGS[kind]: TEXTS[TEXT_TAGS[kind]][1](value)})
        if kind is Stub:
            return Map({"$callback": each([value.result, value.is_async])})
        if kind is EarlierResult:
            return Map({"$result": (value.method, value.position, value.in_prefix)})
        if location := self._locate(value):
            return Map({"$import": location})
        try:
            parts = _take_apart(value)
        except Exception:  # noqa: BLE001  # `__reduce__` may raise anything
            return self._keep(value)
        return Map({"$object": each(parts)})

    def _keep(self, value: Any) -> Value:
        index = next((index for index, kept in enumerate(self._unsaved) if kept is value), len(self._unsaved))
        self._unsaved[index : index + 1] = [value]
        return Map({"$unsaved": (index, str(getattr(value, "__name__", f"<{type(value).__name__}>")))})

    def _locate(self, value: Any) -> str:
        """Return `module:name` for an importable class, function or enum member, and "" for any other value."""
        with suppress(Exception):  # `__getattr__` may raise anything
            name = f"{type(value).__qualname__}.{value.name}" if isinstance(value, Enum) else value.__qualname__
            location = f"{_portable_name(value.__module__)}:{name}"
            if _look_up(value.__module__, name) is value and self._definitions.setdefault(location, value) is value:
                return location
        return ""

    def _load(self, location: str) -> Any:
        """Return a definition. A module that is loaded under another name is not imported a second time."""
        if location not in self._definitions:
            origin, _, name = location.partition(":")
            home = _portable_name(self._home)
            modules = [self._home] if home in (origin, origin.rpartition(".")[2]) or home.endswith(f".{origin}") else []
            modules += [origin, *(each for each in list(sys.modules) if _portable_name(each) == origin)]
            found = [each for module in modules if (each := _look_up(module, name)) is not None]
            self._definitions[location] = found[0] if found else load_object(location)
        return self._definitions[location]

    def decode(self, value: Any) -> Any:
        """Build a new Python value from the result of `encode`."""
        tag, body = _split(value)
        if tag in TEXTS:
            return TEXTS[tag][2](body)
        if tag in COLLECTIONS:
            return COLLECTIONS[tag](self.decode(body))
        match tag:
            case "":
                return body
            case "$list":
                return [self.decode(item) for item in body]
            case "$dict":
                return dict(self.decode(body))
            case "$callback":
                return Stub(self.decode(body[0]), is_async=body[1])
            case "$result":
                return EarlierResult(*body)
            case "$import":
                return self._load(body)
            case "$object":
                return _put_together(*self.decode(body))
            case "$unsaved" if body[0] < len(self._unsaved):
                return _copy(self._unsaved[body[0]])
            case "$unsaved":
                raise UsageError(
                    f"{body[1]} could not be saved in the plan; run the test again with the same seed, or use values "
                    "that can be pickled, with classes and functions defined at the top level of a module"
                )
        raise UsageError(f"{tag!r} is not a known kind of value; run the test again to save a new plan")


def format_value(value: Any) -> str:
    """Format an encoded value in the style of Python source, without running any code that it names."""
    tag, body = _split(value)
    match tag:
        case "$list":
            return f"[{_format_items(body)}]"
        case "$tuple":
            return f"({_format_items(body)}{',' * (len(body) == 1)})"
        case "$set":
            return f"{{{_format_items(body)}}}" if body else "set()"
        case "$frozenset":
            return f"frozenset([{_format_items(body)}])"
        case "$dict":
            return "{" + ", ".join(f"{format_value(key)}: {format_value(item)}" for key, item in body) + "}"
        case "$callback":
            return f"{'async ' * body[1]}lambda *_: {format_value(body[0])}"
        case "$result":
            return repr(EarlierResult(*body))
        case "$import":
            return str(body.partition(":")[2])
        case "$unsaved":
            return str(body[1])
        case "$object":
            _, maker, args, *contents = body
            parts = list(map(format_value, args))
            for content in filter(None, contents):
                if isinstance(content, Mapping) and _split(content)[0] == "$dict":
                    parts += [f"{name}={format_value(item)}" for name, item in _split(content)[1]]
                else:
                    parts.append(format_value(content))
            return f"{format_value(maker)}({', '.join(parts)})"
    return repr(TEXTS[tag][2](body) if tag in TEXTS else body)


def find_imports(value: Any) -> Iterator[str]:
    """Yield the location of each definition that decoding `value` would import, and perhaps call."""
    tag, body = _split(value)
    if tag == "$import":
        yield str(body)
    elif tag:
        for item in body if tag == "$list" else [body]:
            yield from find_imports(item)


def _format_items(items: Any) -> str:
    return ", ".join(map(format_value, items))


def _split(value: Any) -> tuple[str, Any]:
    """Return the tag and the content of an encoded value. The tag of a JSON scalar is empty."""
    if type(value) in (dict, Map):
        items = [(key, value[key]) for key in value]
        return items[0] if len(items) == 1 and items[0][0].startswith("$") else ("$dict", items)
    return ("$list" if isinstance(value, (list, tuple)) else ""), value


def _is_json_scalar(value: Any) -> bool:
    kind = type(value)
    if kind is int:
        return bool(abs(value) < 2**63)
    return value is None or kind is bool or (kind is float and isfinite(value)) or (kind is str and is_text(value))


def _take_apart(value: Any) -> list[Any]:
    """Return the arguments of `_put_together`."""
    reducer: Any = copyreg.dispatch_table.get(type(value))
    reduced = reducer(value) if reducer else value.__reduce_ex__(4)
    maker, args, state, items, pairs = reduced + (None,) * (5 - len(reduced))
    head = ["new", args[0], list(args[1:])] if maker.__name__ == "__newobj__" else ["call", maker, list(args)]
    return [*head, state, list(items or ()), [list(pair) for pair in pairs or ()]]


def _put_together(*parts: Any) -> Any:
    how, maker, args, state, items, pairs = parts
    value = maker.__new__(maker, *args) if how == "new" else maker(*args)
    for item in items:
        value.append(item)
    for key, item in pairs:
        value[key] = item
    if state is not None and hasattr(type(value), "__setstate__"):
        value.__setstate__(state)
    elif state is not None:
        attributes, slots = state if isinstance(state, tuple) else (state, {})
        if attributes:
            vars(value).update(attributes)
        for name, item in slots.items():
            object.__setattr__(value, name, item)
    return value


def _copy(value: Any) -> Any:
    if not _is_json_scalar(value):
        with suppress(Exception):  # a value that cannot be copied is shared
            return copy.deepcopy(value)
    return value


def _stable_repr(value: Any) -> str:
    return re.sub(r" at 0x\w+", "", repr(value))


def _look_up(module: str, name: str) -> Any:
    try:
        return reduce(getattr, name.split("."), sys.modules[module])
    except KeyError, AttributeError:
        return None


def _portable_name(module: str) -> str:
    """Return the name of a module without the hash of its path (see `harness.modules`)."""
    if module == "__main__":
        return Path(getattr(sys.modules[module], "__file__", None) or module).stem
    return re.sub(r"_[0-9a-f]{12}\Z", "", module)
