"""One limit covers all processes and files of a run, in a worker and in this process."""

import os
import subprocess
from functools import partial

import engine_works as works
import psutil
import pytest

from upheld.harness.campaigns.executors import Inline, Job, create_executor, memory_meter, processes
from upheld.harness.campaigns.executors.memory_meter import MemoryMeter

pytestmark = pytest.mark.linux("forks, and needs the kernel's account of shared pages")

MB = 1 << 20

SHARING = """
import os, sys
held = b"x" * (40 << 20)
for _ in range(3):
    os.fork()
os.write(1, b".")
sys.stdin.read()
"""


@pytest.fixture
def always_due(monkeypatch):
    monkeypatch.setattr(memory_meter, "INTERVAL_MAX_S", 0)


@pytest.fixture
def sharing():
    """Return a process from `start_process` that shares 40 MB with 7 descendants."""
    reader, writer = os.pipe()
    with os.fdopen(reader, "rb") as output, pytest.MonkeyPatch.context() as patch:
        patch.setattr(processes, "STANDARD_ERROR", writer)
        process, connection = processes.start_process(SHARING, os.environ)
        os.close(writer)
        output.read(8)
        with connection:
            yield process
            processes.kill_tree(process)


@pytest.mark.usefixtures("always_due")
def test_shared_pages_count_once(sharing):
    assert not MemoryMeter(sharing.pid, 120 * MB).poll("")
    assert MemoryMeter(sharing.pid, 40 * MB).poll("")


def test_the_descendants_of_a_killed_worker_are_reaped(sharing):
    descendants = psutil.Process(sharing.pid).children(recursive=True)
    processes.kill_tree(sharing)
    assert [psutil.pid_exists(each.pid) for each in descendants] == [False] * 7


@pytest.mark.usefixtures("always_due")
def test_files_count_without_their_holes(tmp_path):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        meter = MemoryMeter(process.pid, 17 * MB)
        (tmp_path / "data").touch()
        os.truncate(tmp_path / "data", 100 * MB)
        assert not meter.poll(str(tmp_path))
        (tmp_path / "data").write_bytes(os.urandom(10 * MB))
        assert meter.poll(str(tmp_path))
    assert meter.describe_excess("") == "needed more than 17 MB of memory and files (--memory)"


@pytest.mark.usefixtures("always_due")
def test_small_processes_count_too():
    script = f"{'sleep 600 & ' * 12} echo; read line; kill 0"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(["sh", "-c", script], start_new_session=True, **pipes) as process:
        process.stdout.readline()
        meter = MemoryMeter(process.pid, 96 * MB)
        assert meter.poll("")
    assert "each of its many processes counts as 8 MB" in meter.describe_excess("")


@pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")
@pytest.mark.parametrize("name", ["inline", pytest.param("local", marks=pytest.mark.slow)])
def test_children_that_each_fit_exceed_the_limit_together(name):
    executor = create_executor(name, jobs=1, memory_max=250 * MB)
    executor.submit(Job("forks", partial(works.forks, 4, 100 * MB), range(2)))
    try:
        first, second = executor.completed()
    finally:
        executor.cancel()
    assert first.reason.startswith("needed more than 250 MB of memory at ")
    assert first.is_stuck
    assert second.result == 1


def test_the_kernel_limits_an_inline_seed_and_only_that():
    limit = psutil.Process().rlimit(psutil.RLIMIT_DATA)
    executor = Inline(memory_max=100 * MB)
    size = processes.data_size() + 1000 * MB
    executor.submit(Job("greedy", partial(works.needs_memory, 1, size), range(3)))
    results = list(executor.completed())
    assert [each.result for each in results] == [0, None, 2]
    assert results[1].reason.endswith("(--memory)")
    assert psutil.Process().rlimit(psutil.RLIMIT_DATA) == limit
