"""Time passes while a task is suspended: locks expire, and correct users of timers and timeouts stay upheld."""

import asyncio
import time

import pytest
from hypothesis.stateful import RuleBasedStateMachine, rule
from msgspec.structs import replace

from upheld import Refuted, Upheld, stress
from upheld.harness.threads import replay
from upheld.harness.threads.rerun import rerun
from upheld.histories.errors import UsageError

pytestmark = pytest.mark.slow


class LateRelease:
    def __init__(self):
        self._token = None
        self._expiry = 0

    def _holder(self):
        return self._token if time.monotonic() < self._expiry else None

    async def run(self):
        if self._holder() is None:
            token = self._token = object()
            self._expiry = time.monotonic() + 30
            await asyncio.sleep(0.01)
            await self._release(token)

    async def _release(self, token):
        if self._holder() is token:
            await self._send()
            assert self._holder() is None or self._holder() is token
            self._token = None

    async def _send(self):
        await asyncio.sleep(0.001)


class AtomicRelease(LateRelease):
    async def _send(self):
        pass


class Counter:
    def __init__(self):
        self._lock = asyncio.Lock()
        self._total = 0

    def read(self):
        return self._total

    async def add(self, amount: int):
        async with self._lock:
            await self._add(amount)

    async def _add(self, amount):
        total = self._total
        await self._request()
        self._total = total + amount

    async def _request(self):
        await asyncio.wait_for(self._work(), 5)

    async def _work(self):
        await asyncio.sleep(0.1)
        await asyncio.sleep(0.1)


class LeaksOnTimeout(Counter):
    async def add(self, amount: int):
        await self._lock.acquire()
        await self._add(amount)
        self._lock.release()


class CountsTimeouts(Counter):
    async def add(self, amount: int):
        try:
            await super().add(amount)
        except TimeoutError:
            self._total -= 1000
            return False
        return True


class CrashesOnTimeout(Counter):
    async def _request(self):
        done, _ = await asyncio.wait([asyncio.create_task(self._work())], timeout=5)
        done.pop()


class Watchdog(Counter):
    async def _request(self):
        task = asyncio.create_task(self._work())
        timer = asyncio.get_running_loop().call_later(5, lambda: task.cancel("too slow"))
        try:
            await task
        finally:
            timer.cancel()


class LeaksOnCancellation(Watchdog, LeaksOnTimeout):
    pass


class OwnTimer(Counter):
    async def _request(self):
        task = asyncio.create_task(self._work())
        await self._wait(task)
        if task.cancel():
            raise ConnectionError

    async def _wait(self, task):
        ended = asyncio.Event()
        task.add_done_callback(lambda _: ended.set())
        asyncio.get_running_loop().call_later(5, ended.set)
        await ended.wait()


class RacesSleep(OwnTimer):
    async def _wait(self, task):
        await asyncio.wait([task, asyncio.create_task(asyncio.sleep(5))], return_when=asyncio.FIRST_COMPLETED)


class PollsUntilDeadline(Counter):
    async def add(self, amount: int):
        loop = asyncio.get_running_loop()
        deadline = loop.time() + 20
        while self._lock.locked():
            if loop.time() > deadline:
                return False
            await asyncio.sleep(0.1)
        await super().add(amount)
        return True

    async def _request(self):
        await self._work()


class LeasedByTimer(Counter):
    async def add(self, amount: int):
        await self._lock.acquire()
        timer = asyncio.get_running_loop().call_later(30, self._lock.release)
        await self._add(amount)
        timer.cancel()
        if self._lock.locked():
            self._lock.release()

    async def _request(self):
        await self._work()


class OrderedTimers:
    async def run(self):
        fired = []
        for delay_s in (7, 3, 5):
            asyncio.get_running_loop().call_later(delay_s, fired.append, delay_s)
        await asyncio.sleep(4)
        self._check(fired)

    def _check(self, fired):
        assert fired in ([3], [3, 5], [3, 5, 7])


