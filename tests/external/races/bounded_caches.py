"""Caches that are thread-safe until they are full. With `is_locked`, they stay so."""

import asyncio
import threading
from collections import OrderedDict
from contextlib import nullcontext
from math import inf


class Memoizer:
    """Two calls can choose the same entry to evict."""

    def __init__(self, capacity, is_locked):
        self._capacity = capacity
        self._guard = threading.Lock() if is_locked else nullcontext()
        self._cubes = {}

    def cube(self, n: int) -> int:
        with self._guard:
            known = self._cubes.get(n)
            if known is not None:
                return known
            self._cubes[n] = n**3
            if len(self._cubes) > self._capacity:
                self._cubes.pop(min(self._cubes))
            return n**3


class Lru:
    """An entry can be evicted during its `get`."""

    def __init__(self, capacity, is_locked):
        self._capacity = capacity
        self._guard = threading.Lock()
        self._read_guard = self._guard if is_locked else nullcontext()
        self._entries = OrderedDict()

    def get(self, key: str):
        with self._read_guard:
            if key not in self._entries:
                return None
            self._entries.move_to_end(key)
            return self._entries[key]

    def put(self, key: str, value: int):
        with self._guard:
            self._entries[key] = value
            self._entries.move_to_end(key)
            if len(self._entries) > self._capacity:
                self._entries.popitem(last=False)


class Fifo:
    """Two calls can take the last free place. Nothing raises, but the cache outgrows its capacity."""

    def __init__(self, capacity, is_locked):
        self._capacity = capacity
        self._guard = threading.RLock()
        self._outer_guard = self._guard if is_locked else nullcontext()
        self._entries = {}

    def get(self, key: str):
        with self._guard:
            return self._entries.get(key)

    def put(self, key: str, value: int):
        with self._outer_guard:
            is_full = len(self._entries) >= self._capacity
            with self._guard:
                if is_full and key not in self._entries:
                    del self._entries[next(iter(self._entries))]
                self._entries[key] = value


class WriteBack:
    """A second task can choose the entry that the first is still writing back."""

    def __init__(self, capacity, is_locked):
        self._capacity = capacity
        self._guard = asyncio.Lock() if is_locked else nullcontext()
        self._entries = {}

    async def get(self, key: str):
        return self._entries.get(key)

    async def put(self, key: str, value: int):
        async with self._guard:
            if key not in self._entries and len(self._entries) >= self._capacity:
                victim = next(iter(self._entries))
                await asyncio.sleep(0)
                del self._entries[victim]
            self._entries[key] = value


# The factories of benchmarks/races.py.


def locked_map():
    return Lru(inf, is_locked=True)


def locked_lru_4():
    return Lru(4, is_locked=True)


def locked_lru_128():
    return Lru(128, is_locked=True)
