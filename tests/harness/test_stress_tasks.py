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


@pytest.mark.parametrize("model", [None, "counter"])
@pytest.mark.parametrize(
    ("factory", "kind"),
    [
        (LostUpdate, "not-linearizable"),
        (LostDuringSleep, "not-linearizable"),
        (LostInExecutor, "not-linearizable"),
        (LeaksLock, "hang"),
        (FailsInCallback, "background-exception"),
    ],
)
def test_a_bug_is_found_and_replayed(factory, kind, model, tmp_path):
    result = stress(factory, model, store=tmp_path)
    assert isinstance(result.verdict, Refuted)
    assert result.verdict.anomaly.kind == kind
    assert len(result.plan.operations) <= 4
    assert any("--no-cancel" in note for note in result.verdict.notes) is (factory is LeaksLock)
    assert replay(result.folder / "stress.json").verdict.anomaly.explanation == result.verdict.anomaly.explanation


@pytest.mark.parametrize("model", [None, "counter"])
@pytest.mark.parametrize("factory", [Locked, LockedAroundSleep, LockedAroundExecutor, Polling, ReliesOnOrder])
def test_a_correct_object_is_upheld(factory, model):
    verdict = stress(factory, model, runs=40, operations=2).verdict
    assert isinstance(verdict, Upheld), verdict
    assert verdict.evidence["cancellations"]
    assert verdict.notes == ()


def test_cancellation_can_be_turned_off():
    assert isinstance(stress(LeaksLock, cancel=False, runs=60).verdict, Upheld)


def test_a_thread_may_run_its_own_loop_in_virtual_time():
    class Blocking:
        def echo(self, value: int):
            return asyncio.run(asyncio.sleep(3600, value))

    verdict = stress(Blocking, runs=10).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.notes == ()
