"""Objects that threads share: some as they should be, and some that are wrong in one way each."""

from __future__ import annotations

import os
import threading
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor


class Counter:
    """Loses an addition when two threads read the same total."""

    def __init__(self) -> None:
        self.value = 0

    def increment(self) -> None:
        self.value += 1


class LockedCounter(Counter):
    """Loses none."""

    def __init__(self) -> None:
        super().__init__()
        self._lock = threading.RLock()

    def increment(self) -> None:
        with self._lock:
            super().increment()


class HastyQueue:
    """Looks at the first element, and then takes it out: two threads can look at the same one."""

    def __init__(self) -> None:
        self._items: list[object] = []

    def put(self, item: object) -> None:
        self._items.append(item)

    def get(self) -> object:
        if not self._items:
            return None
        first = self._items[0]
        self._items = self._items[1:]
        return first


class HopefulQueue:
    """Looks whether there is anything, and takes it for granted later."""

    def __init__(self) -> None:
        self._items: deque[object] = deque()

    def put(self, item: object) -> None:
        self._items.append(item)

    def get(self) -> object:
        return self._items.popleft() if self._items else None


class Entangled:
    """Takes two locks, in one order here and in the other one there."""

    def __init__(self) -> None:
        self._total, self._left, self._right = 0, threading.Lock(), threading.Lock()

    def add(self, number: int) -> None:
        with self._left, self._right:
            self._total += number

    def read(self) -> int:
        with self._right, self._left:
            return self._total


class Mailbox:
    """A queue on which one waits for an element."""

    def __init__(self) -> None:
        self._items: list[object] = []
        self._changed = threading.Condition()

    def put(self, item: object) -> None:
        with self._changed:
            self._items.append(item)
            self._changed.notify()

    def get(self) -> object:
        with self._changed:
            while not self._items:
                self._changed.wait()
            return self._items.pop(0)


class SleepyMailbox(Mailbox):
    """Wakes somebody only when the first element comes."""

    def put(self, item: object) -> None:
        with self._changed:
            if not self._items:
                self._changed.notify()
            self._items.append(item)


class Slot(Mailbox):
    """Has room for one element: one waits for that, too."""

    def put(self, item: object) -> None:
        with self._changed:
            while self._items:
                self._changed.wait()
            self._items.append(item)
            self._wake()

    def get(self) -> object:
        item = super().get()
        with self._changed:
            self._wake()
        return item

    def _wake(self) -> None:
        self._changed.notify_all()


class SleepySlot(Slot):
    """Wakes one thread, which may not be one that can go on."""

    def _wake(self) -> None:
        self._changed.notify()


class Clerk:
    """A counter that only one thread of its own ever touches."""

    def __init__(self) -> None:
        self._total, self._pool = 0, ThreadPoolExecutor(1)

    def _add(self, number: int) -> int:
        self._total += number
        return self._total

    def add(self, number: int) -> None:
        self._pool.submit(self._add, number).result()

    def read(self) -> int:
        return self._pool.submit(self._add, 0).result()


class Clerks(Clerk):
    """Two threads of its own do."""

    def __init__(self) -> None:
        super().__init__()
        self._pool = ThreadPoolExecutor(2)


class Token:
    """A counter that is guarded by something which nobody sees: one byte in a pipe."""

    def __init__(self) -> None:
        self._total, (self._out, self._in) = 0, os.pipe()
        os.write(self._in, b".")

    def __del__(self) -> None:
        os.close(self._out)
        os.close(self._in)

    def add(self, number: int) -> None:
        os.read(self._out, 1)
        self._total += number
        os.write(self._in, b".")

    def read(self) -> int:
        return self._total


class Dreamer(Counter):
    """Sleeps in the middle of an addition; the time for it is not spent."""

    def increment(self) -> None:
        value = self.value
        time.sleep(60)
        self.value = value + 1


class Endless(Counter):
    """Waits in a loop for what nobody will do."""

    def increment(self) -> None:
        while not self.value:
            pass