class PunctualTimers(OrderedTimers):
    def _check(self, fired):
        assert fired == [3]


class CheckThenRead:
    def __init__(self):
        self._expiry = 0

    def _entries(self):
        return {"key": 1} if time.monotonic() < self._expiry else {}

    async def get(self):
        if "key" not in self._entries():
            self._expiry = time.monotonic() + 30
        await asyncio.sleep(0)
        return self._entries()["key"]


@pytest.mark.parametrize(
    ("factory", "options", "kind"),
    [
        pytest.param(LateRelease, {}, "exception", marks=pytest.mark.long),
        (LateRelease, {"preemptions": 2}, "exception"),
        (LeaksOnTimeout, {}, "hang"),
        (LeaksOnCancellation, {}, "hang"),
        (CrashesOnTimeout, {}, "exception"),
        (CountsTimeouts, {"model": "counter", "max_stall": 60}, "not-linearizable"),
        pytest.param(LeasedByTimer, {}, "not-linearizable", marks=pytest.mark.long),
        pytest.param(PunctualTimers, {}, "exception", marks=pytest.mark.long),
        (CheckThenRead, {}, "exception"),
    ],
)
def test_a_failure_that_needs_a_stall_is_shrunk_and_replayed(factory, options, kind, tmp_path):
    result = stress(factory, threads=2, operations=1, cancel=False, store=tmp_path, **options)
    assert isinstance(result.verdict, Refuted)
    anomaly = result.verdict.anomaly
    assert anomaly.kind == kind
    assert len(result.plan.operations) <= 3
    (stall_s,) = (each.stall_s for each in result.plan.switches if each.stall_s)
    assert stall_s <= 30
    assert any(f"the event loop stalls for {stall_s:g} s" in line for line in anomaly.explanation)
    assert any("while a task is suspended" in note for note in result.verdict.notes)
    assert replay(result.folder / "stress.json").verdict.anomaly.explanation == anomaly.explanation


@pytest.mark.parametrize(
    ("factory", "options"),
    [
        (AtomicRelease, {}),
        pytest.param(LateRelease, {"max_stall": 29}, marks=pytest.mark.long),
        (Counter, {}),
        (Counter, {"model": "counter", "max_stall": 60}),
        (CountsTimeouts, {}),
        pytest.param(LeaksOnTimeout, {"model": "counter", "cancel": False}, marks=pytest.mark.long),
        (Watchdog, {}),
        (OwnTimer, {"preemptions": 1}),
        (RacesSleep, {"preemptions": 1}),
        (PollsUntilDeadline, {}),
        (OrderedTimers, {}),
    ],
)
def test_an_object_that_tolerates_its_stalls_is_upheld(factory, options):
    verdict = stress(factory, threads=2, operations=1, runs=60, **options).verdict
    assert isinstance(verdict, Upheld), verdict


def test_a_pass_counts_the_runs_whose_results_were_not_compared():
    verdict = stress(CountsTimeouts, threads=2, operations=1, runs=60, preemptions=1).verdict
    (entry,) = (each for each in verdict.coverage.entries if each.name == "timeouts")
    assert "of 60 runs, so their return values were not compared" in entry.reason


def test_other_schedules_of_a_plan_stall_only_if_it_does():
    plan = stress(PunctualTimers, threads=2, operations=1, cancel=False).plan
    moved = tuple(replace(each, step=500) for each in plan.switches)
    assert isinstance(rerun(replace(plan, switches=moved), PunctualTimers).result.verdict, Refuted)
    assert isinstance(rerun(replace(plan, switches=()), PunctualTimers).result.verdict, Upheld)


def test_a_state_machine_never_stalls():
    class Machine(RuleBasedStateMachine):
        @rule()
        async def run(self):
            await PunctualTimers().run()

    assert isinstance(stress(Machine, threads=2, operations=1, runs=30).verdict, Upheld)
    with pytest.raises(UsageError, match="--max-stall cannot be used with a state machine"):
        stress(Machine, max_stall=1)
