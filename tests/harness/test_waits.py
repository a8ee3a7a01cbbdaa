"""Every wait of an engine ends, whatever becomes of its workers, and what was done before is kept."""

from __future__ import annotations

import importlib
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from functools import partial
from importlib.util import find_spec
from typing import Any

import engine_works as works
import psutil
import pytest

from upheld.harness.campaigns.executors import Job, Local, NoWorkers, SeedResult, create_executor
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.policy import choose_run_policy
from upheld.harness.campaigns.runner import Runner
from upheld.histories.errors import UsageError
from upheld.usercode.stopping import RunControl

SCHEDULER = """
import distributed, sys
with distributed.LocalCluster(n_workers=1, host="127.0.0.1", dashboard_address="127.0.0.1:0") as cluster:
    print(cluster.scheduler_address, flush=True)
    sys.stdin.read()
"""


@pytest.fixture
def distributed() -> Any:
    if find_spec("distributed") is None:
        pytest.skip("dask.distributed is not installed")
    return importlib.import_module("distributed")


@pytest.fixture
def cluster(distributed: Any) -> Iterator[Any]:
    """One that starts no worker in place of those that it loses."""
    with distributed.LocalCluster(
        n_workers=1, host="127.0.0.1", dashboard_address="127.0.0.1:0", silence_logs="CRITICAL"
    ) as cluster:
        yield cluster


def dask(scheduler: str, **options: float) -> Any:
    return importlib.import_module("upheld.harness.campaigns.executors.dask").Dask(1, scheduler=scheduler, **options)


def until_nobody_works(engine: Any, then: Any = lambda: None) -> tuple[list[SeedResult], str]:
    """What is done of many seeds, and what is said at the end; `then` is called after the tenth."""
    engine.submit(Job("long", partial(works.sleep, 0.05), range(10_000)))
    done, said = [], ""
    try:
        for one in engine.completed():
            done.append(one)
            if len(done) == 10:
                then()
    except NoWorkers as error:
        said = str(error)
    finally:
        engine.cancel()
    return done, said


@pytest.mark.slow
def test_a_cluster_that_never_has_a_worker_is_not_waited_for(cluster: Any) -> None:
    cluster.scale(0)
    done, said = until_nobody_works(dask(cluster.scheduler_address, no_worker_s=0.5))
    assert (done, said) == ([], "the cluster has had no worker for 0.5 s")


@pytest.mark.long
def test_a_cluster_that_loses_its_workers_is_not_waited_for(cluster: Any) -> None:
    done, said = until_nobody_works(dask(cluster.scheduler_address, no_worker_s=0.5), lambda: cluster.scale(0))
    assert len(done) >= 10
    assert said == "the cluster has had no worker for 0.5 s"


@pytest.mark.long
def test_a_scheduler_that_is_gone_is_not_waited_for(distributed: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(importlib.import_module("upheld.harness.campaigns.executors.dask"), "CONNECT_S", 1)
    known = {**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))}
    program = [sys.executable, "-c", SCHEDULER]
    with subprocess.Popen(program, env=known, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        try:
            done, said = until_nobody_works(dask(process.stdout.readline().decode().strip()), process.kill)
        finally:
            process.kill()
    assert len(done) >= 10
    assert said == "the scheduler of the cluster is gone"


@pytest.mark.slow
def test_a_cluster_of_our_own_replaces_its_workers_however_long_it_takes(distributed: Any) -> None:
    with importlib.import_module("dask").config.set({"distributed.deploy.lost-worker-timeout": "1ms"}):
        ours = create_executor("dask", jobs=1)
        ours.submit(Job("disturbed", partial(works.tells_pid, 0.01), range(20)))
        seen = set[int]()
        for done in ours.completed():
            if not seen:
                os.kill(psutil.Process(done.result).ppid(), signal.SIGKILL)
            seen.add(done.result)
        ours.cancel()
    assert len(seen) == 2


@pytest.mark.slow
def test_a_process_that_answers_no_more_and_does_not_end_is_ended(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("upheld.harness.campaigns.executors.worker.ENDING_S", 0.1)
    local = Local(1)
    local.submit(Job("mute", works.answers_no_more, range(3)))
    with pytest.raises(UsageError, match="6 workers in a row ended between two seeds"):
        list(local.completed())
    local.cancel()


class Deserted:
    """An engine whose workers go home when all is done."""

    def __init__(self) -> None:
        self.jobs: list[Job] = []

    def submit(self, job: Job, *, first: bool = False) -> None:
        self.jobs.append(job)

    def completed(self) -> Iterator[SeedResult]:
        while self.jobs:
            job = self.jobs.pop()
            yield from (SeedResult(job.key, seed, job.work(seed)) for seed in job.seeds)
        raise NoWorkers("everybody has gone home")

    def cancel(self, key: str | None = None) -> None: ...


def test_a_campaign_without_workers_says_so_once_and_goes_no_further() -> None:
    news: list[str] = []
    runner = Runner(
        [], choose_run_policy(Options()), Options(engine=Deserted(), control=RunControl(notify=news.append))
    )
    results: list[int] = []
    runner.jobs.submit("squares", works.square, 7, results.append)
    for _ in range(2):
        runner.finish()
    assert results == [49]
    assert runner.cut_short == "everybody has gone home"
    assert news == ["everybody has gone home; stopping with partial results"]
