"""Detection of rules that use up an iterator, such as `self.pairs = combinations(...)`, and then find it empty.

An iterator cannot be inspected without advancing it. During a search, each one that the protocol holds is therefore
replaced by a proxy that raises `IteratorReused` when a second pass begins. A single pass, as in a cached helper, and
`next` on an endless counter work as before.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from types import FunctionType
from typing import Any, Final

__all__ = ["IteratorReused", "watching_iterators"]

DEPTH_MAX: Final = 3
"""The most collections and objects between a variable and an iterator that is found."""

ITEMS_MAX: Final = 1000
"""The size of the largest collection that is searched for iterators."""


class IteratorReused(Exception):
    """A rule began a second pass over an iterator. The argument is the problem, as a phrase after the rule's name."""


class _Proxy:
    def __init__(self, iterator: Iterator[Any], name: str) -> None:
        self._iterator = iterator
        self._problem = f"uses the iterator {name}, which is empty after its first use; create it with tuple(...)"
        self._is_started = self._is_finished = False

    def __iter__(self) -> Iterator[Any]:
        if self._is_started:
            raise IteratorReused(self._problem)
        return self

    def __next__(self) -> Any:
        if self._is_finished:
            raise IteratorReused(self._problem)
        self._is_started = True
        try:
            return next(self._iterator)
        except StopIteration:
            self._is_finished = True
            raise

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "_iterator"), name)


@contextmanager
def watching_iterators(*protocols: Any) -> Iterator[None]:
    """Watch the iterators in the protocols, their classes and modules, and the closures and defaults of their methods."""
    with ExitStack() as undo:
        for protocol in protocols:
            if protocol is not None:
                _Watch(protocol, undo).install()
        yield


class _Watch:
    def __init__(self, protocol: Any, undo: ExitStack) -> None:
        self._protocol, self._undo = protocol, undo
        self._classes = type(protocol).__mro__[:-1]
        self._modules = {each.__module__ for each in self._classes}
        self._visited: set[int] = set()

    def install(self) -> None:
        self._in_attributes(self._protocol, "self", DEPTH_MAX)
        for owner in self._classes:
            self._in_attributes(owner, owner.__name__, DEPTH_MAX)
            for member in list(vars(owner).values()):
                if isinstance(function := getattr(member, "__func__", member), FunctionType):
                    self._in_function(function)

    def _in_function(self, function: FunctionType) -> None:
        self._replace(function.__defaults__, f"in the defaults of {function.__name__}", function, "__defaults__")
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # the cell is empty
                self._replace(cell.cell_contents, name, cell, "cell_contents")
        if self._is_new(variables := function.__globals__):
            for name, value in list(variables.items()):
                if not name.startswith("__"):
                    self._swap(value, name, DEPTH_MAX, partial(variables.__setitem__, name))

    def _in_attributes(self, owner: Any, path: str, depth: int) -> None:
        if self._is_new(owner):
            for name, value in list(getattr(owner, "__dict__", {}).items()):
                if not name.startswith("__"):
                    self._replace(value, f"{path}.{name}", owner, name, depth)

    def _replace(self, value: Any, path: str, owner: Any, name: str, depth: int = DEPTH_MAX) -> None:
        store = type.__setattr__ if isinstance(owner, type) else object.__setattr__  # the owner may be frozen
        self._swap(value, path, depth, partial(store, owner, name))

    def _swap(self, value: Any, path: str, depth: int, store: Callable[[Any], None]) -> None:
        if (watched := self._watched(value, path, depth)) is not value:
            store(watched)
            self._undo.callback(store, value)

    def _watched(self, value: Any, path: str, depth: int) -> Any:
        """Return the proxy of an iterator, a copy of a tuple that holds one, or else `value`, watched in place."""
        kind = type(value)
        if kind.__module__ in {"builtins", "itertools"} and hasattr(kind, "__next__"):  # not files, for example
            return _Proxy(value, path)
        if not depth:
            return value
        if kind is tuple and len(value) <= ITEMS_MAX:
            items = tuple(self._watched(each, f"{path}[{index}]", depth - 1) for index, each in enumerate(value))
            return items if any(new is not old for new, old in zip(items, value, strict=True)) else value
        if kind in (list, dict) and len(value) <= ITEMS_MAX and self._is_new(value):
            for key, item in list(value.items() if kind is dict else enumerate(value)):
                self._swap(item, f"{path}[{key!r}]", depth - 1, partial(value.__setitem__, key))
        elif (value if isinstance(value, type) else kind).__module__ in self._modules:
            self._in_attributes(value, path, depth - 1)
        return value

    def _is_new(self, value: Any) -> bool:
        is_new = id(value) not in self._visited
        self._visited.add(id(value))
        return is_new
