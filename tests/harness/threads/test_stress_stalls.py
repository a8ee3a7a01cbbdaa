"""Time passes while a thread is preempted: leases expire, and correct users of clocks and timeouts stay upheld."""

from __future__ import annotations

import queue
import threading
import time
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec.structs import replace

from upheld import Refuted, Upheld, stress
from upheld.harness.threads.durations import find_durations
from upheld.harness.threads.rerun import rerun
from upheld.harness.threads.world import replay
from upheld.histories.errors import UsageError

LEASE_S = 40


class Leased:
    """Whoever holds the lease takes the next number."""

    def __init__(self) -> None:
        self._guard, self._expires, self._last = threading.Lock(), 0.0, 0

    def _acquire(self) -> bool:
        with self._guard:
            if time.monotonic() < self._expires:
                return False
            self._expires = time.monotonic() + LEASE_S
            return True

    def take(self) -> int | None:
        if not self._acquire():
            return None
        self._last = number = abs(self._last) + 1
        return number


class LeasedByTimer(Leased):
    def _acquire(self) -> bool:
        with self._guard:
            if self._expires:
                return False
            self._expires = 1
        threading.Timer(LEASE_S, setattr, (self, "_expires", 0)).start()
        return True


class RefreshAhead:
    """Forgets the lock when it renews an entry in the second half of its life."""

    def __init__(self) -> None:
        self._lock, self._ttl, self._made, self._version = threading.Lock(), 700, time.time(), 0

    def get(self) -> int:
        with self._lock:
            age = time.time() - self._made
            if not self._ttl / 2 < age < self._ttl:
                return -1
        self._version = version = abs(self._version) + 1
        return version


class TokenBucket:
    def __init__(self) -> None:
        self._lock, self._tokens, self._updated = threading.Lock(), 2.0, time.monotonic()

    def allow(self) -> bool:
        with self._lock:
            now = time.monotonic()
            self._tokens, self._updated = min(2, self._tokens + (now - self._updated) / 10), now
            is_allowed = self._tokens >= 1
            self._tokens -= is_allowed
            return is_allowed


class Stopwatch:
    def __init__(self) -> None:
        self._lock, self._total = threading.Lock(), 0.0

    def measure(self) -> float:
        with self._lock:
            start = time.time()
            self._total += time.time() - start
            return self._total


class TimedLock:
    def __init__(self) -> None:
        self._lock, self._count, self._used = threading.Lock(), 0, time.time()

    def _acquire(self) -> bool:
        return self._lock.acquire(timeout=5)

    def add(self) -> int | str:
        if not self._acquire():
            return "timed out"
        self._count = count = abs(self._count) + 1
        self._lock.release()
        return count


class PollingLock(TimedLock):
    def _acquire(self) -> bool:
        deadline = time.monotonic() + 5
        while not self._lock.acquire(blocking=False):
            if time.monotonic() > deadline:
                return False
            time.sleep(0.01)
        return True


class SpinningLock(TimedLock):
    def _acquire(self) -> bool:
        deadline = time.monotonic() + 5
        while not self._lock.acquire(blocking=False):
            if time.monotonic() > deadline:
                raise ValueError("timed out")
        return True


class DeadlineLock(TimedLock):
    def _acquire(self) -> bool:
        deadline = time.monotonic() + 5
        return self._lock.acquire(timeout=max(0, deadline - time.monotonic()))


class Expiring:
    def __init__(self) -> None:
        self._lock, self._expires = threading.Lock(), time.time() + LEASE_S

    def _is_fresh(self) -> bool:
        return time.time() < self._expires

    def _read(self) -> int:
        if not self._is_fresh():
            raise KeyError("entry")
        return 1


class CheckThenRead(Expiring):
    def get(self) -> int | None:
        with self._lock:
            return self._read() if self._is_fresh() else None


class ReadOnce(Expiring):
    def get(self) -> int:
        with self._lock:
            self._used = time.time()
            return self._read()


class CheckBeforeCommit(Expiring):
    def commit(self) -> bool:
        with self._lock:
            was_fresh = self._is_fresh()
            if was_fresh and not self._is_fresh():
                raise RuntimeError("the lease is lost")
            return was_fresh


class StaleIfSlow(TimedLock):
    """A slow call does not read the count again."""

    def add(self) -> int:
        start, count = time.time(), self._count
        with self._lock:
            if time.time() - start < LEASE_S:
                count = self._count
            self._count = count + 1
            return count


class TimedCounter:
    def __init__(self) -> None:
        self._lock, self._total, self._made = threading.Lock(), 0, time.time()

    def add(self, amount: int) -> None:
        with self._lock:
            self._total += amount

    def read(self) -> int:
        return self._total


