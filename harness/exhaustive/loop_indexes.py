"""Reads how far the loops of a suspended coroutine or generator have come.

A loop over a list, tuple or string has no iterator object. The frame's stack holds the sequence and
then its index, as a tagged machine word that neither the frame object nor the garbage collector exposes. The stack is
part of the coroutine's memory, so the words are read from there.
"""

from __future__ import annotations

import ctypes
import gc
from functools import cache
from itertools import pairwise
from typing import Any, Final

TAG_BITS: Final = 2
INTEGER_TAG: Final = 0b11


def loop_indexes(task: Any) -> tuple[int, ...]:
    """Return the indexes of the active loops that have no iterator object, outermost first.

    Raises:
        TypeError: This version of Python keeps them in an unknown way.
    """
    if not _is_layout_known():
        raise TypeError("the position of a loop cannot be read")
    return _read_indexes(task)


@cache
def _is_layout_known() -> bool:
    probe = (None for _ in [None] for _ in (None, None, None))
    next(probe)
    before = _read_indexes(probe)
    next(probe)
    return before[-1:] == (1,) and _read_indexes(probe)[-1:] == (2,)


def _read_indexes(task: Any) -> tuple[int, ...]:
    start, size = id(task), task.__sizeof__()
    memory = memoryview(ctypes.string_at(start, size)).cast("P")
    # The only pointer into the object itself marks the top of the stack. The words above it are stale.
    top = next((word for word in memory if start < word <= start + size), start)
    words = memory[: (top - start) // memory.itemsize]
    referents = {id(each) >> TAG_BITS for each in gc.get_referents(task)}
    return tuple(
        index >> TAG_BITS
        for sequence, index in pairwise(words)
        if sequence >> TAG_BITS in referents and index & INTEGER_TAG == INTEGER_TAG
    )
