"""Without a model, an object that threads share is compared with its own sequential runs."""

import contextlib
import dataclasses
import functools
import queue
import random
import socket
import threading
import time
import uuid

import pytest

from upheld import Refuted, Undecided, Upheld, stress
from upheld.harness.threads import replay
from upheld.harness.threads.control.points import HAS_GIL
from upheld.histories.errors import UsageError


class Tickets:
    def __init__(self):
        self._last = 0

    def take(self):
        self._last = number = abs(self._last) + 1
        return self._wrap(number)

    def _wrap(self, number):
        return uuid.UUID(int=number)


@dataclasses.dataclass
class Ticket:
    number: bytes


class StructuredTickets(Tickets):
    def _wrap(self, number):
        return {"ticket": Ticket(bytes([number])), "ratio": float("nan")}


class Registry:
    def __init__(self):
        self._items = {}

    def get(self, key: int):
        if key not in self._items:
            self._items[key] = object()
        return self._items[key]


class ExpiringMap:
    """Two readers may both delete an expired entry."""

    def __init__(self, clock=time.monotonic):
        self._clock, self._deadlines = clock, {"key": clock() + 60}

    def is_fresh(self):
        deadline = self._deadlines.get("key")
        if deadline is not None and deadline < self._clock():
            del self._deadlines["key"]
            return False
        return deadline is not None


def locked(kind):
    def wrap(method):
        @functools.wraps(method)
        def call(self, *arguments):
            with lock:
                return method(self, *arguments)

        return call

    lock = threading.Lock()
    methods = {name: wrap(getattr(kind, name)) for name in dir(kind) if not name.startswith("_")}
    return type(f"Locked{kind.__name__}", (kind,), methods)


class Mailbox:
    def __init__(self):
        self._items, self._changed = [], threading.Condition()

    def put(self, item: int):
        with self._changed:
            self._items.append(item)
            self._notify()

    def get(self):
        with self._changed:
            self._wait()
            return self._items.pop(0)

    def _notify(self):
        self._changed.notify()

    def _wait(self):
        while not self._items:
            self._changed.wait()


class StolenWakeup(Mailbox):
    def _wait(self):
        if not self._items:
            self._changed.wait()


class LostWakeup(Mailbox):
    def _notify(self):
        pass


class LockOrder:
    def __init__(self):
        self._one, self._other = threading.Lock(), threading.Lock()

    def forward(self):
        with self._one, self._other:
            pass

    def backward(self):
        with self._other, self._one:
            pass


class SpinLocked:
    def __init__(self):
        self._lock, self._count = threading.Lock(), 0

    def increment(self):
        while not self._lock.acquire(blocking=False):
            pass
        self._count = count = self._count + 1
        self._lock.release()
        return count


class Reentrant:
    def __init__(self):
        self._lock = threading.RLock()

    def acquire(self):
        return self._lock.acquire()

    def release(self):
        self._lock.release()


class Joining:
    def double(self, number: int):
        results = []
        thread = threading.Thread(target=lambda: results.append(2 * number))
        thread.start()
        thread.join()
        return results, thread.is_alive()


class Stopwatch:
    def __init__(self):
        self._start = time.time()

    def pause(self):
        time.sleep(40)

    def is_late(self):
        return time.time() - self._start > 60

    def stamp(self):
        time.sleep(1)
        return time.time()


@pytest.mark.parametrize(
    ("factory", "kind", "size"),
    [
        (Tickets, "not-linearizable", 2),
        (StructuredTickets, "not-linearizable", 2),
        (Registry, "not-linearizable", 2),
        (ExpiringMap, "exception", 2),  # the entry expires in a stall or a sleep
        (StolenWakeup, "exception", 3),
        (LostWakeup, "hang", 2),
        (LockOrder, "hang", 3 if HAS_GIL else 2),  # with the GIL, a thread stops between two locks only for a third
    ],
)
@pytest.mark.slow
def test_a_race_is_found_shrunk_and_replayed(factory, kind, size, tmp_path):
    result = stress(factory, store=tmp_path)
    assert isinstance(result.verdict, Refuted)
    calls = [each for each in result.plan.operations if each.action != "time.sleep"]
    assert (result.verdict.anomaly.kind, len(calls)) == (kind, size)
    assert "non-atomic" in result.verdict.notes[0]
    again = replay(result.folder / "stress.json")
    assert (again.verdict.anomaly.explanation, again.plan) == (result.verdict.anomaly.explanation, result.plan)
    assert stress(factory).plan == result.plan


@pytest.mark.parametrize(
    "factory",
    [*map(locked, (StructuredTickets, Registry, ExpiringMap)), Mailbox, SpinLocked, Reentrant, Joining, Stopwatch],
)
@pytest.mark.slow
def test_a_correct_object_is_upheld(factory):
    verdict = stress(factory, runs=40).verdict
    assert isinstance(verdict, Upheld), verdict
    assert not any("controlled" in note for note in verdict.notes)


@pytest.mark.parametrize("source", [random.random, uuid.uuid4])
@pytest.mark.slow
def test_a_nondeterministic_object_is_undecided_unless_its_results_are_ignored(source):
    class Tokens:
        def issue(self):
            return source()

    verdict = stress(Tokens).verdict
    assert isinstance(verdict, Undecided)
    assert "not deterministic when run alone" in verdict.reason
    assert isinstance(stress(Tokens, ignore_results=["issue"], runs=10).verdict, Upheld)


@pytest.mark.slow
def test_ignoring_results_does_not_ignore_exceptions():
    assert isinstance(stress(ExpiringMap, ignore_results="all").verdict, Refuted)


@pytest.mark.slow
def test_a_method_that_never_returns_is_unchecked():
    class Unfinished(SpinLocked):
        def reset(self):
            raise ValueError("not yet")

    verdict = stress(Unfinished, runs=20).verdict
    assert isinstance(verdict, Undecided)
    assert [entry.name for entry in verdict.coverage.unchecked] == ["reset"]
    assert isinstance(stress(Unfinished, runs=20, accept=["reset"]).verdict, Upheld)


@pytest.mark.slow
def test_a_side_effect_stops_the_test_even_if_the_object_catches_the_error():
    class Client:
        def open(self):
            with contextlib.suppress(Exception):
                socket.socket().close()

    with pytest.raises(UsageError, match="--allow network"):
        stress(Client, runs=10)
    assert isinstance(stress(Client, allow=["network"], runs=10).verdict, Upheld)


@pytest.mark.parametrize(("model", "options"), [(None, {"calls": {"a": "b"}}), ("queue", {"methods": ["put"]})])
def test_an_option_of_the_other_mode_is_rejected(model, options):
    with pytest.raises(UsageError, match="--model"):
        stress(queue.Queue, model, **options)


@pytest.mark.slow
@pytest.mark.parametrize(("meanwhile", "expected"), [(0.0, Upheld), (0.5, Refuted)])
def test_whole_float_equals_the_integer(meanwhile, expected):
    class Gauge:
        def __init__(self):
            self._value = 0

        def reset(self):
            self._value = meanwhile
            self._value = 0

        def read(self):
            return self._value

    assert isinstance(stress(Gauge, runs=30).verdict, expected)
