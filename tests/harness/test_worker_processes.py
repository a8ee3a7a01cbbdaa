"""No process outlives its executor, and workers do without what other systems lack."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterable

import engine_works as works
import psutil
import pytest

from upheld.harness.campaigns.executors import Job, Local, processes


def have_ended(pids: Iterable[int]) -> bool:
    def is_running(pid: int) -> bool:
        try:
            return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
        except psutil.NoSuchProcess:
            return False

    deadline = time.monotonic() + 20
    while any(map(is_running, pids)) and time.monotonic() < deadline:
        time.sleep(0.05)
    return not any(map(is_running, pids))


@pytest.mark.slow
def test_cancelling_ends_the_children_of_workers() -> None:
    local = Local(1)
    local.submit(Job("children", works.starts_children, range(2)))
    pids = {pid for each in local.completed() for pid in each.result}
    local.cancel()
    assert len(pids) == 3
    assert have_ended(pids)


@pytest.mark.slow
def test_a_busy_worker_and_its_children_end_when_the_parent_is_killed() -> None:
    program = (
        "from upheld.harness.campaigns.executors import Job, Local; import engine_works as works, functools\n"
        "local = Local(1); local.submit(Job('children', works.starts_children, [0]))\n"
        "local.submit(Job('endless', functools.partial(works.hangs_at, 0), [0]))\n"
        "pids = next(results := local.completed()).result; local._dispatch(); print(*pids, flush=True); next(results)\n"
    )
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))}
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, env=environment) as parent:
        assert parent.stdout is not None
        pids = list(map(int, parent.stdout.readline().split()))
        parent.kill()
        assert len(pids) == 2
        assert have_ended(pids)


def test_a_refused_memory_limit_is_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = []

    def refuse(_: int, limits: tuple[int, int]) -> None:
        asked.append(limits[0])
        raise ValueError("current limit exceeds maximum limit")

    monkeypatch.setattr("resource.setrlimit", refuse)
    processes.limit_memory(4 << 30)
    assert asked == [4 << 30]
