"""Hashes objects by a serial number instead of their address, so that a set of tasks has the same order in every run.

A class takes `__hash__` from `object` when it is defined, so this applies to all classes that are defined later.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from typing import Any, Final
from weakref import ref

from .patching import patch, patch_builtin_type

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
    """Take back the numbers that objects get within the block, which belongs to the debugger and not to the run."""
    global _numbers  # noqa: PLW0603
    first = next(_numbers)
    try:
        yield
    finally:
        _numbers = count(first)
        for address in [address for address, (number, _) in _known.items() if number > first]:
            _known.pop(address, None)


def install() -> None:
    """Change the hash. Locks and clocks must have been replaced, because this imports asyncio."""
    patch_builtin_type(object, __hash__=_hash)
    import asyncio  # noqa: PLC0415  # its classes must be defined after the line above
    import threading  # noqa: PLC0415
    from queue import Queue  # noqa: PLC0415

    for kind in (threading.Thread, threading.Event, threading.Condition, threading.Lock, Queue):
        patch(kind, __hash__=_hash)
    subclass: Callable[..., Any] = lambda *bases: type(bases[0].__name__, bases, {"__module__": "asyncio"})  # noqa: E731
    future = subclass(asyncio.Future)
    patch(asyncio, Future=future, Task=subclass(asyncio.Task, future))
