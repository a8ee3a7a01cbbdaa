"""The thread-safe classes of the standard library cause no false alarm."""

import asyncio
import functools
import queue
import threading

import pytest

from upheld import Refuted, Undecided, Upheld, stress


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
@pytest.mark.slow
def test_a_few_runs_find_nothing(factory):
    verdict = stress(factory, runs=20, accept="all").verdict
    assert isinstance(verdict, Upheld), verdict


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("factory", SAFE, ids=name)
def test_the_default_test_is_upheld(factory, seed):
    verdict = stress(factory, seed=seed, cancel=factory is not asyncio.Barrier).verdict
    assert isinstance(verdict, Upheld), verdict


@pytest.mark.long
def test_the_asyncio_barrier_repeats_an_index_after_a_cancellation():
    """Its documentation promises each party a unique index, so the refutation is no false alarm."""

    async def indices():
        barrier = asyncio.Barrier(3)
        first, second = (asyncio.create_task(barrier.wait()) for _ in range(2))
        await asyncio.sleep(0)
        first.cancel()
        return await asyncio.gather(second, barrier.wait(), barrier.wait())

    has_bug = len(set(asyncio.run(indices()))) < 3
    verdict = stress(lambda: asyncio.Barrier(3), methods=["wait"]).verdict
    assert isinstance(verdict, Refuted if has_bug else Upheld)


@pytest.mark.parametrize("factory", [threading.Lock, threading.RLock, queue.SimpleQueue], ids=name)
def test_a_class_written_in_c_is_undecided(factory):
    verdict = stress(factory).verdict
    assert isinstance(verdict, Undecided)
    assert "written in C" in verdict.reason
