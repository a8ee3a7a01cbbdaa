"""One model gets the same test in every world: each upholds the correct stores of `model_table.py`, and no faulty one.

A faulty store may be undecided, because some of them satisfy their model by doing nothing. `test_servers_matrix.py` has
the rows for real servers. `tox -e models` also runs the long rows.
"""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Container
from operator import call
from pathlib import Path
from random import Random
from typing import Any

import pytest
from model_table import DEFINITE, ROWS, RULE_ROWS, SIZES, Row

from upheld import Call, SimulatedCluster, UsageError, exercise, stress
from upheld.histories.event import Kind
from upheld.specs.objects import MODELS
from upheld.specs.workloads import Attempt, Client, workload_for

FOLDER = Path(__file__).resolve().parent
VERDICTS = {0: "upheld", 1: "refuted", 3: "undecided"}

SCRIPT_STEPS = 20

MAELSTROM_WORKLOADS = {
    "cas-register": "lin-kv",
    "counter": "pn-counter",
    "list-append": "txn-list-append",
    "rw-register": "txn-rw-register",
    "set": "g-set",
    "unique-ids": "unique-ids",
}

SERVICE_FILE = """
import sys

sys.path.append({folder!r})
from model_service import create_service

SERVICE = create_service({title!r})
"""

EXEMPT = {
    ("maelstrom", "set misreports changes"): "the reply to an add has no result",
    ("maelstrom", "set replays"): "g-set has no removals, so a repeated add has no effect",
    ("maelstrom", "set reorders"): "g-set has no removals, so the order of the writes does not matter",
    ("maelstrom", "rw-register loses the first write"): "Maelstrom has no opening, and the write is overwritten unread",
}
"""The pairs of a world and a row that the world cannot decide, and the reasons."""

DEFAULT_ROWS = {
    "exercise": {title for title, row in RULE_ROWS.items() if row.size != max(SIZES)},
    "stress": {
        "reentrant-mutex is correct",
        "rw-register at read-committed keeps nothing",
        "semaphore of 10 is too large",
        "set misreports changes",
    },
    "service": set(),
    "script": set(),
    "maelstrom": set(),
}

RULES_AND_CORRECT = {title for title, row in ROWS.items() if row.is_correct or title in RULE_ROWS}
SLOW_ROWS = {
    "exercise": RULE_ROWS.keys(),  # `test_exercise_matrix.py` has the others
    "stress": RULES_AND_CORRECT,
    "service": {
        "bounded-queue of 10 is correct",
        "bounded-queue of 10 is too large",
        "cas-register refuses cas",
        "kv has a capacity",
        "kv misreports changes",
        "kv reports deletes",
        "lossy-map keeps nothing",
        "lru-cache of 64 evicts the newest",
        "lru-cache of 64 is correct",
        "reentrant-mutex is correct",
        "rw-register aborts updates",
        "rw-register at read-committed is correct",
        "rw-register at read-committed keeps nothing",
        "semaphore of 10 is correct",
        "semaphore of 10 is too large",
    },
    "script": {"lossy-map keeps nothing", "rw-register at read-committed keeps nothing"},
    "maelstrom": RULES_AND_CORRECT,
}
"""The rows that are slow, unless they are in `DEFAULT_ROWS`. All others are long."""


def select_rows(world: str, models: Container[str] = MODELS) -> list[Any]:
    """Return a test case for each row of these models from which the world is not exempt."""
    cases = []
    for title, row in ROWS.items():
        if row.model_name not in models or (world, title) in EXEMPT:
            continue
        if title in DEFAULT_ROWS[world]:
            marks = []
        elif title in SLOW_ROWS[world]:
            marks = [pytest.mark.slow]
        else:
            marks = [pytest.mark.long]
        cases.append(pytest.param(row, id=title, marks=marks))
    return cases


def assert_verdict(row: Row, verdict: str, details: object) -> None:
    expected = {"upheld"} if row.is_correct else {"refuted", "undecided"}
    assert verdict in expected, details


def write_service(row: Row, folder: Path) -> Path:
    file = folder / "served_store.py"
    file.write_text(SERVICE_FILE.format(folder=str(FOLDER), title=row.title))
    return file


def has_failing_action(row: Row) -> bool:
    """Return whether a service is rejected, because it must first show that each action works."""
    return row.behavior in {"refuses cas", "aborts writes"} or row.title == "blocking-queue loses every write"


