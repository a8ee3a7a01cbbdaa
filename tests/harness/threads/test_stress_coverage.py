"""`stress` calls what makes an object work, or says what it left out."""

import asyncio
import queue
import threading
from collections.abc import Callable
from typing import TypeVar

import pytest

from upheld import Refuted, Undecided, Upheld, stress
from upheld.harness.threads.modeled import model_check
from upheld.harness.threads.sequential.runs import Inconclusive
from upheld.histories.errors import UsageError

T = TypeVar("T")


def entries(verdict):
    return {entry.name: str(entry) for entry in verdict.coverage}


class Guard:
    def __enter__(self): ...

    def __exit__(self, *_): ...


class Gate:
    def __init__(self):
        self.visitors = 0

    def guard(self):
        return Guard()


class Throttle:
    def __call__(self, function):
        return lambda: function(self)


class Pipe:
    def __init__(self):
        self._end = Gate()

    @property
    def end(self):
        return self._end

    def close(self): ...


@pytest.mark.parametrize(
    ("factory", "text"),
    [(Gate, "guard returns a context manager"), (Throttle, "returns a callable"), (Pipe, "end returns an object")],
)
@pytest.mark.sampled
def test_unused_results_prove_nothing(factory, text):
    verdict = stress(factory, runs=10).verdict
    assert isinstance(verdict, Undecided)
    assert text in verdict.reason
    assert "small class" in verdict.reason


class CountingGate:
    def __init__(self):
        self.visitors, self._lock = 0, threading.Lock()

    def guard(self):
        with self._lock:
            self.visitors += 1
        return Guard()


class LazyGate:
    def __init__(self):
        self._guard, self._lock = None, threading.Lock()

    @property
    def guard(self):
        with self._lock:
            self._guard = self._guard or Guard()
            return self._guard


@pytest.mark.parametrize("factory", [CountingGate, LazyGate])
@pytest.mark.slow
def test_unused_results_are_named_if_runs_could_fail(factory):
    verdict = stress(factory, runs=30).verdict
    assert isinstance(verdict, Upheld)
    assert "never entered" in entries(verdict)["guard"]
    assert "atomic" not in entries(verdict)


class Numbers(Guard):
    _last = 0

    def __next__(self):
        self._last = abs(self._last) + 1
        return self._last


class AsyncNumbers(Guard):
    _last = 0

    async def __anext__(self):
        last = self._last
        await asyncio.sleep(0)
        self._last = last + 1
        return last


@pytest.mark.parametrize("factory", [Numbers, AsyncNumbers])
@pytest.mark.slow
def test_next_is_called_and_other_protocols_are_listed(factory):
    verdict = stress(factory).verdict
    assert isinstance(verdict, Refuted)
    assert "is not called" in entries(verdict)["__enter__"]


@pytest.mark.long
def test_an_iterator_may_end_in_a_task():
    class Empty:
        def __next__(self):
            raise StopIteration

        async def __anext__(self):
            raise StopAsyncIteration

    found = entries(stress(Empty, runs=30, cancel=False).verdict)
    assert "always raised (" in found["__next__"]
    assert "--argument" not in found["__anext__"]
    assert "raised an exception (fail)" in found["outcomes"]


class Emitter:
    def __init__(self):
        self._listeners = {}

    def on(self, f=None):
        if f is None:
            return self.on
        self._listeners[id(f)] = f
        return f

    def off(self, f: Callable):
        del self._listeners[id(f)]

    def listens(self) -> Callable:
        return lambda f: self.on(f=f)

    def count(self, done: Callable[[], None] | None = None):
        return done is None


@pytest.mark.slow
def test_a_listener_is_added_and_removed():
    result = stress(Emitter, runs=40)
    assert isinstance(result.verdict, Upheld)
    assert result.verdict.coverage.operations["off"].ok
    assert "done: Callable" in result.calls["count"]


class Uncopyable:
    __hash__ = None

    def __eq__(self, other):
        return self is other


class Printable(Uncopyable):
    def __repr__(self):
        return "printable"


def test_weaker_comparisons_are_listed():
    found = entries(stress(lambda _: (Uncopyable(), Printable()), runs=2).verdict)
    assert "only its type" in found["Uncopyable"]
    assert "only its repr" in found["Printable"]


def test_an_exception_without_a_sequential_order_is_unchecked(monkeypatch):
    def give_up(*_):
        raise Inconclusive("too many orders")

    monkeypatch.setattr(model_check, "find_mismatch", give_up)
    verdict = stress(lambda: queue.Queue(1), "queue", calls={"enqueue": "put_nowait"}, runs=20).verdict
    assert isinstance(verdict, Undecided)
    assert [entry.name for entry in verdict.coverage.unchecked] == ["Full"]


class Maker:
    def __init__(self, tokens: float):
        self._tokens = range(tokens)

    def make(self, kind: type[T]) -> T:
        return kind()


@pytest.mark.slow
def test_integers_for_floats_and_classes_for_types():
    assert not stress(Maker, runs=10).verdict.coverage.operations["make"].fail


def test_a_constructor_error_names_the_parameter():
    with pytest.raises(UsageError, match=r"--argument __init__\.tokens=VALUES"):
        stress(Maker, arguments={"tokens": ["a"]})


@pytest.mark.long
def test_a_full_queue_may_block_after_a_cancellation():
    verdict = stress(lambda: asyncio.Queue(1), "queue", calls={"enqueue": "put", "dequeue": "get"}, runs=150).verdict
    assert isinstance(verdict, Upheld)
    assert "ended by cancellation (info)" in entries(verdict)["outcomes"]


@pytest.mark.long
def test_a_refused_element_points_to_the_capacity():
    class Slot(queue.Queue):
        def enqueue(self, item):
            return self.empty() and not self.put(item)

    assert model_check.CAPACITY_NOTE in stress(Slot, "queue").verdict.notes


class WrongPop:
    def __init__(self):
        self.values = {}

    def get(self, key):
        return self.values.get(key)

    def put(self, key, value):
        self.values[key] = value

    def pop(self, key):
        self.values.pop(key, None)
        return "wrong"


def test_a_result_that_the_model_does_not_check_is_named():
    listed = entries(stress(WrongPop, "kv", runs=10).verdict)
    assert "the model does not check it" in listed["delete.result"]
    assert "put.result" not in listed
