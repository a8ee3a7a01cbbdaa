"""Engines give every seed once, name the seed that kills a worker, and lose nothing else."""

from __future__ import annotations

import importlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from upheld.harness.campaigns import executors as engines
from upheld.harness.campaigns.executors import Executor, Inline, Job, Local, SeedResult
from upheld.histories.errors import NondeterministicRun, UsageError
from upheld.platforms.process_groups import process_group
from upheld.usercode.ownership import display_path

HERE = Path(__file__).parent
MB = 1 << 20

needs_dask = pytest.mark.skipif(find_spec("distributed") is None, reason="dask.distributed is not installed")
every_engine = pytest.mark.parametrize("name", ["inline", "local", pytest.param("dask", marks=needs_dask)])
processes = pytest.mark.parametrize("name", ["local", pytest.param("dask", marks=needs_dask)])


@pytest.fixture
def works(monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    monkeypatch.syspath_prepend(HERE)
    return importlib.import_module("engine_works")


@contextmanager
def started(engine: Executor) -> Iterator[Executor]:
    try:
        yield engine
    finally:
        engine.cancel()


@contextmanager
def running(program: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run a Python program. At the end of the block, close its pipes and kill its process group."""
    with process_group(
        [sys.executable, "-c", program],
        folder=Path.cwd(),
        environment=environment(),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        with process.stdout, process.stderr:
            yield process


def line_of(text: str) -> str:
    """Return the first line of `engine_works.py` that contains a text, as `path:line`."""
    path = HERE / "engine_works.py"
    number = next(number for number, line in enumerate(path.read_text().splitlines(), 1) if text in line)
    return f"{display_path(path)}:{number}"


def by_seed(done: list[SeedResult]) -> dict[tuple[str, int], object]:
    return {(one.key, one.seed): one.lost or one.result for one in done}


@every_engine
@pytest.mark.slow
def test_every_seed_of_every_job_is_done_once(works: ModuleType, name: str) -> None:
    with started(engines.create_executor(name, jobs=2)) as engine:
        engine.submit(Job("squares", works.square, range(50)))
        engine.submit(Job("cubes", partial(works.power, 3), range(10, 20)))
        done = list(engine.completed())
    assert len(done) == 60
    assert by_seed(done) == {("squares", n): n**2 for n in range(50)} | {("cubes", n): n**3 for n in range(10, 20)}


@every_engine
@pytest.mark.slow
def test_a_job_may_be_submitted_while_results_arrive(works: ModuleType, name: str) -> None:
    with started(engines.create_executor(name, jobs=1)) as engine:
        engine.submit(Job("first", works.square, [1, 2]))
        keys = []
        for done in engine.completed():
            keys.append(done.key)
            if done.seed == 1:
                engine.submit(Job("later", works.square, [7]), first=True)
    assert sorted(keys) == ["first", "first", "later"]


@every_engine
@pytest.mark.slow
def test_a_cancelled_job_ends_and_the_others_go_on(works: ModuleType, name: str) -> None:
    with started(engines.create_executor(name, jobs=1)) as engine:
        engine.submit(Job("long", partial(works.sleep, 0.02), range(1000)))
        engine.submit(Job("other", works.square, range(5)))
        done = []
        for one in engine.completed():
            done.append(one)
            if one.key == "long":
                engine.cancel("long")
    assert len([one for one in done if one.key == "long"]) < 100
    assert len([one for one in done if one.key == "other"]) == 5


@pytest.mark.slow
def test_the_seed_that_kills_its_worker_is_named_and_no_other_is_lost(works: ModuleType) -> None:
    with started(Local(2)) as engine:
        engine.submit(Job("deadly", partial(works.killed_by, 13), range(40)))
        results = by_seed(list(engine.completed()))
    assert results.pop(("deadly", 13)) == "seed 13 killed its process (signal SIGKILL)"
    assert results == {("deadly", n): n for n in range(40) if n != 13}


@pytest.mark.slow
def test_what_an_earlier_seed_left_behind_is_not_the_fault_of_a_later_one(works: ModuleType) -> None:
    with started(Local(1)) as engine:
        engine.submit(Job("exhausting", partial(works.dies_of_exhaustion, 5), range(12)))
        results = by_seed(list(engine.completed()))
    assert results == {("exhausting", n): n for n in range(12)}


@pytest.mark.slow
def test_a_worker_that_ends_while_it_answers_is_nobodys_fault(works: ModuleType, tmp_path: Path) -> None:
    mark = tmp_path / "killed"
    with started(Local(1)) as engine:
        engine.submit(Job("torn", partial(works.kills_once_when_sent, mark, 5), range(10)))
        results = by_seed(list(engine.completed()))
    assert mark.exists()
    assert results == {("torn", n): n for n in range(10)} | {("torn", 5): "sent"}


@pytest.mark.slow
def test_workers_that_end_between_seeds_again_and_again_give_no_verdict(works: ModuleType) -> None:
    with started(Local(1)) as engine:
        engine.submit(Job("mute", works.cannot_be_sent, range(3)))
        with pytest.raises(UsageError, match="6 workers in a row ended between two seeds; the last killed its"):
            list(engine.completed())


@processes
@pytest.mark.slow
def test_a_seed_that_needs_more_memory_than_there_is_is_named_and_no_other_is_lost(
    works: ModuleType, name: str
) -> None:
    with started(engines.create_executor(name, jobs=2, memory_max=512 * MB)) as engine:
        engine.submit(Job("greedy", partial(works.needs_memory, 4, 600 * MB), range(10)))
        results = by_seed(list(engine.completed()))
    line = line_of("len(bytes(size")
    assert results.pop(("greedy", 4)) == f"seed 4 needed more than 512 MB of memory at {line} (--memory)"
    assert results == {("greedy", n): n for n in range(10) if n != 4}


@processes
@pytest.mark.slow
def test_a_worker_that_is_killed_from_outside_costs_no_seed(works: ModuleType, name: str) -> None:
    with started(engines.create_executor(name, jobs=2)) as engine:
        engine.submit(Job("disturbed", partial(works.tells_pid, 0.02), range(60)))
        done: list[SeedResult] = []
        for one in engine.completed():
            done.append(one)
            if len(done) == 10:
                os.kill(one.result, signal.SIGKILL)
    assert [one.lost for one in done] == [""] * 60
    assert sorted(one.seed for one in done) == list(range(60))
    assert len({one.result for one in done}) > 1


@needs_dask
@pytest.mark.slow
def test_a_seed_that_kills_its_process_on_a_cluster_is_named(works: ModuleType) -> None:
    with started(engines.create_executor("dask", jobs=2)) as engine:
        engine.submit(Job("deadly", partial(works.killed_by, 2), range(4)))
        results = by_seed(list(engine.completed()))
    assert results.pop(("deadly", 2)) == "seed 2 killed its process (signal SIGKILL)"
    assert results == {("deadly", n): n for n in range(4) if n != 2}


@needs_dask
@pytest.mark.slow
def test_a_cluster_that_stumbles_over_an_unstarted_worker_at_its_end_costs_no_result(
    works: ModuleType, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = importlib.import_module("distributed").LocalCluster
    close = cluster.close

    def stumbling(self: Any, **options: Any) -> None:
        monkeypatch.undo()
        close(self, **options)
        raise AssertionError("can only join a started process")

    monkeypatch.setattr(cluster, "close", stumbling)
    with started(engines.create_executor("dask", jobs=1)) as engine:
        engine.submit(Job("squares", works.square, [3]))
        results = by_seed(list(engine.completed()))
    assert results == {("squares", 3): 9}


@pytest.mark.slow
@needs_dask
def test_a_cluster_that_stumbles_over_anything_else_is_not_hushed_up() -> None:
    class Stumbling:
        def close(self, **_: Any) -> None:
            raise AssertionError("the scheduler is in no state")

    with pytest.raises(AssertionError, match="in no state"):
        importlib.import_module("upheld.harness.campaigns.executors.dask")._close(Stumbling())


@needs_dask
@pytest.mark.slow
def test_an_answer_that_was_lost_with_its_worker_is_found_again(
    works: ModuleType, monkeypatch: pytest.MonkeyPatch
) -> None:
    distributed = importlib.import_module("distributed")
    wait, was_lost = distributed.wait, list[bool]()

    def killing(futures: list[Any], **options: Any) -> Any:
        done = wait(futures, **options)
        if not was_lost:
            for worker in distributed.Client.current().run(os.getpid).values():
                os.kill(worker, signal.SIGKILL)
            was_lost.append(eventually(lambda: all(future.status == "lost" for future in done.done)))
        return done

    monkeypatch.setattr(distributed, "wait", killing)
    with started(engines.create_executor("dask", jobs=1)) as engine:
        engine.submit(Job("squares", works.square, range(3)))
        results = by_seed(list(engine.completed()))
    assert was_lost == [True]
    assert results == {("squares", n): n * n for n in range(3)}


@needs_dask
def test_a_scheduler_that_does_not_answer_is_a_usage_error(works: ModuleType, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(importlib.import_module("upheld.harness.campaigns.executors.dask"), "CONNECT_S", 0.2)
    with started(engines.create_executor("dask", jobs=1, scheduler="tcp://127.0.0.1:1")) as engine:
        engine.submit(Job("squares", works.square, range(3)))
        with pytest.raises(UsageError, match=r"cannot reach a dask scheduler at tcp://127\.0\.0\.1:1"):
            list(engine.completed())


@needs_dask
@pytest.mark.slow
def test_a_cluster_that_runs_somewhere_does_the_work_and_stays(works: ModuleType) -> None:
    distributed = importlib.import_module("distributed")
    with distributed.LocalCluster(
        n_workers=1, threads_per_worker=2, host="127.0.0.1", dashboard_address="127.0.0.1:0", silence_logs="CRITICAL"
    ) as cluster:
        for _ in range(2):
            with started(engines.create_executor("dask", jobs=1, scheduler=cluster.scheduler_address)) as engine:
                engine.submit(Job("squares", works.square, range(20)))
                assert by_seed(list(engine.completed())) == {("squares", n): n**2 for n in range(20)}


@pytest.mark.slow
def test_without_its_library_the_engine_says_what_to_install(tmp_path) -> None:
    script = "import sys; sys.modules['distributed'] = None; from upheld.cli import main; sys.exit(main())"
    command = [sys.executable, "-c", script, "run", "chat", "--executor", "dask"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, encoding="utf-8", check=False)
    assert (done.returncode, "pip install distributed" in done.stderr) == (2, True)


@pytest.mark.slow
def test_the_seed_that_hangs_is_named_and_no_other_is_lost(works: ModuleType) -> None:
    with started(Local(2, hang_s=1.0)) as engine:
        engine.submit(Job("endless", partial(works.hangs_at, 3), range(8)))
        results = by_seed(list(engine.completed()))
    assert results.pop(("endless", 3)) == f"seed 3 hung for more than 1 s at {line_of('time.sleep(0.1)')}"
    assert results == {("endless", n): n for n in range(8) if n != 3}


@pytest.mark.slow
def test_the_time_to_load_a_job_is_not_that_of_its_first_seed(works: ModuleType) -> None:
    with started(Local(1, hang_s=1.0)) as engine:
        engine.submit(Job("imports", works.SlowToLoad(), [3]))
        assert by_seed(list(engine.completed())) == {("imports", 3): 9}


@pytest.mark.slow
def test_the_line_is_named_although_native_code_holds_the_gil(works: ModuleType) -> None:
    with started(Local(1, hang_s=2.0)) as engine:
        engine.submit(Job("native", works.holds_the_gil, [0]))
        (result,) = engine.completed()
    assert result.lost == f"seed 0 hung for more than 2 s at {line_of('sum(range(')}"


@pytest.mark.slow
def test_a_slow_seed_is_announced_once_and_may_finish(works: ModuleType, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("upheld.harness.campaigns.executors.local.SLOW_S", 0.5)
    notices: list[str] = []
    engine = Local(1)
    engine.notify = notices.append
    with started(engine):
        engine.submit(Job("slow", partial(works.sleep, 3), [7]))
        assert by_seed(list(engine.completed())) == {("slow", 7): 7}
    line = line_of("time.sleep(seconds)")
    assert notices == [f"still running at {line} after 0.5 s; the run will be killed after 120 s"]


@needs_dask
@pytest.mark.slow
def test_a_cluster_names_the_line_and_finishes_the_block(works: ModuleType) -> None:
    with started(engines.create_executor("dask", jobs=1, hang_s=3.0)) as engine:
        engine.submit(Job("endless", partial(works.hangs_at, 3), range(40)))
        done = list(engine.completed())
    assert [each.seed for each in done] == list(range(40))
    assert done[3].lost == f"seed 3 hung for more than 3 s at {line_of('time.sleep(0.1)')}"


@pytest.mark.slow
def test_work_that_takes_longer_than_a_run_is_waited_for(works: ModuleType) -> None:
    with started(Local(1, hang_s=0.4)) as engine:
        engine.submit(Job("long", partial(works.sleep, 0.8), (7,), timeout_factor=100))
        assert by_seed(list(engine.completed())) == {("long", 7): 7}


@processes
@pytest.mark.parametrize("error", [ValueError, NondeterministicRun])
@pytest.mark.slow
def test_what_a_work_raises_is_raised_here_and_names_the_seed(
    works: ModuleType, error: type[Exception], name: str
) -> None:
    with started(engines.create_executor(name, jobs=1)) as engine:
        engine.submit(Job("bad", partial(works.raises, error.__name__), range(3)))
        with pytest.raises(Exception, match="no good") as caught:
            list(engine.completed())
    assert any("seed 0 of bad" in note for note in caught.value.__notes__)


@pytest.mark.parametrize(("name", "pinned"), [("local", "0"), pytest.param("dask", "0", marks=needs_dask)])
@pytest.mark.slow
def test_workers_have_a_pinned_hash_seed_and_may_print(
    works: ModuleType, name: str, pinned: str, capfd: pytest.CaptureFixture[str]
) -> None:
    with started(engines.create_executor(name, jobs=1)) as engine:
        engine.submit(Job("hash", works.hash_seed, [0]))
        assert [one.result for one in engine.completed()] == [pinned]
    printed = capfd.readouterr()
    assert printed.out == ""
    assert "this must not go to standard output" in printed.err


@pytest.mark.slow
def test_workers_go_when_their_parent_is_killed(works: ModuleType, tmp_path: object) -> None:
    program = (
        "from upheld.harness.campaigns.executors import Job, Local; import engine_works, functools\n"
        "engine = Local(2); engine.submit(Job('k', functools.partial(engine_works.tells_pid, 0.1), range(1000)))\n"
        "for done in engine.completed(): print(done.result, flush=True)\n"
    )
    with running(program) as parent:
        assert parent.stdout is not None
        worker = int(parent.stdout.readline())
        parent.kill()
        parent.wait()
        assert eventually_gone(worker)


@processes
@pytest.mark.slow
def test_control_c_ends_it_and_its_workers_without_a_word(name: str) -> None:
    program = (
        "from upheld.harness.campaigns.executors import Job, create_executor; import engine_works, functools\n"
        f"engine = create_executor({name!r}, jobs=1); engine.submit(Job('k', functools.partial(engine_works.tells_pid, 0.1), range(1000)))\n"
        "try:\n"
        "    for done in engine.completed(): print(done.result, flush=True)\n"
        "except KeyboardInterrupt: print('interrupted', flush=True)\n"
        "finally: engine.cancel()\n"
    )
    with running(program) as parent:
        assert parent.stdout is not None
        worker = int(parent.stdout.readline())
        os.killpg(parent.pid, signal.SIGINT)
        told, complaint = parent.communicate(timeout=60)  # closing a dask cluster may take 30 s
        assert complaint == b""
        assert told.splitlines()[-1] == b"interrupted"
        assert parent.returncode == 0
        assert eventually_gone(worker)


INTERRUPTED_WITH_A_LOCK = """
import signal, sys, threading
import engine_works
from upheld.harness.campaigns.executors import Job, create_executor

def interrupt(frame, event, _):
    if event == "c_return" and frame.f_code is threading.Condition.__enter__.__code__:
        sys.setprofile(None)
        signal.raise_signal(signal.SIGINT)

engine = create_executor("dask", jobs=1)
engine.submit(Job("k", engine_works.square, range(10**9)))
try:
    for _ in engine.completed():
        sys.setprofile(interrupt)
except KeyboardInterrupt:
    print("interrupted", flush=True)
finally:
    engine.cancel()
"""


@needs_dask
@pytest.mark.slow
def test_control_c_while_the_client_holds_a_lock_does_not_deadlock() -> None:
    with running(INTERRUPTED_WITH_A_LOCK) as parent:
        output, errors = parent.communicate(timeout=120)
    assert errors == b""
    assert output.splitlines() == [b"interrupted"]
    assert parent.returncode == 0


@pytest.mark.parametrize(
    ("name", "jobs", "scheduler", "says"),
    [
        ("ray", 1, None, "there are inline, local, dask"),
        ("local", 0, None, "at least 1"),
        ("local", 1, "tcp://127.0.0.1:1", "a scheduler requires the dask executor"),
    ],
)
def test_an_engine_that_does_not_exist_is_a_usage_error(name: str, jobs: int, scheduler: str | None, says: str) -> None:
    with pytest.raises(UsageError, match=says):
        engines.create_executor(name, jobs=jobs, scheduler=scheduler)


def test_the_inline_engine_is_lazy(works: ModuleType) -> None:
    engine = Inline()
    engine.submit(Job("endless", works.square, range(10**12)))
    assert next(iter(engine.completed())).result == 0


def environment() -> dict[str, str]:
    return {**os.environ, "PYTHONPATH": os.pathsep.join([str(HERE), *filter(None, sys.path)])}


def eventually(holds: Callable[[], bool]) -> bool:
    for _ in range(100):
        if holds():
            return True
        time.sleep(0.05)
    return False


def eventually_gone(process: int) -> bool:
    def is_gone() -> bool:
        try:
            os.kill(process, 0)
        except ProcessLookupError:
            return True
        return False

    return eventually(is_gone)
