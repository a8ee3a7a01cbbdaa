"""Every command of `commands.txt` ends as it did, and its JSON has the fields of `fields.txt`.

What the commands read was made by the upheld that they were written for: recorded histories in all formats, a store of
runs, and the results of a campaign.
"""

from __future__ import annotations

import json
import re
import shlex
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from fields import broken, fields, has_place, read, write

from upheld.harness.programs.preload_time import library

HERE = Path(__file__).parent
PLATFORM_MARKS = {
    r"maelstrom .*documented/": pytest.mark.posix("runs a Maelstrom node"),
    r"live .*documented/|replay \S+/(live|maelstrom|file-store-service)/": pytest.mark.linux(
        "runs servers or uses virtual time"
    ),
    r"replay (--all --store f4be5e64|\S+/file_store-as-)": pytest.mark.linux("simulates a service"),
    r".*python3 bridge/|replay \S+/(nodes|replicas)-as-": pytest.mark.posix("starts python3"),
    r"replay --all --store 1305a544|run documented/file_store": pytest.mark.linux("simulates a service"),
    r"replay (--all --store 9e169eb2|\S+/journal-service/)|\w+ command_line/": pytest.mark.linux("runs a service"),
    r"replay 8af9597c/": pytest.mark.linux("simulates a service"),
    r"replay \S+/log-as-": pytest.mark.posix("starts python3"),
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
PRINTED = [line.split("  ", 1) for line in (HERE / "printed.txt").read_text().splitlines() if line[0] != "#"]
"""Pairs of a place and a command that must print it."""

COMMIT_STORES = ("f4be5e64", "1305a544", "1305a544-go", "9e169eb2", "9e169eb2-go", "8af9597c", "8af9597c-c", "7083c47c")
"""The stores in `kept/` that are named after the commit that saved them."""

VARIANTS = {"replay": "--all", "run": "--no-shrink", "show": "--step", "spec": "--mutations"}
"""The option with which a command prints other fields."""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest) -> None:
    """What a user of that time had on their disk."""
    # Copying takes longer than most commands, so leave out the stores that this one does not name.
    unused = shutil.ignore_patterns(*(store for store in (*COMMIT_STORES, "saved") if store not in request.node.name))
    shutil.copytree(HERE / "kept", tmp_path, symlinks=True, ignore=unused, dirs_exist_ok=True)
    (tmp_path / "store").rename(tmp_path / "runs")
    shutil.copytree(HERE / "programs", tmp_path, dirs_exist_ok=True)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delenv("PYTHONSAFEPATH", raising=False)  # a program imports its neighbors


@pytest.fixture(scope="module")
def check_fields(request: pytest.FixtureRequest) -> Iterator[Callable[[str, Any], None]]:
    """Compare a command's JSON with `fields.txt`. With `--rewrite`, renew that file once all commands have passed."""
    outputs: dict[str, tuple[str, Any]] = {}

    def check(command: str, output: Any) -> None:
        named = (name_of(command), output)
        if request.config.getoption("--rewrite"):
            outputs[command] = named
        else:
            assert not list(broken(FIELDS, fields([named])))

    yield check
    found = fields(outputs.values())
    if outputs.keys() == {case.id for case in COMMANDS if "--json" in case.id}:
        (HERE / "fields.txt").write_text(write(found), newline="\n")
    else:
        # Only the outputs of all commands together show which fields are always there.
        assert not list(broken(FIELDS, found)), 'to renew fields.txt, all commands must pass with -m "" and without -n'


@pytest.mark.sampled
@pytest.mark.parametrize(("status", "command"), COMMANDS)
def test_a_command_ends_as_it_did(
    status: str, command: str, upheld: Callable[..., Any], check_fields: Callable[[str, Any], None]
) -> None:
    words = shlex.split(command)
    consent = ["--trust"] if words[0] in {"replay", "shrink"} else []  # another user has saved these runs
    done = upheld(*words, *consent)
    assert (done.status, "Traceback" in done.err) == (int(status), False), done
    if "--json" in command:
        output = json.loads(done.out)
        assert [place for place, printer in PRINTED if printer == command and not has_place(output, place)] == []
        check_fields(command, output)


@pytest.mark.parametrize(
    ("output", "place"),
    [
        pytest.param({"renamed": {"inner": 1}}, "run.outer", id="top level"),
        pytest.param({"outer": {"renamed": 1}}, "run.outer.inner", id="nested"),
    ],
)
def test_a_renamed_field_is_noticed(output: dict[str, Any], place: str) -> None:
    promised = fields([("run", {"outer": {"inner": 1}})])
    assert list(broken(promised, fields([("run", output)]))) == [f"{place} is gone"]


def test_every_command_of_a_printed_field_is_run() -> None:
    assert {command for _, command in PRINTED} <= {case.id for case in COMMANDS}


def name_of(command: str) -> str:
    """What the fields of its JSON begin with."""
    name, *rest = command.split()
    if name in VARIANTS and VARIANTS[name] in rest:
        return f"{name} {VARIANTS[name]}"
    if name == "replay" and "bin(" in command:  # the run is replayed on a program without the bug
        return "replay fixed"
    if rest[0].startswith(("saved/", *COMMIT_STORES)):  # the fields of a replay depend on the world
        world = json.loads(Path(rest[0], "world.json").read_text())["world"]
        return f"{name} {world if name == 'replay' else 'saved'}"
    return f"{name} {rest[0]}" if name in {"list", "spec"} else name
