"""`upheld live` and `upheld sql`: several runs, runs that are stopped, and the user's exception classes."""

import json
import shlex
import sys
from pathlib import Path

import psutil
import pytest
from probing import PROBE

from upheld import cluster
from upheld.harness.sql import world as sql_world
from upheld.harness.sql.sqlite import SqliteSession

CLIENT = """
import itertools, os, signal, threading
import errs

data, calls, lock = {}, itertools.count(1), threading.Lock()

def ask(call, server):
    with lock:
        if call.action == "get":
            return data.get((server.folder, call.key))
        data[server.folder, call.key] = call.argument

def busy(call, server):
    result = ask(call, server)
    if call.action == "put":
        raise errs.Busy
    return result

def interrupting(call, server):
    if next(calls) == 100:
        os.kill(os.getpid(), signal.SIGINT)
    return ask(call, server)

def interrupting_and_forgetful(call, server):
    interrupting(call, server)

def out_of_memory(call, server):
    raise MemoryError
"""
LIVE = ("live", "--start", shlex.join(PROBE), "--nodes", 1, "--actions", "get,put", "--faults", "calm", "--rate", 1000)
BRIEFLY = ("--seconds", "100ms", "--settle", 0, "--timeout", "1m", "--json")
SQL = ("sql", "sqlite://", "--transactions", 40, "--accept", "all", "--json")


@pytest.fixture
def live(upheld):
    Path("errs.py").write_text("class Busy(Exception):\n    pass\n")
    Path("stored.py").write_text(CLIENT)
    children = set(psutil.Process().children(recursive=True))
    yield lambda client, *options: upheld(*LIVE, "--client", f"stored.py:{client}", *BRIEFLY, *options)
    for name in ("errs", "stored"):
        sys.modules.pop(name, None)
    assert set(psutil.Process().children(recursive=True)) <= children


@pytest.fixture
def never_commits(monkeypatch):
    execute = SqliteSession.execute
    monkeypatch.setattr(
        SqliteSession, "execute", lambda self, text, *rest: execute(self, text.replace("COMMIT", "ROLLBACK"), *rest)
    )


@pytest.mark.slow
@pytest.mark.parametrize("definite", ["errs.py:Busy", "errs:Busy"])
def test_a_class_is_the_same_by_file_and_by_module(live, definite):
    result = live("busy", "--definite", definite)
    puts = json.loads(result.out)["coverage"]["operations"]["put"]
    assert (result.status, puts["ok"], puts["info"]) == (1, 0, 0)


@pytest.mark.parametrize(
    ("client", "options", "expected"),
    [
        pytest.param("interrupting", ["--accept", "all"], "undecided", id="no violation so far"),
        pytest.param("interrupting", ["--consistency", "eventual"], "undecided", id="no final reads"),
        pytest.param("interrupting_and_forgetful", [], "refuted", id="a violation so far"),
    ],
)
def test_an_interrupted_run_is_checked_and_saved(live, client, options, expected):
    result = live(client, "--seconds", "1h", *options)
    report = json.loads(result.out)
    assert (result.status, report["verdict"], report["stopped_by"]) == (130, expected, "interrupt")
    assert "lost_writes" not in report["evidence"]
    (saved,) = json.loads(Path("runs/latest/verdicts.json").read_text())
    assert (saved["verdict"], saved["reason"]) == (expected, report["reason"])


@pytest.mark.slow
def test_a_lack_of_memory_in_the_client_does_not_refute(live):
    result = live("out_of_memory", "--definite", "builtins:Exception")
    assert (result.status, result.out) == (2, "")


@pytest.mark.slow
def test_crash_and_kill_are_the_same_fault():
    with cluster(PROBE, nodes=1, grace="500ms") as servers:
        assert (servers.can("crash"), servers.can("kill")) == ("", "")
        for name in ("crash", "kill"):
            with servers.fault(name, nodes=["n1"]):
                assert not servers.runner.targets.nodes["n1"].is_running()


@pytest.mark.usefixtures("never_commits")
@pytest.mark.parametrize(("options", "seeds"), [((), [4]), (("--keep-going",), [4, 5])])
def test_the_first_failure_ends_the_runs_unless_they_keep_going(upheld, options, seeds):
    result = upheld(*SQL, "--runs", 2, "--seed", 4, *options)
    report = json.loads(result.out)
    assert (result.status, report["verdict"], [run["seed"] for run in report["runs"]]) == (1, "refuted", seeds)
    assert result.err.count("was refuted") == len(seeds)


@pytest.mark.usefixtures("never_commits")
def test_a_failure_is_printed_if_the_store_cannot_be_written(upheld, monkeypatch, tmp_path):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    Path("runs").touch()
    result = upheld(*SQL)
    report = json.loads(result.out)
    assert (result.status, report["verdict"], Path(report["history"]).is_file()) == (2, "refuted", True)
    assert "cannot save the run in runs" in result.err


@pytest.mark.parametrize(
    "command",
    [
        pytest.param(("sql", "sqlite:///a.db"), id="one SQLite file"),
        pytest.param(("live", "--start", "x", "--client", "x.py:ask", "--hosts", "127.0.0.1"), id="hosts"),
    ],
)
def test_runs_that_share_a_server_cannot_overlap(upheld, command):
    result = upheld(*command, "--runs", 2, "--jobs", 2)
    assert result.status == 2
    assert "cannot overlap; omit --jobs" in result.err


@pytest.mark.slow
def test_live_keeps_going_in_several_jobs(live):
    report = json.loads(live("busy", "--definite", "errs.py:Busy", "--runs", 3, "--jobs", 2).out)
    assert [(run["seed"], run["verdict"]) for run in report["runs"]] == [(seed, "refuted") for seed in range(3)]


@pytest.mark.slow
def test_an_interrupt_stops_every_job(live):
    Path("stored.py").write_text(
        CLIENT.replace("getpid", "getppid").replace("== 100", "== 100 and server.folder.parent.name == '1'")
    )
    result = live("interrupting_and_forgetful", "--seconds", "1h", "--runs", 3, "--jobs", 2)
    report = json.loads(result.out)
    assert (result.status, report["verdict"], report["stopped_by"]) == (130, "refuted", "interrupt")
    assert not Path("runs/live/3").exists()


def test_check_does_not_uphold_a_run_that_was_stopped_or_killed(upheld, monkeypatch):
    record_run = sql_world.record_run

    def record_and_interrupt(*arguments):
        record_run(*arguments)
        raise KeyboardInterrupt

    monkeypatch.setattr(sql_world, "record_run", record_and_interrupt)
    assert upheld(*SQL, "--consistency", "isolation.serializable").status == 130
    assert upheld("check", "latest").status == 3
    assert upheld("check", "latest", "--follow").status == 2
    [folder] = Path("runs/sql").iterdir()
    (folder / "verdicts.json").unlink()
    assert upheld("check", "latest").status == 3
    assert upheld("check", folder / "history.jsonl", "--consistency", "isolation.serializable").status == 0
