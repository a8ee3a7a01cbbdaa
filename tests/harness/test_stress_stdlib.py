"""The thread-safe classes of the standard library cause no false alarm."""

import asyncio
import functools
import queue
import threading

import pytest

from upheld import Undecided, Upheld, stress


@functools.lru_cache(maxsize=2)
def square(number: int):
    return number * number


PRIMITIVES = ("Event", "Semaphore", "BoundedSemaphore", "Barrier", "Condition")
SAFE = [
    *(getattr(module, name) for module in (queue, asyncio) for name in ("Queue", "LifoQueue", "PriorityQueue")),
    *(getattr(module, name) for module in (threading, asyncio) for name in PRIMITIVES),
    asyncio.Lock,
    square,
]


def name(factory):
    return f"{factory.__module__}.{factory.__name__}"


@pytest.mark.parametrize("factory", SAFE[::2], ids=name)
def test_a_few_runs_find_nothing(factory):
    verdict = stress(factory, runs=20, accept="all").verdict
    assert isinstance(verdict, Upheld), verdict


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("factory", SAFE, ids=name)
def test_the_default_test_is_upheld(factory, seed):
    verdict = stress(factory, seed=seed).verdict
    assert isinstance(verdict, Upheld), verdict


@pytest.mark.parametrize("factory", [threading.Lock, threading.RLock, queue.SimpleQueue], ids=name)
def test_a_class_written_in_c_is_undecided(factory):
    verdict = stress(factory).verdict
    assert isinstance(verdict, Undecided)
    assert "written in C" in verdict.reason
