"""Each failed script gets a run of its own, at a bounded cost, and the commands that are printed for it work."""

from __future__ import annotations

import dataclasses
import re
import subprocess
import sys
from importlib.metadata import entry_points
from pathlib import Path

import pytest

from upheld import SimulatedCluster
from upheld.claims.scripts import saving
from upheld.claims.scripts.cluster import save_failure
from upheld.harness.world import SavedRun
from upheld.platforms import shell

PLUGIN = () if entry_points(group="pytest11", name="upheld") else ("-p", "upheld.testing.pytest_plugin")
AWKWARD = "-ann's $runs [a]; b"

TESTS = """
import pytest

@pytest.mark.parametrize("name", ["first", "second", "unchecked"])
def test_script(simulated_cluster, monkeypatch, tmp_path, name):
    monkeypatch.chdir(tmp_path)
    cluster = simulated_cluster("profiles")
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n2")
    cluster.call("get", "x", at="n1")
    assert name != "unchecked"
    assert cluster.check("linearizable")

@pytest.mark.parametrize("faults", ["partition", "delay"])
def test_simulate(simulate, faults):
    simulate("profiles", faults=faults)
    assert False
"""


def stale_read(system: object = "profiles") -> SimulatedCluster:
    cluster = SimulatedCluster(system)
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n2")
    cluster.call("get", "x", at="n1")
    assert cluster.check("linearizable").verdict == "refuted"
    return cluster


def commands_in(text: str) -> list[list[str]]:
    return [shell.split(each) for each in re.findall(r"upheld ((?:show|replay) [^`\n]+)", text)]


@pytest.mark.slow
@pytest.mark.parametrize("options", [["-n", "2", f"--upheld-store={AWKWARD}"], []], ids=["shared store", "cache"])
def test_each_failed_test_prints_commands_for_its_own_run(upheld, options) -> None:
    Path("test_user.py").write_text(TESTS)
    command = [sys.executable, "-m", "pytest", *PLUGIN, "--basetemp=elsewhere", *options]
    output = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    commands = commands_in(output)
    assert len({run for _, run in commands}) == 5, output
    assert not any("elsewhere" in run for _, run in commands)
    statuses = [(name, upheld(name, run).status) for name, run in commands if Path(run).name.startswith("script-")]
    assert sorted(statuses) == [("replay", 1), ("replay", 1), ("replay", 3), *[("show", 0)] * 3]


def test_only_the_same_script_replaces_a_run(tmp_path: Path) -> None:
    cluster = stale_read()
    folder = cluster.save(tmp_path)
    assert stale_read().save(tmp_path) == folder
    cluster.check("sequential")
    assert cluster.save(tmp_path) != folder


def test_a_long_script_is_saved_without_steps_and_messages(tmp_path: Path) -> None:
    cluster = SimulatedCluster("raft-kv")
    cluster.sleep(20)
    run = SavedRun.open(cluster.save(tmp_path))
    assert run.steps() is None
    assert len(run.trace()) == len(cluster.trace)


@pytest.mark.parametrize(("store", "variable"), [("runs", "runs"), (AWKWARD, "runs"), ("runs", AWKWARD)])
def test_the_printed_commands_record_the_missing_steps(upheld, monkeypatch, store, variable) -> None:
    monkeypatch.setattr(saving, "RECORDED_EVENTS_MAX", 0)
    monkeypatch.setenv("UPHELD_STORE", variable)
    show, _ = commands_in(save_failure(stale_read(), Path(store), Path.cwd()))
    shown = upheld(*show).out
    assert "must return 1" in shown
    replay, show_latest = commands_in(shown)
    [show_copy] = commands_in(upheld(*replay).out)
    for command in (show_latest, show_copy):
        [show_step] = commands_in(upheld(*command).out)
        assert "--step" in show_step
        assert upheld(*show_step).status == 0


@pytest.mark.parametrize("command", ["show", "replay"])
def test_the_next_command_finds_a_run_in_another_store(upheld, command) -> None:
    stale_read().save(AWKWARD)
    [following] = commands_in(upheld(command, "latest", f"--store={AWKWARD}").out)
    assert upheld(*following).status == 0


def test_no_replay_is_offered_for_a_system_that_cannot_be_imported(upheld, monkeypatch) -> None:
    monkeypatch.setattr(saving, "RECORDED_EVENTS_MAX", 0)
    system = dataclasses.replace(stale_read().system, name="local")
    [show] = commands_in(save_failure(stale_read(system)))
    shown = upheld(*show).out
    assert "must return 1" in shown
    assert "define its system as SYSTEM" in shown
    assert not commands_in(shown)


def test_an_error_in_saving_does_not_replace_the_failure(monkeypatch, tmp_path: Path) -> None:
    monkeypatch.setattr(saving, "recheck_script", lambda *_: 1 / 0)
    assert save_failure(stale_read(), tmp_path).startswith("the run was not saved: ZeroDivisionError")
