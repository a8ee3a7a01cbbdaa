"""Hashes objects by a serial number instead of their address, so that a set of tasks has the same order in every run.

A class takes `__hash__` from `object` when it is defined, so this applies to all classes that are defined later. A few
others are changed in place, because asyncio keeps coroutines in sets, and programs keep callbacks there.
"""

from __future__ import annotations

import ctypes
import gc
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from importlib import import_module
from itertools import count
from queue import Queue
from types import AsyncGeneratorType, CoroutineType, FunctionType, GeneratorType, MethodType, ModuleType
from typing import Final
from weakref import ref

from .....usercode.clocks import patch_builtin_type
from .patching import patch

PY_TP_HASH: Final = 59
"""The number of the hash slot in the C API."""

_numbers = count(1)
_known: Final[dict[int, tuple[int, object]]] = {}
"""By address, the number of each hashed object, and a reference that keeps the entry from outliving it."""


def _hash(self: object) -> int:
    address = id(self)
    if (entry := _known.get(address)) is None:
        keeper = ref(self, lambda _: _known.pop(address)) if type(self).__weakrefoffset__ else self
        entry = _known[address] = next(_numbers), keeper
    return entry[0]


@contextmanager
def unnumbered() -> Iterator[None]:
    """Take back the numbers that objects get within the block, which belongs to upheld and not to the run."""
    global _numbers
    first = next(_numbers)
    try:
        yield
    finally:
        taken, _numbers = range(first, next(_numbers)), count(first)  # older functions keep their larger hashes
        if taken:
            for address in [address for address, (number, _) in _known.items() if number in taken]:
                _known.pop(address, None)


def _hash_method(self: MethodType) -> int:
    return hash((_hash(self.__self__), self.__func__))


def _use_hash_attribute(*kinds: type) -> None:
    """Make classes that already exist, also those written in C, look up `__hash__` as a new class does."""
    get_slot = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_int)(("PyType_GetSlot", ctypes.pythonapi))
    new = type("New", (), {})
    lookup = get_slot(new, PY_TP_HASH)
    words = ctypes.c_void_p * (type.__basicsize__ // ctypes.sizeof(ctypes.c_void_p))
    position = list(words.from_address(id(new))).index(lookup)
    for kind in kinds:
        words.from_address(id(kind))[position] = lookup


def replace_id(module: ModuleType) -> None:
    """Make `id` return serial numbers in one module. Elsewhere it must stay an address, which ctypes relies on."""
    vars(module)["id"] = _hash


def install() -> None:
    """Change the hash. Locks and clocks must have been replaced, because this imports asyncio."""
    patch_builtin_type(object, __hash__=_hash)
    patch_builtin_type(MethodType, __hash__=_hash_method)
    import asyncio  # noqa: PLC0415  # its classes must be defined after the lines above

    # Existing functions may be keys already.
    _known.update({id(each): (hash(each), each) for each in gc.get_objects() if type(each) is FunctionType})
    _use_hash_attribute(FunctionType, MethodType, partial, CoroutineType, GeneratorType, AsyncGeneratorType)
    _use_hash_attribute(asyncio.Future, asyncio.Task)
    for kind in (threading.Thread, threading.Event, threading.Condition, threading.Lock, Queue):
        patch(kind, __hash__=_hash)
    replace_id(import_module("concurrent.futures._base"))  # `wait` locks its futures in the order of their IDs
