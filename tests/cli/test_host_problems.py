"""A full temporary folder and a build that outlasts `--max-time` are not failures of the user's code."""

from __future__ import annotations

import json
import os
import shutil
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

import pytest

from upheld.usercode.stopping import RunControl

pytestmark = [pytest.mark.posix("its programs are shell scripts"), pytest.mark.slow]

SPECIFICATION = """
from upheld.specs.protocols import Immutable, Specification, action

class State(Immutable):
    count: int

class Counter:
    def initial(self):
        return State(0)

    @action()
    def add(self, state):
        return State(1)

SPEC = Specification(name="counter", protocol=Counter)
"""


@pytest.mark.parametrize(
    ("command", "first_answer"),
    [
        ("spec test counter.py -- ./node", {"state": {"count": 0}}),
        ("conform partitioning --bin ./node --executor inline", {"seq": 0, "ok": {"protocol": 1}}),
        ("maelstrom -w echo --bin ./node --time cooperative", {"done": True}),
    ],
)
def test_a_program_that_exits_on_a_full_disk_is_not_refuted(upheld, monkeypatch, command, first_answer):
    Path("counter.py").write_text(SPECIFICATION)
    Path("node").write_text(f"#!/bin/sh\nread line; echo '{json.dumps(first_answer)}'; read line; exit 1")
    Path("node").chmod(0o755)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(total=1 << 30, free=0))
    result = upheld(*command.split())
    assert result.status == 2
    assert "is full; free some space, or set TMPDIR" in result.err
    assert "refuted" not in result.out + result.err


@pytest.mark.parametrize("command", ["conform raft", "maelstrom -w echo"])
def test_the_time_limit_ends_a_build(upheld, monkeypatch, tmp_path, command):
    Path("go").write_text("#!/bin/sh\nexec sleep 3600")
    Path("go").chmod(0o755)
    Path("main.go").write_text("package main\nfunc main() {}\n")
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    result = upheld(*command.split(), "--bin", "main.go", "--max-time", "0.5", "--json")
    assert result.status == 3
    assert json.loads(result.out)["stopped_by"] == "time-limit"


def test_the_time_limit_ends_the_compilers_too(upheld, monkeypatch, tmp_path):
    Path("go").write_text("#!/bin/sh\n(sleep 60; echo survived) > held & wait")
    Path("go").chmod(0o755)
    Path("main.go").write_text("package main\nfunc main() {}\n")
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    os.mkfifo("held")
    with ExitStack() as stack:

        def time_out_once_compiling():
            pipes.append(stack.enter_context(Path("held").open("rb")))
            return 0

        pipes = []
        monkeypatch.setattr(RunControl, "preparation_limit_s", time_out_once_compiling)
        assert upheld("maelstrom", "-w", "echo", "--bin", "main.go").status == 3
        assert pipes[0].read() == b""
