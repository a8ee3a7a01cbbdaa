"""Coroutine methods run as tasks on a loop with virtual time and asyncio's own order."""

import asyncio

import pytest

from upheld import Refuted, Upheld, stress
from upheld.harness.threads import replay


class LostUpdate:
    def __init__(self):
        self._total, self._lock = 0, asyncio.Lock()

    def read(self):
        return self._total

    async def add(self, amount: int):
        total = self._total
        await self._pause()
        self._total = total + amount

    async def _pause(self):
        await asyncio.sleep(0)


class LostDuringSleep(LostUpdate):
    async def _pause(self):
        await asyncio.sleep(3600)


class LostInExecutor(LostUpdate):
    async def add(self, amount: int):
        await asyncio.to_thread(self._add, amount)

    def _add(self, amount):
        self._total = self.read() + amount


class Locked(LostUpdate):
    async def add(self, amount: int):
        async with self._lock:
            await super().add(amount)


class LockedAroundSleep(Locked, LostDuringSleep):
    pass


class LockedAroundExecutor(Locked):
    async def _pause(self):
        await asyncio.wait_for(asyncio.to_thread(int), 5)


class Polling(LostDuringSleep):
    _is_busy = False

    async def add(self, amount: int):
        while self._is_busy:  # noqa: ASYNC110
            await asyncio.sleep(0)
        self._is_busy = True
        try:
            await super().add(amount)
        finally:
            self._is_busy = False


class ReliesOnOrder(LostUpdate):
    async def add(self, amount: int):
        loop, order = asyncio.get_running_loop(), []
        for number in range(3):
            loop.call_soon(order.append, number)
        await asyncio.sleep(0)
        self._total += amount * (order == [0, 1, 2])


class LeaksLock(LostUpdate):
    async def add(self, amount: int):
        await self._lock.acquire()
        await super().add(amount)
        self._lock.release()


class FailsInCallback(LostUpdate):
    _marks = None

    async def add(self, amount: int):
        self._total, self._marks = self._total + amount, [amount]
        asyncio.get_running_loop().call_later(60, lambda: self._marks.pop())  # noqa: PLW0108


@pytest.mark.parametrize("model", [None, pytest.param("counter", marks=pytest.mark.long)])
@pytest.mark.parametrize(
    ("factory", "kind"),
    [
        (LostUpdate, "not-linearizable"),
        (LostDuringSleep, "not-linearizable"),
        pytest.param(LostInExecutor, "not-linearizable", marks=pytest.mark.long),
        (LeaksLock, "hang"),
        (FailsInCallback, "background-exception"),
    ],
)
@pytest.mark.slow
def test_a_bug_is_found_and_replayed(factory, kind, model, tmp_path):
    result = stress(factory, model, store=tmp_path)
    assert isinstance(result.verdict, Refuted)
    assert result.verdict.anomaly.kind == kind
    assert len(result.plan.operations) <= 4
    assert any("--no-cancel" in note for note in result.verdict.notes) is (factory is LeaksLock)
    assert replay(result.folder / "stress.json").verdict.anomaly.explanation == result.verdict.anomaly.explanation


@pytest.mark.parametrize("model", [None, pytest.param("counter", marks=pytest.mark.long)])
@pytest.mark.parametrize("factory", [Locked, LockedAroundSleep, LockedAroundExecutor, Polling, ReliesOnOrder])
@pytest.mark.slow
def test_a_correct_object_is_upheld(factory, model):
    verdict = stress(factory, model, runs=40, operations=2).verdict
    assert isinstance(verdict, Upheld), verdict
    assert verdict.evidence["cancellations"]
    assert verdict.notes == ()


@pytest.mark.slow
def test_cancellation_can_be_turned_off():
    assert isinstance(stress(LeaksLock, cancel=False, runs=60).verdict, Upheld)


class DropsItem:
    def __init__(self):
        self._queue = asyncio.Queue()

    def put(self, item: int):
        self._queue.put_nowait(item)

    async def get(self):
        item = await self._queue.get()
        await asyncio.sleep(0)
        return item

    fetch = get


@pytest.mark.slow
def test_a_cancelled_consumer_must_not_lose_its_item(tmp_path):
    result = stress(DropsItem, methods="put,get", runs=100, store=tmp_path)
    assert "a cancelled get must have no effect" in result.verdict.notes[-1]
    assert isinstance(replay(result.folder / "stress.json").verdict, Refuted)
    assert isinstance(stress(DropsItem, methods="put,fetch", cancel_safe="fetch", runs=100).verdict, Refuted)


@pytest.mark.slow
def test_an_effect_of_a_cancelled_call_is_reported():
    verdict = stress(DropsItem, methods="put,get", cancel_safe="none", runs=120).verdict
    assert isinstance(verdict, Upheld)
    assert "pass --cancel-safe get" in verdict.notes[-1]


@pytest.mark.slow
def test_a_waiter_does_not_explain_a_future_that_is_completed_twice():
    class Gate:
        def __init__(self):
            self._is_open, self._waiters = False, []

        async def wait(self):
            if not self._is_open:
                self._waiters.append(waiter := asyncio.Future())
                await waiter

        def open(self):
            self._is_open = True
            for waiter in self._waiters:
                waiter.set_result(None)

    assert "open() raises InvalidStateError" in stress(Gate).verdict.anomaly.explanation[0]


@pytest.mark.long
def test_a_failure_that_its_schedule_does_not_reproduce_is_undecided(tmp_path):
    class FailsOnce:
        _callers = 0

        async def call(self):
            self._callers += 1
            await asyncio.sleep(0)
            self._callers -= 1
            if self._callers and not (tmp_path / "failed").exists():
                (tmp_path / "failed").touch()
                return 1
            return 0

    assert "does not reproduce it" in stress(FailsOnce, cancel=False).verdict.reason


@pytest.mark.slow
def test_a_thread_may_run_its_own_loop_in_virtual_time():
    class Blocking:
        def echo(self, value: int):
            return asyncio.run(asyncio.sleep(3600, value))

    verdict = stress(Blocking, runs=10).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.notes == ()