class TimedTask:
    async def now(self) -> float:
        return time.time()


class TimedPool:
    def __init__(self) -> None:
        self._idle: queue.Queue[int] = queue.Queue()
        self._idle.put(0)

    def use(self) -> int:
        count = self._idle.get(timeout=5)
        self._idle.put(count + 1)
        return count


class Reaped:
    """A thread of the object removes the entry when it is old."""

    def __init__(self) -> None:
        self._lock, self._stop, self._made = threading.Lock(), threading.Event(), time.time()
        threading.Thread(target=self._reap, daemon=True).start()

    def _reap(self) -> None:
        while not self._stop.wait(10):
            with self._lock:
                if time.time() - self._made > 30:
                    self._made = 0

    def touch(self) -> float:
        with self._lock:
            age = self._made and time.time() - self._made
            self._made = time.time()
            return age


@pytest.mark.slow
def test_a_lease_expires_in_the_middle_of_a_call(tmp_path: Path) -> None:
    result = stress(Leased, store=tmp_path)
    assert isinstance(result.verdict, Refuted)
    assert result.plan is not None
    assert result.folder is not None
    assert len(result.plan.operations) == 2
    (stall_s,) = (each.stall_s for each in result.plan.switches if each.before)
    assert LEASE_S <= stall_s <= 50
    assert any(f"preempted for {stall_s:g} s in take" in line for line in result.verdict.anomaly.explanation)
    assert any("--max-stall" in note for note in result.verdict.notes)
    assert isinstance(replay(result.folder / "stress.json").verdict, Refuted)

    moved = tuple(replace(each, step=500) if each.stall_s else each for each in result.plan.switches)
    assert isinstance(rerun(replace(result.plan, switches=moved), Leased).result.verdict, Refuted)
    with pytest.raises(UsageError, match="stall_s must be"):
        rerun(replace(result.plan, switches=(replace(moved[0], stall_s=-1),)), Leased)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("factory", "options", "expected"),
    [
        pytest.param(Leased, {"max_stall": "39s"}, Upheld, id="stalls are shorter than the lease"),
        pytest.param(Leased, {"max_stall": 41}, Refuted, id="stalls are just longer than the lease"),
        pytest.param(LeasedByTimer, {"threads": 2, "operations": 2}, Refuted, id="timer ends the lease"),
        pytest.param(RefreshAhead, {}, Refuted, id="race in the second half of a TTL"),
        pytest.param(CheckThenRead, {}, Refuted, id="entry expires between the check and the read"),
        pytest.param(StaleIfSlow, {}, Refuted, id="race in a call that measures its stall"),
        pytest.param(ReadOnce, {}, Upheld, id="expired entry raises KeyError"),
        pytest.param(CheckBeforeCommit, {}, Upheld, id="call reports that its lease is lost"),
        pytest.param(SpinningLock, {}, Upheld, id="lock that spins until a deadline"),
        pytest.param(DeadlineLock, {}, Upheld, id="lock that waits for the remaining time"),
        pytest.param(TokenBucket, {}, Upheld, id="locked token bucket"),
        pytest.param(Stopwatch, {}, Upheld, id="locked method reads the clock twice"),
        pytest.param(TimedLock, {}, Upheld, id="lock with a timeout"),
        pytest.param(PollingLock, {}, Upheld, id="lock that polls until a deadline"),
        pytest.param(TimedPool, {}, Upheld, id="queue with a timeout"),
        pytest.param(Reaped, {}, Upheld, id="locked entry with a reaper"),
    ],
)
@pytest.mark.usefixtures("few_replays")
def test_verdicts_with_stalls(factory: type, options: dict[str, Any], expected: type) -> None:
    runs = 1000 if expected is Refuted else 100
    assert isinstance(stress(factory, runs=runs, **options).verdict, expected)


def test_a_pass_without_stalls_says_so() -> None:
    assert any("--max-stall" in note for note in stress(TimedCounter, "counter", runs=10).verdict.notes)
    assert not stress(TimedCounter, "counter", runs=10, max_stall=1).verdict.notes
    assert any("reads a clock" in note for note in stress(TimedTask, runs=2, max_stall=0).verdict.notes)
    assert not any("reads a clock" in note for note in stress(TimedTask, runs=2).verdict.notes)


def test_durations_come_from_constants_and_named_attributes() -> None:
    class Cache:
        def __init__(self) -> None:
            self.settings = SimpleNamespace(max_age=timedelta(minutes=2), pid=int("4321"))

        def put(self, ttl: float = 0.5) -> float:
            return ttl + LEASE_S + 7

    assert find_durations(Cache()) == [0.5, 7, LEASE_S, 120]
