"""A saved run replays after its project has moved, and names the code that it imports or runs before it does."""

from __future__ import annotations

import json
import os
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from upheld.harness.campaigns.store import Store
from upheld.harness.plan import Program, read_plan
from upheld.harness.servers.world import ClusterConfig, _encode_config

Upheld = Callable[..., Any]
ROOT = Path(__file__).parents[2]
KEPT = ROOT / "tests" / "stored" / "kept"
TALLY = """
class Tally:
    count = 0

    def add(self, amount):
        count = self.count
        self.count = count + amount

    def read(self):
        return self.count
"""
SIMULATE = ("--variant", "as-written", "--runs", 5, "--executor", "inline")


@pytest.fixture
def project(upheld: Upheld, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    folder = tmp_path / "first"
    (folder / "moving_package").mkdir(parents=True)
    for file in ("tally.py", "moving_package/tally.py"):
        (folder / file).write_text(TALLY)
    shutil.copy(ROOT / "examples" / "cell.py", folder)
    monkeypatch.chdir(folder)
    return folder


@pytest.mark.parametrize(
    ("command", "notice"),
    [
        (("stress", "tally.py:Tally", "--model", "counter"), "imports Tally from the file second/tally.py"),
        (("stress", "moving_package.tally:Tally", "--model", "counter"), "from the module moving_package.tally in"),
        pytest.param(("run", "cell.py", *SIMULATE), "imports the file second/cell.py", marks=pytest.mark.long),
    ],
)
@pytest.mark.slow
def test_a_run_replays_after_a_move(
    upheld: Upheld, project: Path, monkeypatch: pytest.MonkeyPatch, command: tuple[Any, ...], notice: str
) -> None:
    assert upheld(*command).status == 1
    for file in project.glob("runs/*/*/*"):
        assert str(project) not in file.read_text(), file
    monkeypatch.chdir(project.parent)
    project.rename("second")
    for name in ("moving_package.tally", "moving_package"):
        sys.modules.pop(name, None)
    result = upheld("replay", "second/runs/latest", "--store", "a/b/replays", "--quiet")
    assert result.status == 1
    assert notice in result.err.replace(os.sep, "/")
    if command[0] == "run":
        assert upheld("replay", "a/b/replays/latest").status == 1


@pytest.mark.slow
def test_an_absolute_path_still_replays(upheld: Upheld, project: Path) -> None:
    plan = json.loads(next(KEPT.glob("worlds/stress/*/stress.json")).read_text())
    Path("stress.json").write_text(json.dumps({**plan, "factory": f"{project}/tally.py:Tally"}))
    result = upheld("stress", "--replay", "stress.json", "--quiet")
    assert result.status != 2
    assert result.err == "upheld: the plan imports Tally from the file tally.py\n"


def test_a_shipped_system_is_not_announced(upheld: Upheld) -> None:
    assert upheld("replay", KEPT / "corpus" / "cache.plan.json").err == ""


@pytest.mark.posix("replays a Maelstrom node")
def test_a_command_is_announced_without_control_characters(upheld: Upheld) -> None:
    plan = json.loads(next(KEPT.glob("worlds/maelstrom/*/plan.json")).read_text())
    plan["program"] |= {"command": ["./missing", "\r\x1b[2K"], "home": "."}
    Path("plan.json").write_text(json.dumps(plan))
    shown = r"runs `./missing '\r\x1b[2K'` from"
    assert shown in upheld("replay", "plan.json").err
    assert upheld("replay", "plan.json", "--trust").err.startswith(f"upheld: the plan {shown}")


@pytest.mark.linux("replays real servers")
def test_the_code_of_servers_is_announced_before_it_is_imported(upheld: Upheld) -> None:
    shutil.copytree(KEPT / "worlds" / "live", "runs/live")  # without the files that it names
    assert upheld("replay", "runs/live/1", "--trust").err.splitlines() == [
        "upheld: the plan imports ask from the file documented/kv.py",
        f"upheld: the plan runs `python3 documented/kv.py {{port}} {{peers}}` from {Path.cwd()}",
        "upheld: no such file: documented/kv.py",
    ]


@pytest.mark.posix("splits a command of a server by POSIX rules")
def test_commands_are_saved_with_relative_paths(project: Path) -> None:
    file = project / "tally.py"
    config = ClusterConfig(start=f"python3 {file} {{port}}", client=f"{file}:ask")
    saved = json.loads(_encode_config(config, project / "runs/live/1"))
    assert (saved["start"], saved["client"]) == ("python3 ./tally.py '{port}'", "./tally.py:ask")
    plan = read_plan(next(KEPT.glob("worlds/maelstrom/*/plan.json")))
    plan = replace(plan, program=Program(("/bin/sh", str(file)), "real", str(project)))
    program = Store(Path("runs")).with_relative_program(plan, "name").program
    assert program == Program(("/bin/sh", "./tally.py"), "real", "../../..")
