"""The results of `stress` and `maelstrom` do not depend on the number of jobs."""

from __future__ import annotations

import json
import os
import shutil
import sys
from pathlib import Path

import pytest

from upheld import Undecided, Upheld, stress
from upheld.harness.campaigns import executors, lookahead
from upheld.harness.threads import delegation
from upheld.harness.threads.testbed import Testbed as ThreadTestbed
from upheld.usercode.stopping import RunControl

pytestmark = pytest.mark.slow
VIRTUAL_TIME = pytest.mark.linux("only runs in virtual time repeat")

OBJECTS = """
import threading, time

class Safe:
    def __init__(self):
        self._lock, self._count = threading.Lock(), 0

    def add(self):
        with self._lock:
            self._count += 1
            return self._count, time.time() > 0

class Rare(Safe):
    def add(self):
        with self._lock:
            self._count = count = self._count + 1
        return self._count if count > 6 else count
"""

HERMIT = """
import json, sys
kept = []
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    kept += [body["message"]] if body["type"] == "broadcast" else []
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    reply.update({"messages": kept} if body["type"] == "read" else {})
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"""


@pytest.fixture(autouse=True)
def _eager_workers(monkeypatch, tmp_path):
    monkeypatch.setattr(lookahead, "START_AFTER_S", 0)
    monkeypatch.setattr(delegation, "SEQUENTIAL_RUNS", 0)
    monkeypatch.setattr("upheld.harness.threads.campaign.SEQUENTIAL_RUNS", 0)
    (tmp_path / "jobs_objects.py").write_text(OBJECTS)
    (tmp_path / "hermit.py").write_text(HERMIT)


@pytest.fixture
def delivered(monkeypatch):
    """The seeds for which a worker returned a result."""
    seeds, result = [], lookahead.Lookahead.result

    def record(self, work, seed):
        found = result(self, work, seed)
        seeds.extend([seed] * (found is not None))
        return found

    monkeypatch.setattr(lookahead.Lookahead, "result", record)
    return seeds


@pytest.mark.parametrize(
    ("command", "verdict"),
    [
        pytest.param("stress jobs_objects.py:Safe --runs 40", "upheld", id="stress, correct"),
        pytest.param("stress queue:Queue --model queue --runs 40", "upheld", id="stress, with a model"),
        pytest.param("stress jobs_objects.py:Rare", "refuted", id="stress, late failure"),
        pytest.param("stress jobs_objects.py:Rare --runs 80 -k", "refuted", id="stress, keep going"),
        pytest.param("maelstrom --nodes 1 --runs 3", "upheld", id="maelstrom, correct", marks=VIRTUAL_TIME),
        pytest.param(
            "maelstrom --nodes 2 --runs 3 -k --faults crash", "refuted", id="maelstrom, keep going", marks=VIRTUAL_TIME
        ),
    ],
)
@pytest.mark.determinism
def test_two_jobs_give_the_result_of_one(upheld, delivered, command, verdict):
    words = command.split()
    if words[0] == "maelstrom":
        words += ["-w", "broadcast", "--bin", f"{sys.executable} -S hermit.py", "--time-limit=2s", "--shrink-starts=4"]

    def run(jobs):
        shutil.rmtree("runs", ignore_errors=True)
        result = json.loads(upheld(*words, "--jobs", jobs, "--json").out)
        files = {path: path.read_bytes() for path in Path("runs").glob("*/*/*")}
        return {**result, "timing": None}, files, Path("runs/latest").resolve()

    alone = run(1)
    assert (alone[0]["verdict"], delivered) == (verdict, [])
    assert run(2) == alone
    assert delivered
    assert "-k" not in words or alone[0]["failed_runs"] > 1


def test_workers_make_most_runs(tmp_path, monkeypatch):
    own_runs, run = [], ThreadTestbed.run
    monkeypatch.setattr(ThreadTestbed, "run", lambda *arguments: own_runs.append(arguments[1]) or run(*arguments))
    assert stress(f"{tmp_path}/jobs_objects.py:Safe", runs=80, jobs=2).runs == 80
    assert sum(plan.clock_start == "future" for plan in own_runs) < 40  # repeats at other times are not delegated


def test_a_local_factory_runs_in_one_process():
    class Constant:
        def read(self):
            return len(vars(self))

    messages = []
    result = stress(Constant, runs=20, jobs=2, control=RunControl(notify=messages.append))
    assert result.verdict == stress(Constant, runs=20).verdict
    assert messages == [
        "continuing in one process: another process cannot load the factory, the model or the arguments"
    ]


class Patched:
    def read(self):
        return len(vars(self))


def test_workers_are_not_used_if_they_run_other_code(monkeypatch):
    monkeypatch.setattr(Patched, "read", lambda self: [len(vars(self)) for _ in range(9)])
    messages = []
    result = stress(Patched, runs=20, jobs=2, control=RunControl(notify=messages.append))
    assert isinstance(result.verdict, Upheld)
    assert messages == ["continuing in one process: the object behaves differently in another process"]


FLAKY = """
import os, threading
numbers = iter(range(10**9))  # a plain counter would be restored before each run
CALL = 220  # after the calls that probe the object

class Flaky:
    def read(self):
        in_worker = os.getpid() != {parent}
        if in_worker & (next(numbers) == CALL):  # the same steps in every process
            {failure}
        return len(vars(self))
"""


@pytest.mark.parametrize(
    ("failure", "evidence"),
    [
        pytest.param("return 77", "77", id="wrong result"),
        pytest.param("assert not in_worker, 'broken'", "broken", id="assertion"),
        pytest.param("threading.Event().wait()", "read", id="deadlock"),
        pytest.param("os.read(os.pipe()[0], 1)", "read", id="hang in real time"),
    ],
)
def test_a_failure_that_only_workers_saw_is_no_pass(tmp_path, monkeypatch, failure, evidence):
    start = executors.Local.unrestricted
    monkeypatch.setattr(executors.Local, "unrestricted", lambda _: start(1))  # so that the same run always fails
    path = tmp_path / f"{tmp_path.name}.py"
    path.write_text(FLAKY.format(parent=os.getpid(), failure=failure), encoding="utf-8")
    verdict = stress(f"{path}:Flaky", runs=60, jobs=2).verdict
    assert isinstance(verdict, Undecided)
    assert "not when it was repeated" in verdict.reason
    assert evidence in verdict.reason


def test_a_failure_during_the_comparison_with_a_worker_is_no_pass(monkeypatch):
    run = delegation._Work.run
    monkeypatch.setattr(delegation._Work, "run", lambda *arguments: run(*arguments)._replace(failure="read() fails"))
    verdict = stress(Patched, runs=20, jobs=2).verdict
    assert isinstance(verdict, Undecided)
    assert "read() fails" in verdict.reason


class Racy:
    count = 0

    def add(self):
        self.count += 1
        return self.count


def test_a_bug_that_is_patched_in_this_process_does_not_count(monkeypatch):
    monkeypatch.setattr(Racy, "add", lambda self: [self.count for _ in range(9)])
    verdict = stress(Racy, runs=40, jobs=2).verdict
    assert isinstance(verdict, Upheld)
    assert [each.treatment for each in verdict.coverage if each.name == "worker-failure"] == ["ignored"]
