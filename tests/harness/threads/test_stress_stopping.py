"""A stress test that is stopped, runs out of memory or cannot save keeps what it has found."""

from __future__ import annotations

import pytest

from upheld import Refuted, Undecided, stress
from upheld.harness.threads import replay
from upheld.harness.threads.search import shrink
from upheld.usercode.stopping import RunControl


class Serial:
    def __init__(self):
        self._last = 0

    def issue(self):
        self._last = number = int(self._last) + 1
        return number


class Hungry:
    def __init__(self):
        self._users = 0

    def use(self):
        self._users += 1
        if int(self._users) > 1:
            raise MemoryError
        self._users -= 1


class Endless:
    def spin(self):
        while True:
            sum(range(100_000))


@pytest.mark.slow
def test_an_interrupt_saves_the_smallest_failure_and_propagates(tmp_path, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(shrink._Shrinker, "reschedule", interrupt)
    with pytest.raises(KeyboardInterrupt):
        stress(Serial, store=tmp_path)
    replayed = replay(*tmp_path.glob("stress/*/stress.json"))
    assert isinstance(replayed.verdict, Refuted)
    assert (replayed.runs, len(replayed.plan.operations)) == (1, 2)


def test_the_time_limit_ends_a_call_that_hangs():
    control = RunControl()
    verdict = stress(Endless, time_limit="100ms", control=control).verdict
    assert isinstance(verdict, Undecided)
    assert (verdict.reason, control.stopped_by) == ("the time limit was reached", "time-limit")


@pytest.mark.slow
def test_a_failure_that_cannot_be_saved_is_returned(tmp_path):
    (tmp_path / "stress").touch()
    result = stress(Serial, store=tmp_path)
    assert isinstance(result.verdict, Refuted)
    assert result.folder is None
    assert result.verdict.notes[-1].startswith("cannot save the run")


def test_a_lack_of_memory_does_not_refute():
    verdict = stress(Hungry).verdict
    assert isinstance(verdict, Undecided)
    assert "ran out of memory" in verdict.reason


@pytest.mark.slow
def test_the_latest_failure_can_be_replayed_by_name(upheld, tmp_path):
    stress(Serial, store=tmp_path / "runs")
    assert upheld("stress", "--replay", "latest").status == 1


class Pool:
    def __init__(self):
        self._used = 0

    def allocate(self):
        if self._used >= 1:
            raise MemoryError("the pool is exhausted")
        self._used = int(self._used) + 1


@pytest.mark.slow
def test_a_memory_error_of_the_objects_own_does_not_hide_a_race():
    assert isinstance(stress(Pool).verdict, Refuted)
