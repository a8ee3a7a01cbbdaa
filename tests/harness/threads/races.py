"""Races that everybody has written once, each beside the same object as it should be."""

from __future__ import annotations

import queue
import threading
import time
from collections.abc import Callable
from typing import Any, NamedTuple


class LooksTwice:
    """A map whose key may be gone between two looks at it."""

    def __init__(self) -> None:
        self._items: dict[str, int] = {}

    def put(self, key: str, value: int) -> None:
        self._items[key] = value

    def delete(self, key: str) -> None:
        self._items.pop(key, None)

    def get(self, key: str) -> int | None:
        if key in self._items:
            return self._items[key]
        return None


class LooksOnce(LooksTwice):
    def get(self, key: str) -> int | None:
        return self._items.get(key)


class CountsByName:
    """Gives a name its first number, which may be another one's second."""

    def __init__(self) -> None:
        self._counts: dict[str, int] = {}

    def add(self, number: int) -> None:
        if "all" not in self._counts:
            self._counts["all"] = 0
        self._counts["all"] += number

    def read(self) -> int:
        return self._counts.get("all", 0)


class CountsByNameAlone(CountsByName):
    _lock = threading.Lock()

    def add(self, number: int) -> None:
        with self._lock:
            super().add(number)


class LazyShelf:
    """Makes what it holds when it is needed first; two threads make two."""

    def __init__(self) -> None:
        self._items: list[int] | None = None

    def _shelf(self) -> list[int]:
        if self._items is None:
            self._items = []
        return self._items

    def put(self, item: int) -> None:
        self._shelf().append(item)

    def get(self) -> int | None:
        try:
            return self._shelf().pop(0)
        except IndexError:
            return None


class LazyShelfOnce(LazyShelf):
    def __init__(self) -> None:
        super().__init__()
        self._lock = threading.Lock()

    def _shelf(self) -> list[int]:
        if self._items is None:
            with self._lock:
                if self._items is None:
                    self._items = []
        return self._items


class EarlyShelf(LazyShelfOnce):
    """Looks twice, as one should, but shows the shelf before it is furnished."""

    def _shelf(self) -> list[int]:
        if self._items is None:
            with self._lock:
                if self._items is None:
                    self._items = [0]
                    self._items.clear()
        return self._items


class LockForEach:
    """Has a lock for each call."""

    def __init__(self) -> None:
        self._value = 0

    def add(self, number: int) -> None:
        lock = threading.Lock()
        with lock:
            self._value = self.read() + number

    def read(self) -> int:
        return self._value


class LockForAll(LockForEach):
    def __init__(self) -> None:
        super().__init__()
        self._lock = threading.RLock()

    def add(self, number: int) -> None:
        with self._lock:
            super().add(number)


class TwoPages:
    """Writes on the page behind, and turns it; two writers turn it twice."""

    def __init__(self) -> None:
        self._front: int | None = None
        self._back: int | None = None

    def write(self, value: int) -> None:
        self._back = value
        self._front, self._back = self._back, self._front

    def read(self) -> int | None:
        return self._front


class TwoPagesByOne(TwoPages):
    def __init__(self) -> None:
        super().__init__()
        self._pen = threading.Semaphore(1)

    def write(self, value: int) -> None:
        with self._pen:
            super().write(value)


class Walker:
    """Walks over what others add to."""

    def __init__(self) -> None:
        self._parts: dict[int, int] = {}

    def add(self, number: int) -> None:
        self._parts[number] = number

    def read(self) -> int:
        total = 0
        for each in self._parts.values():
            total += each
        return total


class CarefulWalker(Walker):
    def read(self) -> int:
        return sum(self._parts.copy().values())


class Compares:
    """Compares, and then sets."""

    def __init__(self) -> None:
        self._value: int | None = None
        self._lock = threading.Lock()

    def read(self) -> int | None:
        return self._value

    def write(self, value: int) -> None:
        with self._lock:
            self._value = value

    def cas(self, old: int | None, new: int) -> bool:
        if self._value != old:
            return False
        self._value = new
        return True


class ComparesAlone(Compares):
    def cas(self, old: int | None, new: int) -> bool:
        with self._lock:
            return super().cas(old, new)


