"""Exceptions and idle nodes are explained whichever claims are selected, and `run` names what it does not decide."""

import json
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
TUTORIAL = (ROOT / "docs" / "tutorial.md").read_text(encoding="utf-8")
ELECTION = TUTORIAL.split('title="election.py"\n')[1].split("```")[0]

STORE = """\
from upheld import Budget, SequentialNode
from upheld.conformance import Implementation


class Node(SequentialNode):
    async def handle(self, sender, message):
        raise KeyError("lost")


STORE = Implementation(Node, sizes=(1,), budget=Budget(faults=frozenset({"delay"})))
"""
SHOWN = "exception: KeyError at store.py:7 in"
FEW = ("--runs", 2, "--executor", "inline")


@pytest.fixture
def store(tmp_path):
    (tmp_path / "store.py").write_text(STORE)


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        pytest.param("self.term + 1", "self.trem + 1", ["AttributeError at {line}", "'trem'"], id="attribute"),
        pytest.param("context.id", "context.name", ["AttributeError at {line}", "'name'"], id="constructor"),
        pytest.param("send(peer, message)", "send(message, peer)", ["at {line}", "send(to, message)"], id="swapped"),
        pytest.param("on_timer", "on_timeout", ["no node became leader in 20 runs", "mean on_timer?"], id="misnamed"),
        pytest.param("def on_timer", "async def on_timer", ["Election.on_timer:", "remove `async`"], id="async"),
    ],
)
def test_the_first_screen_explains_a_mistake_in_the_tutorial(upheld, tmp_path, old, new, expected):
    (tmp_path / "election.py").write_text(ELECTION.replace(old, new))
    line = ELECTION[: ELECTION.index(old)].count("\n") + 1
    done = upheld("conform", "raft", "election.py", "--claim", "election_safety", "-x")
    assert done.status == 3
    assert sum(1 + len(each) // 80 for each in done.out.splitlines()) <= 24
    for text in expected:
        assert text.format(line=f"election.py:{line} ") in done.out


@pytest.mark.usefixtures("store")
@pytest.mark.parametrize(
    "command",
    [
        "conform linearizable-store store.py --claim linearizable --claim durable --details",
        "conform linearizable-store store.py --skip no_exceptions -x",
        "conform raft store.py --tier white-box",
        "run store.py@linearizable-store --claim store.linearizable",
        "run store.py@raft --claim raft.election_safety",
        "verify store.py@linearizable-store",
    ],
)
def test_an_exception_is_listed_once(upheld, command):
    done = upheld(*command.split(), *FEW)
    assert (done.out + done.err).count("KeyError at store.py:7 in") == 1


@pytest.mark.usefixtures("store")
def test_the_json_has_a_command_that_explains_the_exception(upheld):
    result = json.loads(upheld("conform", "raft", "store.py", "--claim", "election_safety", "--json", *FEW).out)
    (raised,) = result["exceptions"]
    assert (raised["type"], raised["message"], raised["location"]) == ("KeyError", "'lost'", "store.py:7")
    assert result["not_applicable"][0]["observed"] == "no node recorded anything in 4 runs"
    explained = upheld(*shlex.split(raised["command"])[1:], *FEW).out
    assert "KeyError: 'lost' (store.py:7)" in explained
    assert "upheld replay" in explained


@pytest.mark.usefixtures("store")
@pytest.mark.parametrize(
    ("test", "status"),
    [
        pytest.param("def test(conform): conform('raft', 'store.py', claims='election_safety')", 1, id="failing"),
        pytest.param(
            "def test(conform): conform('linearizable-store', 'store.py', expect='refuted', exitfirst=True)",
            0,
            id="passing",
        ),
        pytest.param(
            "@pytest.mark.upheld(system='store.py@linearizable-store', runs=2)\ndef test(): ...", 1, id="marker"
        ),
    ],
)
def test_pytest_lists_an_exception_once(tmp_path, test, status):
    (tmp_path / "test_store.py").write_text(f"import pytest\n{test}\n")
    command = [sys.executable, "-m", "pytest", "-rN", "-Werror::UserWarning", "test_store.py"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, encoding="utf-8", check=False)
    assert (done.returncode, done.stdout.count(SHOWN)) == (status, 1), done.stdout


def test_run_names_the_claims_that_only_verify_tests(upheld, tmp_path):
    added = """
from upheld import Upheld
from upheld.claims.claim import Derived, Examination

CLAIMS = [
    *CLAIMS,
    Claim(id="cell.examined", statement="It holds.", by=Examination(examine=lambda *_: Upheld())),
    Claim(id="cell.derived", statement="It follows.", by=Derived(claims=("cell.examined",), checker=lambda _: Upheld())),
]
"""
    (tmp_path / "mine.py").write_text((ROOT / "examples" / "cell.py").read_text() + added)
    assert "cell.examined, cell.derived; use `upheld verify mine.py`" in upheld("run", "mine.py", *FEW).out
