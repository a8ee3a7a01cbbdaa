"""A command replaces only what upheld wrote for the same purpose, and never its input."""

import json
from pathlib import Path

import pytest
from test_shared_behavior import FILE

HISTORY = "0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read null\n"
TRANSACTIONS = '0 invoke txn [["append","x",1]]\n0 ok txn [["append","x",1]]\n'
PROTOCOL = """\
from upheld.specs.protocols import Immutable, Specification, action

class State(Immutable):
    count: int

class Counting:
    def initial(self):
        return State(0)

    @action()
    def increment(self, state):
        if state.count < 2:
            return State(state.count + 1)

SPEC = Specification(name="counting", protocol=Counting)
"""
WRITERS = [
    pytest.param("report in.txt -o {}", "in.txt", HISTORY, "out.html", id="report"),
    pytest.param("convert in.txt {} --to csv", "in.txt", HISTORY, "out.csv", id="convert"),
    pytest.param("generate {} --operations 3", "in.txt", HISTORY, "out.jsonl", id="generate"),
    pytest.param("generate {} --operations 3", "in.txt", HISTORY, "out.jsonl.gz", id="generate compressed"),
    pytest.param("check in.dot --dot {}", "in.dot", TRANSACTIONS, "out.dot", id="check"),
    pytest.param("spec explore counting.py --deadlock --itf {}", "counting.py", PROTOCOL, "out.json", id="explore"),
    pytest.param(
        "run in.py --runs 1 --accept all -k --results {}", "in.py", FILE.read_text(), "out.jsonl", id="results file"
    ),
]


@pytest.fixture(autouse=True)
def own_folder(monkeypatch, tmp_path):
    for name in ("HOME", "XDG_CONFIG_HOME", "LOCALAPPDATA"):
        monkeypatch.setenv(name, str(tmp_path / "home"))
    monkeypatch.setenv("SUBJECT", "correct")


@pytest.mark.parametrize(("command", "source", "content", "target"), WRITERS)
def test_only_its_own_output_is_replaced(upheld, command, source, content, target):
    Path(source).write_text(content)
    Path(target).write_text("mine\n")
    for path in (source, target):
        result = upheld(*command.format(path).split())
        assert (result.status, f"{path}: " in result.err) == (2, True)
    assert (Path(source).read_text(), Path(target).read_text()) == (content, "mine\n")

    Path(target).unlink()
    for _ in range(2):
        result = upheld(*command.format(target).split())
        assert result.status != 2, result.err
        assert Path(target).stat().st_size


def test_the_output_of_one_command_is_safe_from_the_others(upheld):
    upheld("generate", "a.jsonl", "--operations", 3)
    assert upheld("convert", "a.jsonl", "b.jsonl").status == 0
    assert upheld("convert", "b.jsonl", "a.jsonl").status == 2
    assert upheld("convert", "b.jsonl", "./b.jsonl").status == 2
    assert upheld("report", "a.jsonl", "-o", "b.jsonl").status == 2
    Path("b.jsonl").write_text("edited")
    assert upheld("convert", "a.jsonl", "b.jsonl").status == 2


def test_a_default_name_that_is_taken_gets_a_number(upheld):
    Path("in.txt").write_text(HISTORY)
    Path("report.html").write_text("<!doctype html>mine")
    assert [upheld("report", "in.txt").out for _ in range(2)] == ["report-2.html\n"] * 2
    assert Path("report.html").read_text() == "<!doctype html>mine"


def test_another_failure_with_the_same_seed_gets_its_own_folder(upheld, monkeypatch):
    monkeypatch.setenv("SUBJECT", "broken")
    Path("runs").mkdir()
    Path("runs/latest").write_text("mine\n")
    for faults, folders in [("crash", 1), ("calm", 2), ("crash", 2), ("calm", 2)]:
        assert upheld("run", FILE, "--runs", 1, "--faults", faults).status == 1
        assert len(json.loads(upheld("runs", "--json").out)["runs"]) == folders
    assert Path("runs/latest").read_text() == "mine\n"
    assert upheld("show", "latest").status != 2


@pytest.mark.posix("needs /dev")
def test_a_path_through_dev_is_an_ordinary_file(upheld):
    upheld("generate", "h.jsonl", "--operations", "5")
    before = Path("h.jsonl").read_bytes()
    assert upheld("report", "h.jsonl", "-o", f"/dev/..{Path.cwd()}/h.jsonl").status == 2
    assert Path("h.jsonl").read_bytes() == before
