"""Time passes before the threads start: the object's timers run meanwhile, and the calls may begin near an expiry."""

from __future__ import annotations

import asyncio
import threading
import time
from typing import Any

import pytest
from msgspec.structs import replace

from upheld import Refuted, Upheld, stress
from upheld.harness.threads.plan import StressPlan, ThreadOperation
from upheld.harness.threads.rerun import rerun
from upheld.histories.errors import UsageError


class Renewed:
    def __init__(self) -> None:
        self._expires = time.monotonic() + 9
        self._start()

    def _start(self) -> None:
        def renew_forever() -> None:
            while True:
                time.sleep(4)
                self._renew()

        threading.Thread(target=renew_forever, daemon=True).start()

    def _renew(self) -> None:
        self.use()
        self._expires = time.monotonic() + 9

    def use(self) -> None:
        assert time.monotonic() < self._expires


class RenewedByCallback(Renewed):
    def _start(self) -> None:
        asyncio.get_running_loop().call_later(4, self._renew)

    def _renew(self) -> None:
        super()._renew()
        self._start()


class RenewedTooLate(RenewedByCallback):
    def _start(self) -> None:
        asyncio.get_running_loop().call_later(10, self._renew)


class Swept:
    """The sweeper empties the table in two steps once it is old."""

    def __init__(self) -> None:
        self._ttl, self._made, self._keys, self._values = 20, time.time(), ["a"], ["b"]
        self._task = asyncio.get_running_loop().create_task(self._sweep())

    async def _sweep(self) -> None:
        while time.time() - self._made < self._ttl:  # noqa: ASYNC110  # it waits for the clock
            await asyncio.sleep(1)
        self._values.clear()
        await asyncio.sleep(0)
        self._keys.clear()

    async def get(self) -> None:
        await asyncio.sleep(0)
        assert len(self._keys) == len(self._values)


class Margin:
    def __init__(self) -> None:
        self._lock, self._expires = threading.Lock(), time.time() + 900

    def use(self) -> None:
        with self._lock:
            if time.time() >= self._expires - 20:
                self._expires = time.time() + 900
            assert time.time() < self._expires


class SlowRequest:
    def __init__(self) -> None:
        self._expires = time.time() + 7200

    async def send(self) -> None:
        if time.time() < self._expires:
            await asyncio.sleep(3)
            assert time.time() < self._expires


@pytest.mark.slow
@pytest.mark.parametrize(
    ("factory", "options", "expected"),
    [
        pytest.param(Renewed, {"max_stall": 1}, Upheld, id="thread renews a lease"),
        pytest.param(RenewedByCallback, {}, Upheld, id="callback renews a lease"),
        pytest.param(RenewedTooLate, {}, Refuted, id="callback is too late"),
        pytest.param(Swept, {"cancel": False}, Refuted, id="call races with the sweep that finds an expired entry"),
        pytest.param(Margin, {"max_stall": 25}, Refuted, id="stall is longer than the margin"),
        pytest.param(Margin, {"max_stall": 19}, Upheld, id="stall is shorter than the margin"),
        pytest.param(SlowRequest, {"cancel": False}, Refuted, id="token expires during a request"),
    ],
)
@pytest.mark.usefixtures("few_replays")
def test_verdicts_with_idle_time(factory: type, options: dict[str, Any], expected: type) -> None:
    runs = 1000 if expected is Refuted else 40
    assert isinstance(stress(factory, runs=runs, **options).verdict, expected)


class Audited:
    """The audit is due after more heartbeats than any idle time has."""

    def __init__(self) -> None:
        self._beat()
        asyncio.get_running_loop().call_later(300, self._audit)

    def _beat(self) -> None:
        self._beaten = time.time()
        asyncio.get_running_loop().call_later(1, self._beat)

    def _audit(self) -> None:
        assert not self._beaten

    async def use(self) -> int:
        return 1


@pytest.mark.slow
def test_an_assertion_in_the_final_jump_is_named() -> None:
    assert "run late, after the last call, raises AssertionError" in repr(stress(Audited, runs=4).verdict.coverage)


@pytest.mark.slow
def test_a_saved_sleep_without_wakeups_is_a_jump() -> None:
    sleep, use = ThreadOperation(0, "time.sleep", None, 1000, first=True), ThreadOperation(0, "use")

    def replay(wakeups: int) -> object:
        plan = StressPlan(factory="", model="", operations=(replace(sleep, wakeups=wakeups), use))
        return rerun(plan, Renewed).result.verdict

    assert isinstance(replay(0), Refuted)
    assert not isinstance(replay(5), Refuted)
    with pytest.raises(UsageError, match="wakeups must be"):
        replay(10**9)
