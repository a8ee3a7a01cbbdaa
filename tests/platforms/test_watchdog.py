"""Which time counts toward a hang. The clock and the processes are simulated."""

from __future__ import annotations

import os
from itertools import count
from types import SimpleNamespace

import psutil
import pytest

from upheld.harness.campaigns.executors.contract import Job
from upheld.harness.campaigns.executors.worker import Worker
from upheld.harness.plan_listeners import Progress
from upheld.platforms import watchdog
from upheld.platforms.watchdog import HangTimer
from upheld.usercode import time_limits
from upheld.usercode.time_limits import TimeUp, time_limit

PARENT, CHILD = -1, -2


@pytest.fixture
def machine(monkeypatch):
    """A machine with two processes. `cpu`, `own_cpu`, `delay` and `idle` are shares of the time."""
    state = SimpleNamespace(now=0, parent="sleeping", child="sleeping", cpu=0, own_cpu=0, delay=0, idle=0)

    def process(pid):
        return SimpleNamespace(
            pid=pid,
            status=lambda: state.parent if pid == PARENT else state.child,
            threads=lambda: [SimpleNamespace(id=pid)],
            children=lambda **_: [process(CHILD)],
            cpu_times=lambda: (state.now * state.cpu if pid == CHILD else 0, 0, 0, 0),
        )

    def own_times():
        return SimpleNamespace(cpu_s=state.now * state.own_cpu, delay_s=state.now * state.delay)

    monkeypatch.setattr(psutil, "Process", process)
    monkeypatch.setattr(psutil, "cpu_times", lambda: SimpleNamespace(idle=state.now * state.idle))
    monkeypatch.setattr(watchdog, "monotonic", lambda: state.now)
    monkeypatch.setattr(watchdog, "_read_thread_times", lambda _: own_times())
    monkeypatch.setattr(watchdog, "HAS_THREAD_STATES", True)
    return state


@pytest.mark.parametrize(
    ("has_states", "conditions", "expected_s"),
    [
        pytest.param(True, {}, 100, id="deadlock"),
        pytest.param(True, {"child": "zombie"}, 100, id="deadlock beside an ended child"),
        pytest.param(True, {"child": "running", "cpu": 1}, 100, id="loop"),
        pytest.param(True, {"child": "running", "cpu": 4}, 100, id="loop on four cores"),
        pytest.param(True, {"child": "running", "cpu": 0.1}, 10, id="loop under load"),
        pytest.param(True, {"delay": 0.9}, 10, id="own thread under load"),
        pytest.param(True, {"child": "disk-sleep"}, 0, id="slow disk"),
        pytest.param(True, {"parent": "stopped"}, 0, id="stopped"),
        pytest.param(False, {}, 100, id="deadlock without states"),
        pytest.param(False, {"cpu": 0.1, "idle": 1}, 100, id="polling without states"),
        pytest.param(False, {"cpu": 0.1}, 10, id="load without states"),
    ],
)
def test_the_part_of_100_seconds_that_counts(machine, monkeypatch, has_states, conditions, expected_s):
    monkeypatch.setattr(watchdog, "HAS_THREAD_STATES", has_states)
    vars(machine).update(conditions)
    timer = HangTimer(PARENT)
    for _ in range(400):
        machine.now += 0.25
        timer.elapsed_s()
    assert timer.elapsed_s() == pytest.approx(expected_s, abs=0.6)


@pytest.mark.parametrize(
    ("conditions", "has_child", "expected_s"),
    [
        pytest.param({"cpu": 0.1, "own_cpu": 0.01, "delay": 0.09}, False, 10, id="helper thread under load"),
        pytest.param({"cpu": 0.1, "own_cpu": 0.01}, False, 100, id="polling thread"),
        pytest.param({}, False, 100, id="deadlock"),
        pytest.param({}, True, 0, id="child whose earlier CPU time is unknown"),
    ],
)
def test_the_first_sample_of_a_thread_that_times_its_own_work(machine, monkeypatch, conditions, has_child, expected_s):
    vars(machine).update(conditions)
    other = psutil.Process(CHILD)
    own = SimpleNamespace(**{**vars(other), "children": lambda **_: [other] if has_child else []})
    monkeypatch.setattr(psutil, "Process", lambda pid: own if pid == os.getpid() else other)
    monkeypatch.setattr(os, "times", other.cpu_times)
    timer = HangTimer(os.getpid())
    machine.now += 100
    assert timer.elapsed_s() == pytest.approx(expected_s)
    machine.now += 100
    assert timer.elapsed_s() == pytest.approx(2 * expected_s or 100)


def busy_worker(starts, timeout_factor=1):
    monitor = SimpleNamespace(read_progress=lambda: Progress(next(starts), 0, 1))
    worker = Worker(SimpleNamespace(pid=PARENT), None, None, None, 0, [], monitor=monitor)
    worker.assign(Job("job", int, (0,), timeout_factor))
    return worker


def test_each_run_of_a_job_has_its_own_time(machine):
    worker = busy_worker(iter([1, 1, 2, 2]))
    waits = []
    for _ in range(4):
        machine.now += 100
        waits.append(worker.waited_s())
    assert waits == pytest.approx([100 / 30, 100, 300 / 30, 100])


@pytest.mark.parametrize("timeout_factor", [1, 6, 30])
def test_an_endless_series_of_runs_reaches_the_limit_after_30_timeouts(machine, timeout_factor):
    worker = busy_worker(count(1), timeout_factor)
    machine.now += 30 * 120
    assert worker.waited_s() == pytest.approx(timeout_factor * 120)
    assert worker.stalled_s() == 0


def test_a_short_wait_for_another_process_reads_no_file(machine, monkeypatch):
    monkeypatch.delattr(watchdog, "_read_thread_times")
    timer = HangTimer(PARENT)
    machine.now += 0.01
    assert timer.elapsed_s() == 0


def spin():
    while True:
        pass


@pytest.mark.parametrize("alarms", [time_limits._ALARMS, {}], ids=["interval timer", "thread"])
def test_a_limit_waits_for_the_slower_measure(monkeypatch, alarms):
    monkeypatch.setattr(time_limits, "_ALARMS", alarms)
    early = [0, 0]
    with pytest.raises(TimeUp), time_limit(0.001, elapsed_s=lambda: early.pop() if early else 1):
        spin()
    assert not early
