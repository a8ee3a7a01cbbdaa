"""One and the same lost addition, and each object comes to it by another way."""

from __future__ import annotations

import functools
import sysconfig
from collections.abc import Callable, Iterator, MutableSequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import Any, NamedTuple

from shared_objects import Counter


class Cell:
    """What most of them stand on."""

    def __init__(self) -> None:
        self.value = 0

    def read(self) -> int:
        return self.value

    def add(self, number: int) -> None:
        self.value = self.read() + number


class Heir(Cell):
    """All its code is that of its base."""


class Holder:
    """Hands on to an object that it holds."""

    def __init__(self) -> None:
        self._cell = Cell()

    def read(self) -> int:
        return self._cell.read()

    def add(self, number: int) -> None:
        self._cell.add(number)


class Proxy:
    """Has no method of its own."""

    def __init__(self, inner: Any) -> None:
        self._inner = inner

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)


def logged(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def wrapper(*arguments: Any) -> Any:
        return method(*arguments)

    return wrapper


class Decorated(Cell):
    """Has methods in wrappers."""

    read = logged(Cell.read)
    add = logged(Cell.add)


class Borrowed:
    """Has functions of others as methods."""

    def __init__(self) -> None:
        self.value = 0

    read = Cell.read
    add = Cell.add


class Bound:
    """Has methods in its attributes."""

    def __init__(self) -> None:
        cell = Cell()
        self.read, self.add = cell.read, functools.partial(cell.add)


class Slotted:
    __slots__ = ("value",)

    def __init__(self) -> None:
        self.value = 0

    def add(self, number: int) -> None:
        self.value += number


@dataclass
class Data:
    value: int = 0

    def add(self, number: int) -> None:
        self.value += number


class Total(NamedTuple):
    """Cannot be changed, but what it holds can."""

    cells: list[int]

    def read(self) -> int:
        return self.cells[0]

    def add(self, number: int) -> None:
        self.cells[0] += number


class Guarded:
    """Works inside of a context manager that guards nothing."""

    def __init__(self) -> None:
        self.value = 0

    @contextmanager
    def _changed(self) -> Iterator[int]:
        yield self.value

    def add(self, number: int) -> None:
        with self._changed() as value:
            self.value = value + number


class Outer:
    class Inner(Cell):
        """Lies within another class."""


class Pile(MutableSequence[int]):
    """Is pushed to and popped from by what the standard library gives to such classes."""

    def __init__(self) -> None:
        self._items: list[int] = []

    def __getitem__(self, place: Any) -> Any:
        return self._items[place]

    def __setitem__(self, place: Any, item: Any) -> None:
        self._items[place] = item

    def __delitem__(self, place: Any) -> None:
        del self._items[place]

    def __len__(self) -> int:
        return len(self._items)

    def insert(self, index: int, value: int) -> None:
        self._items.insert(index, value)


def closure() -> SimpleNamespace:
    """Holds its number where nobody else comes to it."""
    total = 0

    def add(number: int) -> None:
        nonlocal total
        total += number

    return SimpleNamespace(read=lambda: total, add=add)


def generated(file: str) -> type:
    """A class whose code says that it lies there."""
    source = "class Cell:\n value = 0\n def add(self, number):\n  self.value += number\n"
    namespace: dict[str, Any] = {"__name__": "somewhere"}
    exec(compile(source, file, "exec"), namespace)  # as libraries do
    found: type = namespace["Cell"]
    return found


INSTALLED = str(Path(sysconfig.get_path("purelib")) / "shop" / "cells.py")

LOSING: dict[str, Callable[[], Any]] = {
    "a function that makes an object of another module": lambda: Counter(),  # noqa: PLW0108  # such a function
    "a base": Heir,
    "an object that it holds": Holder,
    "an object that a proxy holds": lambda: Proxy(Cell()),
    "methods in wrappers": Decorated,
    "functions of another class": Borrowed,
    "methods in attributes": Bound,
    "slots": Slotted,
    "a dataclass": Data,
    "a named tuple": lambda: Total([0]),
    "a context manager": Guarded,
    "a class within a class": Outer.Inner,
    "functions that share a variable": closure,
    "a partial call": functools.partial(Cell),
    "code without a file": generated("<string>"),
    "an installed library": generated(INSTALLED),
}
