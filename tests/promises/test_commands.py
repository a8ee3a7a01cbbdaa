"""Every command of `commands.txt` ends as it did, and its JSON has the fields of `fields.txt`.

What the commands read was made by the upheld that they were written for: recorded histories in all formats, a store of
runs, and the results of a campaign.
"""

from __future__ import annotations

import json
import platform
import re
import shlex
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from fields import broken, fields, read

from upheld.harness.programs.preload_time import library

HERE = Path(__file__).parent
PLATFORM_MARKS = {
    r"maelstrom .*documented/": pytest.mark.posix("runs a Maelstrom node"),
    r"live .*documented/|replay \S+/(live|maelstrom|file-store-service)/": pytest.mark.linux(
        "runs servers or uses virtual time"
    ),
    r"replay (--all --store f4be5e64|\S+/file_store-as-)": pytest.mark.linux("simulates a service"),
    r".*python3 bridge/|replay \S+/(nodes|replicas)-as-": pytest.mark.posix("starts python3"),
    r"replay \S+/maelstrom/": pytest.mark.skipif(library() is None, reason="the preload library is not built"),
}
"""The marker of the commands that start with each pattern."""


def marks_of(command: str, *, is_slow: bool) -> list[pytest.MarkDecorator]:
    return [mark for pattern, mark in PLATFORM_MARKS.items() if re.match(pattern, command)] + [
        pytest.mark.slow
    ] * is_slow


COMMANDS = [
    pytest.param(status, command, id=command, marks=marks_of(command, is_slow=bool(slow)))
    for slow, status, command in re.findall(r"(?m)^(# slow\n)?([^#\s]+) +(.+)", (HERE / "commands.txt").read_text())
]
FIELDS = read((HERE / "fields.txt").read_text())

VARIANTS = {"replay": "--all", "run": "--no-shrink", "show": "--step"}
"""The option with which a command prints other fields."""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """What a user of that time had on their disk."""
    shutil.copytree(HERE / "kept", tmp_path, symlinks=True, dirs_exist_ok=True)
    (tmp_path / "store").rename(tmp_path / "runs")
    shutil.copytree(HERE / "programs", tmp_path, dirs_exist_ok=True)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delenv("PYTHONSAFEPATH", raising=False)  # a program imports its neighbors


@pytest.mark.parametrize(("status", "command"), COMMANDS)
def test_a_command_ends_as_it_did(status: str, command: str, upheld: Callable[..., Any]) -> None:
    done = upheld(*shlex.split(command))
    assert (done.status, "Traceback" in done.err) == (int(status), False), done
    if "--json" in command and "--help" not in command:
        assert not list(broken(FIELDS, fields([(name_of(command), json.loads(done.out))])))


def name_of(command: str) -> str:
    """What the fields of its JSON begin with."""
    name, *rest = command.split()
    if name in VARIANTS and VARIANTS[name] in rest:
        return f"{name} {VARIANTS[name]}"
    if rest[0].startswith(("saved/", "f4be5e64/")):  # the fields of a replay depend on the world
        world = json.loads(Path(rest[0], "world.json").read_text())["world"]
        return f"{name} {world if name == 'replay' else 'saved'}"
    return f"{name} {rest[0]}" if name in {"list", "spec"} else name


@pytest.mark.parametrize(
    "folder_name",
    [
        pytest.param(name, marks=marks_of(f"replay {name}", is_slow="file_store" in name))
        for path in sorted(HERE.glob("kept/f4be5e64/*/*/plan.json"))
        if (name := path.parent.relative_to(HERE / "kept").as_posix())
    ],
)
def test_a_saved_run_replays_with_its_digest_and_anomaly(folder_name: str, upheld: Callable[..., Any]) -> None:
    plan = json.loads(Path(folder_name, "plan.json").read_text())
    if "python" in plan and plan["python"]["versions"]["python"] != platform.python_version():
        pytest.skip("the run of a service depends on the version of Python")
    replayed = json.loads(upheld("replay", folder_name, "--exact", "--json").out)
    assert {claim["id"]: claim["anomaly"] for claim in replayed["claims"]} == plan["expect"]["anomaly"]
    assert replayed["digest"] == plan["expect"]["digest"]
