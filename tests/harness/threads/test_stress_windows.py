"""A race is found even if all of a long call must fit inside its window."""

from __future__ import annotations

import threading
import time

import pytest

from upheld import Refuted, Upheld, stress

pytestmark = pytest.mark.slow


class Versioned:
    """The version is odd during a rebuild. A reader fails only if a whole rebuild lies between its two reads."""

    def __init__(self) -> None:
        self._lock, self._version = threading.Lock(), 0

    def _work(self) -> None:
        sum(abs(number) for number in range(200))

    def rebuild(self) -> None:
        with self._lock:
            self._version += 1
            self._work()
            self._version += 1

    def is_stable(self) -> bool:
        first, second = self._version, self._version
        return first == second or bool(first % 2 or second % 2)


class Sleeping(Versioned):
    def _work(self) -> None:
        time.sleep(10)
        time.sleep(10)


class Retrying:
    """Gives up on a lock after a number of attempts, which a fair scheduler never uses up."""

    def __init__(self) -> None:
        self._lock, self._count = threading.Lock(), 0

    def add(self) -> int | None:
        for _ in range(50):
            if self._lock.acquire(blocking=False):
                self._count = count = self._count + 1
                self._lock.release()
                return count
            time.sleep(0.01)
        return None


@pytest.mark.parametrize("factory", [Versioned, Sleeping])
def test_a_long_call_fits_inside_a_window(factory: type) -> None:
    result = stress(factory, threads=2, operations=1)
    assert isinstance(result.verdict, Refuted)
    assert result.runs < 300


class Shelf:
    """`peek` fails only if a whole `dequeue` takes the last item after its test, and no `enqueue` follows."""

    def __init__(self) -> None:
        self._guard, self._items = threading.Lock(), []

    def enqueue(self, item: int) -> None:
        with self._guard:
            self._items.append(item)

    def dequeue(self) -> int | None:
        with self._guard:
            sum(abs(number) for number in range(80))
            return self._items.pop(0) if self._items else None

    def peek(self) -> int | None:
        with self._guard:
            if not self._items:
                return None
        return self._items[0]


def test_a_long_call_fits_after_a_critical_section() -> None:
    verdict = stress(Shelf, "queue", runs=200).verdict
    assert isinstance(verdict, Refuted)
    assert "IndexError" in str(verdict.anomaly)


def test_windows_let_a_paused_thread_continue_if_another_polls() -> None:
    class SlowRetrying(Retrying):
        def add(self) -> int | None:
            sum(abs(number) for number in range(80))
            return super().add()

    verdict = stress(SlowRetrying, threads=2, operations=2, runs=60).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["strategies"]["windows"] > 5


def test_max_stall_also_limits_the_sleeps_of_other_threads() -> None:
    assert isinstance(stress(Sleeping, threads=2, operations=1, runs=300, max_stall=15).verdict, Upheld)


def test_a_thread_that_polls_lets_a_preempted_thread_continue() -> None:
    assert isinstance(stress(Retrying, threads=2, runs=150).verdict, Upheld)
