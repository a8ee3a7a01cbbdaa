"""A saved failure does not pass merely because upheld has changed.

The variable HIDES_BUG stands for a release in which the same plan no longer reaches the bug.
"""

from __future__ import annotations

import json
import runpy
import shlex
import shutil
import sys
from pathlib import Path

import pytest

from upheld import SimulatedCluster
from upheld.claims import nearby
from upheld.harness.campaigns import outdated, source
from upheld.harness.campaigns.nearby import SearchBudget
from upheld.harness.campaigns.outdated import explain_if_outdated
from upheld.harness.maelstrom import world as maelstrom
from upheld.harness.plan import Expectation, Program, parse_plan
from upheld.platforms import shell
from upheld.testing.regression import check_plan
from upheld.testing.saved_failures import ReplayAll

NODES = """
import os
from upheld import *

class Get(Request, frozen=True):
    key: str

class Put(Request, frozen=True):
    key: str
    value: int

class Result(Reply, frozen=True):
    value: int | None = None

class Node(SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        self.values = {}

    async def handle(self, sender, message):
        if isinstance(message, Put) and "HIDES_BUG" in os.environ:
            self.values[message.key] = message.value
        self.out.send(sender, Result(message.msg_id, self.values.get(message.key) if isinstance(message, Get) else None))

class Client(SequentialClient):
    async def perform(self, call):
        reply = await self.call("n1", Put(0, call.key, call.argument) if call.action == "put" else Get(0, call.key))
        return ("ok", reply.value) if isinstance(reply, Result) else refusal(reply)

SYSTEM = System(
    name="lazy",
    variants={"reference": Variant(nodes=Node, client=Client, workloads={"usual": GetsAndPuts(keys_max=1)})},
    budget=Budget(faults=frozenset({"delay"})),
    sizes=(1,),
)
BY = Trials(on_history(Consistent("linearizable")), system="lazy", workload="usual", faults="storm")
CLAIMS = (Claim(id="lazy.linearizable", statement="It is linearizable.", by=BY),)
"""

PROGRAM = """
import json, os, sys

for count, line in enumerate(sys.stdin):
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "id": count * ("HIDES_BUG" in os.environ)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"""

COMMANDS = {
    "simulator": ["run", "lazy.py", "--runs", "20", "-j", "1"],
    "exhaustive": ["exhaust", "lazy.py"],
    "maelstrom": [
        *("maelstrom", "-w", "unique-ids", "--bin", shlex.join([sys.executable, "lazy.py"])),
        *("--nodes", "a", "--time-limit", "1", "--rate", "20"),
    ],
}
MAELSTROM = pytest.param("maelstrom", marks=[pytest.mark.slow, pytest.mark.linux("runs a node in virtual time")])
WORLDS = ["simulator", "script", pytest.param("exhaustive", marks=pytest.mark.slow), MAELSTROM]


@pytest.fixture(autouse=True)
def small_budgets(monkeypatch, few_replays):
    monkeypatch.setattr(nearby, "SIMULATOR_BUDGET", SearchBudget(runs=10, events=1_000))
    monkeypatch.setattr(maelstrom, "PROCESS_BUDGET", SearchBudget(runs=2, events=1_000))


def save_failure(upheld, world):
    Path("lazy.py").write_text(PROGRAM if world == "maelstrom" else NODES)
    if world != "script":
        assert upheld(*COMMANDS[world]).status == 1
        return Path("runs/latest").resolve()
    with SimulatedCluster("lazy.py") as cluster:
        cluster.call("put", "x", 1)
        cluster.call("get", "x")
        assert cluster.check().verdict == "refuted"
        return cluster.save("runs")


def upgrade_upheld(monkeypatch):
    for module in (source, outdated):
        monkeypatch.setattr(module, "runtime_digest", lambda *_: "a later release")
    monkeypatch.setenv("HIDES_BUG", "1")


def edit_code():
    path = Path("lazy.py").resolve()
    path.write_text(path.read_text() + "\nIS_EDITED = True\n")
    for name in [name for name, module in list(sys.modules.items()) if getattr(module, "__file__", None) == str(path)]:
        del sys.modules[name]


@pytest.mark.parametrize("world", WORLDS)
def test_a_failure_that_an_upgrade_hides_is_undecided(upheld, monkeypatch, world):
    run = save_failure(upheld, world)
    upgrade_upheld(monkeypatch)
    for options in ([], ["--exact"]):
        done = upheld("replay", run, *options)
        text = " ".join(done.out.split())
        assert done.status == 3, done
        assert "upheld has changed since the run was saved, and your code has not" in text
        assert "--accept outdated" in text
        assert "no longer" not in text
        assert "✓" not in text
        assert Path("runs/latest").resolve() == run.resolve()
    assert upheld("replay", run, "--accept", "outdated").status == 0

    edit_code()
    replayed = json.loads(upheld("replay", run, "--json").out)
    assert (replayed["verdict"], replayed["outdated"]) == ("upheld", None)


@pytest.mark.parametrize("world", [each for each in WORLDS if each != "script"])
def test_the_printed_command_finds_the_failure_again(upheld, monkeypatch, world):
    run = save_failure(upheld, world)
    upgrade_upheld(monkeypatch)
    command = json.loads(upheld("replay", run, "--json").out)["outdated"]["search"]
    assert command in upheld("replay", run).out
    assert world != "maelstrom" or "--nodes a" in command
    monkeypatch.delenv("HIDES_BUG")
    assert upheld(*shell.split(command)[1:]).status == 1