class ScriptClient(Client):
    """Makes the calls of a workload in a script, one at a time."""

    def __init__(self, cluster: SimulatedCluster, number: int, clients: int) -> None:
        super().__init__(number, clients, Random(number).randrange)
        self._cluster = cluster

    def perform(self, call: Call) -> Attempt:
        started = self._cluster.start(call.action, call.key, call.argument, client=self.number).wait()
        if started.outcome == "ok":
            self.attempts.append(Attempt(call, Kind.OK, started.result()))
        else:
            self.attempts.append(Attempt(call, Kind(started.outcome)))
        return self.attempts[-1]


def play_workload(row: Row, cluster: SimulatedCluster) -> None:
    """Make the calls of the model's workload with two clients, and leave the final reads to the script."""
    workload = workload_for(row.model, row.model.actions)
    workload.has_few_steps = True
    workload.may_repeat = row.consistency is None
    clients = [ScriptClient(cluster, number, 2) for number in range(2)]
    for turn in workload.opening(len(clients)):
        turn.act(clients[turn.client % len(clients)])
    for client in clients * SCRIPT_STEPS:
        workload.step(client)
    for client in clients:
        workload.finish(client)
    workload.closing(clients[0])
    cluster.finish()


def test_exemptions_and_selections_name_existing_rows():
    titles = {title for _, title in EXEMPT}.union(*DEFAULT_ROWS.values(), *SLOW_ROWS.values())
    assert titles <= ROWS.keys()


@pytest.mark.parametrize("row", select_rows("exercise"))
def test_exercise(row):
    length = {} if row.behavior == "has a capacity" else {"operations": 30}  # only a default run adds enough entries
    verdict = exercise(row.create(), row.model, consistency=row.consistency, definite=DEFINITE, **length)
    assert_verdict(row, type(verdict).__name__.lower(), verdict)


@pytest.mark.parametrize("row", select_rows("stress"))
def test_stress(row, monkeypatch):
    # Only the verdict matters, so a failure is not shrunk or traced. With 64 entries, each run takes seconds.
    monkeypatch.setattr("upheld.harness.threads.campaign.minimize_and_confirm", lambda _testbed, failure, *_: failure)
    result = stress(row.create, row.model, invoke=call, consistency=row.consistency, definite=DEFINITE, runs=40)
    assert_verdict(row, type(result.verdict).__name__.lower(), result.verdict)


@pytest.mark.linux("runs simulated services")
@pytest.mark.usefixtures("one_process")
@pytest.mark.parametrize("row", select_rows("service"))
def test_service(row, upheld, tmp_path):
    file = write_service(row, tmp_path)
    for runs in (10,) if row.is_correct else (1, 10):  # the first run refutes most stores, and needs no calibration
        result = upheld("run", file, "--runs", runs, "--keep-going", "--no-shrink", "--jobs", 1)
        if result.status in {1, 2}:
            break
    if has_failing_action(row):
        assert result.status == 2
        assert "never succeeded without faults" in result.err
        return
    assert result.status in VERDICTS, result.err
    assert_verdict(row, VERDICTS[result.status], result.out)


@pytest.mark.linux("runs simulated services")
@pytest.mark.parametrize("row", select_rows("script"))
def test_script(row, tmp_path):
    file = write_service(row, tmp_path)
    if has_failing_action(row):
        with pytest.raises(UsageError, match="never succeeded without faults"):
            SimulatedCluster(file)
        return
    with SimulatedCluster(file, validate_calls=False) as cluster:
        play_workload(row, cluster)
    result = cluster.check()
    assert_verdict(row, result.verdict, str(result))


@pytest.mark.linux("runs a program in virtual time")
@pytest.mark.parametrize("row", select_rows("maelstrom", MAELSTROM_WORKLOADS))
def test_maelstrom(row, upheld, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(FOLDER), prepend=os.pathsep)
    command = shlex.join([sys.executable, str(FOLDER / "model_node.py"), row.title])
    options = "--node-count 1 --concurrency 3 --time-limit 3 --rate 50 --shrink-starts 0 --jobs 1"
    if row.consistency:
        options += f" --consistency-models {row.consistency}"
    result = upheld("maelstrom", "-w", MAELSTROM_WORKLOADS[row.model_name], "--bin", command, *options.split())
    assert result.status in VERDICTS, result.err
    assert_verdict(row, VERDICTS[result.status], result.out)