class Patient:
    """Asks for the lock for a while, and then again."""

    def __init__(self) -> None:
        self._value, self._lock = 0, threading.Lock()

    def add(self, number: int) -> None:
        while not self._lock.acquire(timeout=0.1):
            time.sleep(0.01)
        self._value = self.read() + number
        self._lock.release()

    def read(self) -> int:
        return self._value


class Forgetful:
    """Keeps the lock when it has an even number to add."""

    def __init__(self) -> None:
        self.value, self._lock = 0, threading.Lock()

    def add(self, number: int) -> None:
        self._lock.acquire()
        self.value += number
        if number % 2:
            self._lock.release()


class Again:
    """Asks for a lock that it has."""

    def __init__(self) -> None:
        self._value, self._lock = 0, threading.Lock()

    def add(self, number: int) -> None:
        with self._lock:
            self._value = self.read() + number

    def read(self) -> int:
        with self._lock:
            return self._value


class Pair(NamedTuple):
    """A race, and the same without it."""

    wrong: Callable[[], Any]
    right: Callable[[], Any]
    model: str


PAIRS = {
    "check, then act": Pair(LooksTwice, LooksOnce, "kv"),
    "check, then make": Pair(CountsByName, CountsByNameAlone, "counter"),
    "made when it is needed": Pair(LazyShelf, LazyShelfOnce, "queue"),
    "shown before it is made": Pair(EarlyShelf, LazyShelfOnce, "queue"),
    "a lock for each call": Pair(LockForEach, LockForAll, "counter"),
    "a swap in two steps": Pair(TwoPages, TwoPagesByOne, "register"),
    "a walk over what changes": Pair(Walker, CarefulWalker, "counter"),
    "compare, then set": Pair(Compares, ComparesAlone, "cas-register"),
}


class Actor:
    """Has a thread that does everything; all others send it letters."""

    def __init__(self) -> None:
        self._value = 0
        self._letters: queue.Queue[tuple[int, queue.SimpleQueue[int]]] = queue.Queue()
        threading.Thread(target=self._work, daemon=True).start()

    def _work(self) -> None:
        while True:
            number, answer = self._letters.get()
            self._value += number
            answer.put(self._value)

    def add(self, number: int) -> None:
        self.read(number)

    def read(self, number: int = 0) -> int:
        answer: queue.SimpleQueue[int] = queue.SimpleQueue()
        self._letters.put((number, answer))
        return answer.get()


class Bell:
    """A queue on which one waits for a bell."""

    def __init__(self) -> None:
        self._items: list[int] = []
        self._bell, self._lock = threading.Event(), threading.Lock()

    def put(self, item: int) -> None:
        with self._lock:
            self._items.append(item)
            self._bell.set()

    def get(self) -> int:
        while True:
            self._bell.wait()
            with self._lock:
                if self._items:
                    return self._items.pop(0)
                self._bell.clear()


class Tickets:
    """A queue with one ticket for each element."""

    def __init__(self) -> None:
        self._items: list[int] = []
        self._tickets, self._lock = threading.Semaphore(0), threading.Lock()

    def put(self, item: int) -> None:
        with self._lock:
            self._items.append(item)
        self._tickets.release()

    def get(self) -> int:
        self._tickets.acquire()
        with self._lock:
            return self._items.pop(0)


class Spins:
    """Waits for a lock in a loop."""

    def __init__(self) -> None:
        self._value, self._lock = 0, threading.Lock()

    def add(self, number: int) -> None:
        while not self._lock.acquire(blocking=False):
            pass
        self._value = self.read() + number
        self._lock.release()

    def read(self) -> int:
        return self._value


class Readers:
    """Lets many read, or one write."""

    def __init__(self) -> None:
        self._value = self._readers = 0
        self._free = threading.Condition()

    def read(self) -> int:
        with self._free:
            self._readers += 1
        found = self._value
        with self._free:
            self._readers -= 1
            self._free.notify_all()
        return found

    def add(self, number: int) -> None:
        with self._free:
            self._free.wait_for(lambda: not self._readers)
            self._value = self._value + number


RIGHT = {
    "a thread of its own": (Actor, "counter"),
    "an event": (Bell, "queue"),
    "a semaphore": (Tickets, "queue"),
    "a lock that one asks for again and again": (Spins, "counter"),
    "a lock that one waits for for a while": (Patient, "counter"),
    "a condition for readers and writers": (Readers, "counter"),
    "a queue": (queue.Queue, "queue"),
    "a queue by priority": (queue.LifoQueue, "stack"),
}
