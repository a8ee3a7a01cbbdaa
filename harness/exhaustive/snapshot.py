"""All that an object holds, as a value that can be hashed: objects with equal snapshots behave alike from now on.

It errs on one side only. The order of a dictionary counts, and so does whether two fields share one list, and where a coroutine
waits. What cannot be looked into gives no snapshot at all.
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

PLAIN: Final = frozenset({types.NoneType, int, str, bytes, range, object, types.CodeType, re.Pattern})
CONSTANT: Final = (type, types.ModuleType, logging.Logger)

BUILT_IN: Final = 1 << 8
"""`Py_TPFLAGS_IMMUTABLETYPE`: no class statement has made this type, so its attributes need not be all that it holds."""


def snapshot(value: Any, *, without: Iterable[Any] = ()) -> Hashable | None:
    """The snapshot, or None where there can be none.

    Args:
        value: of what.
        without: objects that hold no state, and are not looked into.
    """
    try:
        return (_Walk(without).of(value),)
    except (TypeError, RecursionError):
        return None


class _Walk:
    """One way through an object; what can change is numbered when it is met first."""

    def __init__(self, without: Iterable[Any]) -> None:
        self._met = {id(each): (number, each) for number, each in enumerate(without)}

    def of(self, value: Any) -> Any:
        kind = type(value)
        if kind in PLAIN:
            return value
        if kind is bool or kind is float:
            return kind, repr(value)
        if isinstance(value, tuple):
            return kind, *map(self.of, value)
        if id(value) in self._met:
            return "again", self._met[id(value)][0]
        if isinstance(value, Struct) and value.__struct_config__.frozen:
            return kind, *map(self.of, structs.astuple(value))
        if kind is types.MethodType:
            return kind, self.of(value.__func__), self.of(value.__self__)
        if kind is Map or kind is types.MappingProxyType:
            return kind, *map(self.of, value.items())
        if kind is frozenset:
            return kind, self._unordered(value)
        if isinstance(value, (Enum, *CONSTANT)):
            return kind, value
        self._met[id(value)] = len(self._met), value  # kept alive, so that nothing else gets its address
        return kind, self._inside(value, kind)

    def _inside(self, value: Any, kind: Any) -> Any:
        if kind is dict:
            return *map(self.of, value), *map(self.of, value.values())
        if kind is list:
            return tuple(map(self.of, value))
        if kind is set:
            return self._unordered(value)
        if kind is types.FunctionType:
            held = (value.__closure__, value.__defaults__, value.__kwdefaults__, value.__dict__)
            return value.__code__, id(value.__globals__), self.of(held) if any(held) else None
        if kind is types.BuiltinFunctionType:
            return value.__name__, self.of(value.__self__)
        if kind is types.CellType:
            return self.of(tuple(gc.get_referents(value)))
        if kind is types.CoroutineType or kind is types.GeneratorType:
            return self._suspended(value, value.cr_frame if kind is types.CoroutineType else value.gi_frame)
        if kind is Random:
            return hash(value.getstate()[1]), value.gauss_next
        if kind.__new__ is object.__new__ and not any(base.__flags__ & BUILT_IN for base in kind.__mro__[:-1]):
            return self.of(object.__getstate__(value))
        return self._reduced(value)

    def _unordered(self, elements: Iterable[Any]) -> Hashable:
        met = len(self._met)
        found = frozenset(map(self.of, elements))
        if len(self._met) > met:
            raise TypeError("objects in a set have no order in which they could be numbered")
        return found

    def _suspended(self, task: Any, frame: types.FrameType | None) -> Any:
        """Where it waits, and its variables; the collector alone knows its stack, with the iterators of its loops."""
        if frame is None:
            return None
        variables = frame.f_locals
        held = tuple(each for each in gc.get_referents(task) if each is not frame and each is not variables)
        return frame.f_code, frame.f_lasti, self.of(tuple(sorted(variables.items()))), self.of(held)

    def _reduced(self, value: Any) -> Any:
        """What pickle would keep of a deque, an iterator, and other types that are not written in Python."""
        try:
            told = value.__reduce_ex__(4)
        except Exception as error:  # each type refuses in its own way
            raise TypeError("it cannot be pickled") from error
        if isinstance(told, str):
            return told
        return self.of((*told[:3], *(tuple(items or ()) for items in told[3:5])))
