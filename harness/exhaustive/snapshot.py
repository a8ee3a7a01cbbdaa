"""Hashable snapshots of an object's complete state. Objects with equal snapshots behave the same from then on.

The comparison is conservative. It includes dictionary order, aliasing between fields, and the position of a suspended
coroutine. An object that cannot be inspected has no snapshot.
"""

from __future__ import annotations

import gc
import logging
import re
import types
from collections.abc import Hashable, Iterable
from enum import Enum
from random import Random
from typing import Any, Final

from msgspec import Struct, structs

from ...histories.values import Map
from .loop_indexes import loop_indexes

PLAIN: Final = frozenset({types.NoneType, int, str, bytes, range, object, types.CodeType, re.Pattern})
CONSTANT: Final = (type, types.ModuleType, logging.Logger)

BUILT_IN: Final = 1 << 8
"""`Py_TPFLAGS_IMMUTABLETYPE`: a type defined in C, which may hold state outside its attributes."""


def snapshot(value: Any, *, without: Iterable[Any] = ()) -> Hashable | None:
    """Return a snapshot of `value`, or None if it cannot be inspected.

    Args:
        value: The object.
        without: Objects that hold no state and are not inspected.
    """
    try:
        return (_Walk(without).of(value),)
    except TypeError, RecursionError:
        return None


class _Walk:
    """One traversal of an object graph. Mutable objects are numbered on first visit."""

    def __init__(self, without: Iterable[Any]) -> None:
        self._visited = {id(each): (number, each) for number, each in enumerate(without)}

    def of(self, value: Any) -> Any:
        kind = type(value)
        if kind in PLAIN:
            return value
        if kind is bool or kind is float:
            return kind, repr(value)
        if isinstance(value, tuple):
            return kind, *map(self.of, value)
        if id(value) in self._visited:
            return "again", self._visited[id(value)][0]
        if isinstance(value, Struct) and value.__struct_config__.frozen:
            return kind, *map(self.of, structs.astuple(value))
        if kind is types.MethodType:
            return kind, self.of(value.__func__), self.of(value.__self__)
        if kind is Map or kind is types.MappingProxyType:
            return kind, *map(self.of, value.items())
        if kind is frozenset:
            return kind, self._snapshot_set(value)
        if isinstance(value, (Enum, *CONSTANT)):
            return kind, value
        self._visited[id(value)] = len(self._visited), value  # holds a reference, so that the id is not reused
        return kind, self._snapshot_contents(value, kind)

    def _snapshot_contents(self, value: Any, kind: Any) -> Any:
        if kind is dict:
            return *map(self.of, value), *map(self.of, value.values())
        if kind is list:
            return tuple(map(self.of, value))
        if kind is set:
            return self._snapshot_set(value)
        if kind is types.FunctionType:
            captured = (value.__closure__, value.__defaults__, value.__kwdefaults__, value.__dict__)
            return value.__code__, id(value.__globals__), self.of(captured) if any(captured) else None
        if kind is types.BuiltinFunctionType:
            return value.__name__, self.of(value.__self__)
        if kind is types.CellType:
            return self.of(tuple(gc.get_referents(value)))
        if kind is types.CoroutineType or kind is types.GeneratorType:
            return self._snapshot_coroutine(value, value.cr_frame if kind is types.CoroutineType else value.gi_frame)
        if kind is Random:
            return hash(value.getstate()[1]), value.gauss_next
        if kind.__new__ is object.__new__ and not any(base.__flags__ & BUILT_IN for base in kind.__mro__[:-1]):
            return self.of(object.__getstate__(value))
        return self._snapshot_by_reduce(value)

    def _snapshot_set(self, elements: Iterable[Any]) -> Hashable:
        visited_count = len(self._visited)
        snapshots = frozenset(map(self.of, elements))
        if len(self._visited) > visited_count:
            raise TypeError("mutable objects in a set cannot be numbered in a stable order")
        return snapshots

    def _snapshot_coroutine(self, task: Any, frame: types.FrameType | None) -> Any:
        """Return a coroutine's position and variables. Only the GC exposes its stack, which holds loop iterators."""
        if frame is None:
            return None
        variables = frame.f_locals
        referents = tuple(each for each in gc.get_referents(task) if each is not frame and each is not variables)
        position = frame.f_lasti, loop_indexes(task)
        return frame.f_code, position, self.of(tuple(sorted(variables.items()))), self.of(referents)

    def _snapshot_by_reduce(self, value: Any) -> Any:
        """Return the pickle state of a deque, an iterator or another type implemented in C."""
        try:
            reduced = value.__reduce_ex__(4)
        except Exception as error:  # each type raises its own exception
            raise TypeError("it cannot be pickled") from error
        if isinstance(reduced, str):
            return reduced
        return self.of((*reduced[:3], *(tuple(items or ()) for items in reduced[3:5])))
