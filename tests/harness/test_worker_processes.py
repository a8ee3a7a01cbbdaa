"""No process outlives its executor, and workers do without what other systems lack."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import time
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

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
def test_the_child_of_a_crashed_worker_is_killed() -> None:
    local = Local(1)
    local.submit(Job("children", works.starts_children, [0]))
    (pids,) = (each.result for each in local.completed())
    local.submit(Job("crash", os._exit, [7]))
    try:
        assert [each.lost for each in local.completed()] == ["seed 7 killed its process (exit status 7)"]
        assert have_ended(pids)
    finally:
        local.cancel()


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


def without_kernel_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the kernel refuse the memory limit of new workers, as macOS does. Windows has none to refuse."""

    def start(script: str, environment: Mapping[str, str]) -> Any:
        refusal = "import resource; resource.setrlimit = lambda *_: int('refused'); "
        return processes.start_process(script if sys.platform == "win32" else refusal + script, environment)

    monkeypatch.setattr("upheld.harness.campaigns.executors.worker.start_process", start)


@pytest.mark.slow
def test_the_parent_enforces_a_memory_limit_that_the_kernel_does_not(monkeypatch: pytest.MonkeyPatch) -> None:
    without_kernel_limit(monkeypatch)
    local = Local(1, memory_max=200 << 20)
    local.submit(Job("greedy", partial(works.holds_memory, 1, 250 << 20), range(3)))
    results = {each.seed: each.lost or each.result for each in local.completed()}
    local.cancel()
    assert re.fullmatch(
        r"seed 1 needed more than 200 MB of memory at .*engine_works\.py:\d+ \(--memory\)", results.pop(1)
    )
    assert results == {0: 0, 2: 2}


@pytest.mark.posix("Windows has no resource limits")
def test_a_refused_memory_limit_is_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise ValueError("current limit exceeds maximum limit")

    monkeypatch.setattr("resource.setrlimit", refuse)
    with processes.limiting_memory(4 << 30):
        pass
