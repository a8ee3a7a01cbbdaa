"""Nodes in six languages, and the command that tests them."""

from __future__ import annotations

import json
import shlex
import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path

import pytest

from upheld.harness.programs.preload_time import library

NODES = Path(__file__).parent / "nodes"
INTERPRETERS = {".py": [sys.executable, "-S"], ".js": ["node"], ".rb": ["ruby", "--disable-gems"]}
COMPILERS = {".c": ["cc"], ".rs": ["rustc", "--edition=2024"], ".go": ["go", "build"]}

SCRIPT = """\
import json, os, sys, time
for line in sys.stdin:
    message = json.loads(line)
    body, me = message["body"], message["dest"]
    reply = {{**{{name: body[name] for name in ("echo", "txn") if name in body}}, "type": body["type"] + "_ok"}}
    reply["in_reply_to"] = body["msg_id"]
    out = {{"src": me, "dest": message["src"], "body": reply}}
    if body["type"] != "init":
        {}
    print(json.dumps(out), flush=True)
"""


@pytest.fixture(scope="session")
def program(tmp_path_factory):
    """`program("ids.c", "-static")`: the command of a node, which is compiled if need be."""
    if sys.platform != "linux":
        pytest.skip("needs Linux: these programs run in virtual time")
    if library() is None:
        pytest.skip("the preload library is not built")

    @cache
    def command(name, *flags):
        source = NODES / name
        tool = (INTERPRETERS | COMPILERS)[source.suffix]
        if not shutil.which(tool[0]):
            pytest.skip(f"{tool[0]} is not installed")
        if source.suffix in INTERPRETERS:
            return shlex.join([*tool, str(source)])
        built = tmp_path_factory.mktemp("built") / source.stem
        subprocess.run([*tool, *flags, "-o", built, source], check=True)
        return str(built)

    return command


@pytest.fixture
def script(program, tmp_path):
    """`script("sys.exit(3)")`: the command of an echo that does this before each answer."""

    def write(line):
        (tmp_path / "script.py").write_text(SCRIPT.format(line))
        return program(tmp_path / "script.py")

    return write


@pytest.fixture
def maelstrom(upheld):
    """What a short test of two nodes says, as JSON; nothing is shrunk unless that is asked for."""

    def run(workload, command, options=""):
        usual = f"--node-count 2 --time-limit 3 --rate 15 --shrink-starts 0 --json {options}"
        result = upheld("maelstrom", "test", "-w", workload, "--bin", command, *usual.split())
        assert result.out, result.err
        return json.loads(result.out)

    return run


@pytest.fixture
def replayed(upheld):
    """The digest of a replay."""
    return lambda told: json.loads(upheld("replay", told["plan"], "--json").out)["digest"]
