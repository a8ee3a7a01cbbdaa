"""`stress` reaches the code behind entries that were made with the real clock before the test."""

import time
from datetime import UTC, datetime, timedelta

import pytest
from hypothesis import settings
from hypothesis.stateful import RuleBasedStateMachine, rule

from upheld import Refuted, stress
from upheld.harness.threads.plan import write_stress_plan
from upheld.harness.threads.rerun import rerun
from upheld.testing.machines import concurrent_test_case


def counter(is_live):
    """Return a class with a race that only a live entry leads to."""

    class Counter:
        def __init__(self):
            self._count = 0

        def hit(self):
            if not is_live():
                return -1
            count = self._count
            self._count = count + 1
            return count

    return Counter


def expiring(now, lifetime):
    deadline = now() + lifetime
    return lambda: now() < deadline


def lease():
    granted = time.time()
    return lambda: granted <= time.time() < granted + 3_600


@pytest.mark.slow
@pytest.mark.parametrize(
    ("make_entry", "start"),
    [
        pytest.param(lambda: expiring(lambda: datetime.now(UTC), timedelta(hours=1)), "now", id="datetime"),
        pytest.param(lease, "now", id="not valid before it was made", marks=pytest.mark.slow),
        pytest.param(lambda: lambda: time.time() > 0, "future", id="no entry", marks=pytest.mark.slow),
    ],
)
def test_a_race_behind_a_live_entry_is_found_and_replays(make_entry, start, monkeypatch):
    monkeypatch.setattr("upheld.harness.threads.failures.GIL_RUNS_MAX", 0)
    result = stress(counter(make_entry()), runs=60, threads=2, operations=1, preemptions=1)
    assert isinstance(result.verdict, Refuted)
    assert result.plan.clock_start == start
    assert (b'"clock_start"' in write_stress_plan(result.plan)) is (start != "future")
    assert isinstance(rerun(result.plan, counter(make_entry()), runs=0).result.verdict, Refuted)


@pytest.mark.slow
def test_a_model_is_checked_at_the_real_time():
    is_live = expiring(time.monotonic, 3_600)

    class Register:
        value = None

        def write(self, value):
            self.value = value

        def read(self):
            return None if is_live() else self.value

    result = stress(Register, "register", runs=10)
    assert isinstance(result.verdict, Refuted)
    assert result.plan.clock_start == "now"


@pytest.mark.slow
def test_a_race_that_needs_a_clock_going_backward_is_not_reported():
    imported = time.monotonic()
    result = stress(counter(lambda: time.monotonic() < imported), runs=20, threads=2, operations=1)
    assert not isinstance(result.verdict, Refuted)


@pytest.mark.slow
def test_a_state_machine_is_checked_at_the_real_time(tmp_path):
    make_counter = counter(expiring(lambda: time.time(), 3_600))  # noqa: PLW0108  # looks the clock up in each run

    class Machine(RuleBasedStateMachine):
        def __init__(self):
            super().__init__()
            self.counter = make_counter()

        @rule()
        def hit(self):
            return self.counter.hit()

    case = concurrent_test_case(Machine, settings=settings(max_examples=5, database=None), store=tmp_path)
    with pytest.raises(AssertionError, match=r"(?s)refuted.*real time"):
        case().runTest()
