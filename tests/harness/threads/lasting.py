"""Objects that are not alone in the world: what they use was there before, and is there afterwards."""

from __future__ import annotations

import functools
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from types import ModuleType
from typing import Any, ClassVar

from shared_objects import Clerk, LockedCounter

LOCK = threading.Lock()
POOL = ThreadPoolExecutor(1)
totals: dict[str, int] = {}
total = 0


def add(number: int) -> None:
    global total  # noqa: PLW0603  # that is the point
    with LOCK:
        total += number


def read() -> int:
    return total


class Shared:
    """Counts in an attribute of its class."""

    value: ClassVar = 0
    _free = threading.Condition()

    def add(self, number: int) -> None:
        with self._free:
            Shared.value += number


class Tabled:
    """Counts in a table of its module."""

    def add(self, number: int) -> None:
        with LOCK:
            totals["all"] = totals.get("all", 0) + number

    def read(self) -> int:
        return totals.get("all", 0)


class Only:
    """There is one, which whoever comes first makes."""

    _made: ClassVar[Only | None] = None
    _lock = threading.RLock()

    def __init__(self) -> None:
        self._total: Counter[str] = Counter()

    @classmethod
    def get(cls) -> Only:
        with cls._lock:
            if cls._made is None:
                cls._made = cls()
            return cls._made

    def add(self, number: int) -> None:
        with self._lock:
            self._total["all"] += number

    def read(self) -> int:
        return self._total["all"]


class Asking:
    """Asks for the only one each time."""

    def add(self, number: int) -> None:
        Only.get().add(number)

    def read(self) -> int:
        return Only.get().read()


class Hasty(Only):
    """May make two of them."""

    @classmethod
    def get(cls) -> Only:
        if cls._made is None:
            cls._made = cls()
        return cls._made


class AskingHastily(Asking):
    def add(self, number: int) -> None:
        Hasty.get().add(number)

    def read(self) -> int:
        return Hasty.get().read()


@functools.cache
def remembered() -> LockedCounter:
    return LockedCounter()


class Pooled(Clerk):
    """Lets the threads of its module work."""

    def __init__(self) -> None:
        self._total, self._pool = 0, POOL


def module() -> ModuleType:
    import lasting  # itself

    return lasting


there = LockedCounter()

RIGHT: dict[str, Any] = {
    "an attribute of a class": Shared,
    "a table of a module": Tabled,
    "the only one": Only.get,
    "one that asks for the only one": Asking,
    "what a function remembers": remembered,
    "threads of a module": Pooled,
    "a module": module,
    "an object that is there": there,
}