def test_a_failure_that_survives_an_upgrade_is_refuted(upheld, monkeypatch):
    run = save_failure(upheld, "simulator")
    upgrade_upheld(monkeypatch)
    monkeypatch.delenv("HIDES_BUG")
    assert upheld("replay", run).status == 1


def test_tests_and_whole_stores_follow_the_rule(upheld, monkeypatch, tmp_path):
    save_failure(upheld, "simulator")
    Path("test_saved.py").write_text(upheld("replay", "latest", "--as-test").out, encoding="utf-8")
    plan = runpy.run_path("test_saved.py")["PLAN"]
    replay_all = ReplayAll(tmp_path, Path("runs"))
    upgrade_upheld(monkeypatch)

    with pytest.raises(AssertionError, match='accept="outdated"'):
        check_plan(plan, store=tmp_path / "scratch")
    with pytest.raises(pytest.fail.Exception, match='accept="outdated"'):
        replay_all()
    assert upheld("replay", "--all").status == 3

    check_plan(plan, store=tmp_path / "scratch", accept="outdated")
    replay_all(accept="outdated")
    assert upheld("replay", "--all", "--accept", "outdated").status == 0


def test_a_mistyped_name_accepts_nothing(upheld, monkeypatch):
    run = save_failure(upheld, "simulator")
    upgrade_upheld(monkeypatch)
    done = upheld("replay", run, "--accept", "outdate")
    assert done.status == 3
    assert "did you mean outdated?" in done.err


@pytest.mark.parametrize(
    ("runtime", "own_code", "has_other_platform", "reason"),
    [
        pytest.param(None, "saved", False, "", id="a library or another file has changed"),
        pytest.param(None, "saved", True, "Python, Go or the processor", id="another processor"),
        pytest.param("earlier", "saved", False, "upheld has changed", id="another upheld"),
        pytest.param("earlier", "fixed", True, "", id="other code"),
    ],
)
def test_what_makes_a_run_outdated(runtime, own_code, has_other_platform, reason):
    expect = Expectation(code="saved", runtime=runtime or source.runtime_digest())
    found = explain_if_outdated(expect, own_code, (), has_other_platform=has_other_platform)
    assert found.startswith(reason)
    assert bool(found) == bool(reason)


def test_a_library_that_is_upgraded_with_upheld_is_no_fix(upheld, monkeypatch):
    monkeypatch.setattr(sys.modules[__name__], "NODES", "import msgspec\n" + NODES)
    run = save_failure(upheld, "simulator")
    before = source.code_digest([str(Path("lazy.py").resolve())])
    monkeypatch.setattr("upheld.usercode.digests.identify_package", lambda *_: "a later version")
    assert source.code_digest([str(Path("lazy.py").resolve())]) != before
    monkeypatch.setenv("HIDES_BUG", "1")
    assert upheld("replay", run).status == 0
    upgrade_upheld(monkeypatch)
    assert upheld("replay", run).status == 3


@pytest.mark.posix("makes a file executable")
def test_the_digest_of_a_program_leaves_out_its_interpreter(tmp_path):
    def digest(interpreter, script):
        (tmp_path / "interpreter").write_text(interpreter)
        (tmp_path / "interpreter").chmod(0o755)
        (tmp_path / "node.py").write_text(script)
        return source.digest_own_program(Program(("./interpreter", "node.py"), "real", str(tmp_path)))

    assert digest("old", "faulty") == digest("new", "faulty") != digest("new", "fixed")


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed")
def test_the_digest_of_a_go_program_covers_its_other_packages(tmp_path):
    (tmp_path / "store").mkdir()
    (tmp_path / "go.mod").write_text("module example\n\ngo 1.27\n")
    (tmp_path / "main.go").write_text('package main\n\nimport _ "example/store"\nimport _ "upheld/sim"\n')

    def digest(text):
        (tmp_path / "store" / "store.go").write_text(f"package store // {text}\n")
        return source.digest_own_program(Program((".",), "says", str(tmp_path)))

    assert digest("faulty") == digest("faulty") != digest("fixed")


PROGRAM_FIELDS = {"command": ["./node"], "time": "preload"}


@pytest.mark.parametrize(
    ("fields", "toolchain", "is_outdated"),
    [
        pytest.param({}, {}, False, id="nodes"),
        pytest.param({}, {"GOVERSION": "go1.26.0"}, True, id="nodes in Go"),
        pytest.param({"python": {}, "disk_revision": 2, "machine_revision": 3}, {}, True, id="service"),
        pytest.param({"program": PROGRAM_FIELDS}, {}, True, id="earlier Maelstrom"),
        pytest.param({"program": {**PROGRAM_FIELDS, "revision": 1}}, {}, False, id="latest Maelstrom"),
        pytest.param({"program": {**PROGRAM_FIELDS, "revision": 1, "time": "says"}}, {}, True, id="possibly Go"),
    ],
)
def test_a_run_of_format_1_is_outdated_if_its_world_has_changed(fields, toolchain, is_outdated):
    plan = {"upheld": 1, "system": "store", "expect": {"digest": "0" * 32, "toolchain": toolchain}, **fields}
    assert parse_plan(json.dumps(plan).encode()).expect.is_outdated == is_outdated
    del plan["expect"]  # as in a plan that is written by hand
    assert not parse_plan(json.dumps(plan).encode()).expect.is_outdated
