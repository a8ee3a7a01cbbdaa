"""`upheld spec test` and the `spec_test` fixture: a bug is found, shrunk, saved and replayed, from each kind of source."""

from __future__ import annotations

import json
import shutil
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from upheld.cli.spec import test as command_module
from upheld.platforms import shell
from upheld.testing.model_based import SpecTest

Upheld = Callable[..., Any]

FILES = {
    "mailbox_spec.py": """
from enum import Enum
from upheld.specs.protocols import Immutable, Specification, action

class Color(Enum):
    RED = 1

class Letter(Immutable):
    size: int
    color: Color

class State(Immutable):
    total: int = 0

class Mailbox:
    letters = (Letter(1, Color.RED), Letter(2, Color.RED))

    def __init__(self, most=4):
        self.most = most

    def initial(self):
        return State()

    @action("letters")
    def post(self, state, letter):
        return State(state.total + letter.size) if state.total + letter.size <= self.most else None

SPEC = Specification(name="mailbox", protocol=Mailbox)
""",
    "mailbox_driver.py": """
from pathlib import Path
from mailbox_spec import Color, Letter

class Box:
    total = 0

    def post(self, letter):
        print("posting")
        assert isinstance(letter, dict) or (isinstance(letter, Letter) and letter.color is Color.RED)
        size = letter["size"] if isinstance(letter, dict) else letter.size
        self.total = min(self.total + size, int(Path(__file__).with_name("capacity").read_text()))

    def state(self):
        return {"total": self.total}
""",
    "serve.py": """
import json, sys
capacity = int(open("capacity").read())
for line in sys.stdin:
    request = json.loads(line)
    print(line, end="", file=open("requests", "a"))
    print("now at", request["type"], file=sys.stderr)
    total = 0 if request["type"] == "start" else min(total + request["arguments"]["letter"]["size"], capacity)
    print(json.dumps({"state": {"total": total}}), flush=True)
""",
    "sizes.py": "def labels(action, before, after):\n    return {'letter': {'size': after['total'] - before['total']}}\n",
    "graph.dot": "\n".join(
        [
            "strict digraph DiskGraph {",
            "subgraph cluster_graph {",
            '0 [label="total = 0",style = filled]',
            *(f'{n - 2} -> {n} [label="Post"];\n{n} [label="total = {n}"];' for n in (2, 4)),
            "}",
            "}",
        ]
    ),
    "traces/a.itf.json": json.dumps(
        {
            "vars": ["total", "mbt::actionTaken", "mbt::nondetPicks"],
            "states": [
                {
                    "total": {"#bigint": str(total)},
                    "mbt::actionTaken": "post" if total else "init",
                    "mbt::nondetPicks": {
                        "letter": {"tag": "Some", "value": {"size": 2}} if total else {"tag": "None", "value": {}}
                    },
                }
                for total in (0, 2, 4)
            ],
        }
    ),
    "capacity": "3",
}
SOURCES = {"python": ["mailbox_spec.py"], "itf": ["traces"], "tlc": ["graph.dot", "--labels", "sizes.py"]}
COMMAND = [sys.executable, "-IS", "serve.py"]
DRIVERS = {"class": ["--driver", "mailbox_driver.py"], "process": ["--", *COMMAND]}


def forget_modules() -> None:
    for name in [name for name in sys.modules if name.startswith(("mailbox_", "sizes"))]:
        del sys.modules[name]


@pytest.fixture(autouse=True)
def project(tmp_path: Path) -> Iterator[None]:
    (tmp_path / "traces").mkdir()
    for name, content in FILES.items():
        (tmp_path / name).write_text(content)
    yield
    forget_modules()


@pytest.mark.sampled
@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.parametrize("source", SOURCES)
def test_a_bug_is_found_and_replayed_until_it_is_fixed(source: str, driver: str, upheld: Upheld) -> None:
    command = ["spec", "test", "--json", *SOURCES[source], *DRIVERS[driver]]
    result = upheld(*command)
    found = json.loads(result.out)
    assert (result.status, len(found["counterexample"])) == (1, 3)
    assert "  total: expected 4, got 3" in found["anomaly"]["story"]
    assert ("  now at step" in found["anomaly"]["story"]) is (driver == "process")
    forget_modules()
    again = upheld(*shell.split(found["replay"])[1:], "--json")
    assert (again.status, json.loads(again.out)["anomaly"]) == (1, found["anomaly"])
    Path("capacity").write_text("9")
    assert [upheld("replay", "latest").status, upheld(*command).status] == [0, 0]


def test_a_process_never_receives_the_expected_state(upheld: Upheld) -> None:
    assert upheld("spec", "test", "mailbox_spec.py", *DRIVERS["process"]).status == 1
    letters = [{"tag": "Letter", "size": size, "color": "RED"} for size in (1, 2)]
    allowed = [{"type": "step", "action": "post", "arguments": {"letter": letter}} for letter in letters]
    for line in Path("requests").read_text().splitlines():
        assert json.loads(line) in [{"type": "start", "arguments": {}}, *allowed]


def test_the_other_commands_open_a_saved_failure(upheld: Upheld) -> None:
    found = json.loads(upheld("spec", "test", "mailbox_spec.py", *DRIVERS["class"], "--json").out)
    assert "refuted: mailbox most=4 (mismatch)" in upheld("runs").out
    assert "total: expected 4, got 3" in upheld("show", "latest").out
    assert upheld("report", "latest").status == 0
    assert "total: expected 4, got 3" in Path("report.html").read_text()
    promised = (Path(__file__).parents[2] / "docs" / "json.md").read_text() + str(command_module.__doc__)
    assert [field for field in found if f"`{field}`" not in promised] == []


@pytest.mark.slow
def test_a_failure_replays_after_the_project_has_moved_and_lost_its_specification(
    upheld: Upheld, tmp_path: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    upheld("spec", "test", "mailbox_spec.py", *DRIVERS["process"])
    Path("mailbox_spec.py").unlink()
    forget_modules()
    moved = shutil.copytree(tmp_path, tmp_path_factory.mktemp("elsewhere") / "project", symlinks=True)
    Path("serve.py").unlink()
    result = upheld("replay", moved / "runs" / "latest" / "behavior.json")
    assert result.status == 1
    assert "post(letter=Letter(size=2, color=" in result.out
    assert "the plan runs" in result.err


@pytest.mark.parametrize("change", [{"steps": []}, {"format": 2}, {"driver": "", "command": []}, {"interface": 1}])
def test_a_damaged_plan_is_a_usage_error(change: dict[str, Any], upheld: Upheld) -> None:
    upheld("spec", "test", "mailbox_spec.py", *DRIVERS["class"])
    [plan] = Path("runs/spec-test").glob("*/behavior.json")
    plan.write_text(json.dumps(json.loads(plan.read_text()) | change))
    assert upheld("replay", "latest").status == 2


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("mailbox_spec.py", "pass a driver"),
        ("mailbox_spec.py --driver mailbox_driver.py -- ./x", "not both"),
        ("mailbox_spec.py mailbox_driver.py -- ./x", "goes after --driver"),
        ("mailbox_spec.py --driver sizes.py", "no class with a method `state`"),
        ("mailbox_spec.py --driver mailbox_driver.py:Bx", "has no 'Bx'; it defines Box"),
        ("mailbox_spec.py --driver nowhere.py", "no such file"),
        ("mailbox_spec.py --behaviors 5 -- ./x", "--behaviors has no effect"),
        ("mailbox_spec.py --seed 5 -- ./x", "--seed has no effect"),
        ("mailbox_spec.py --paths random --states 5 -- ./x", "--states has no effect"),
        ("mailbox_spec.py --paths all -- ./x", "must be 'cover' or 'random'"),
        ("mailbox_spec.py --labels sizes.py -- ./x", "--labels has no effect"),
        ("mailbox_spec.py --step-timeout 0 -- ./x", "must be a positive number"),
        ("traces --paths random -- ./x", "--paths has no effect on ITF traces"),
        ("graph.dot --bounds most=2 -- ./x", "--bounds has no effect on a TLC graph"),
        ("sizes.py -- ./x", "has no 'SPEC'"),
        ("Mailbox.tla -- ./x", "Mailbox.tla: no such file"),
        ("capacity -- ./x", "unknown kind of specification"),
        ("two-phse -- ./x", "did you mean two-phase"),
    ],
)
def test_a_wrong_command_line_says_what_to_do(arguments: str, message: str, upheld: Upheld) -> None:
    result = upheld("spec", "test", *arguments.split())
    assert (result.status, result.out) == (2, "")
    assert message in result.err


@pytest.mark.parametrize(
    ("specification", "options"),
    [
        pytest.param("mailbox_spec.py", {"driver": "mailbox_driver.py", "paths": "random"}, id="python"),
        pytest.param("traces", {"command": shell.join(COMMAND)}, id="itf"),
        pytest.param("graph.dot", {"driver": "mailbox_driver.py:Box", "labels": "sizes.py:labels"}, id="tlc"),
    ],
)
@pytest.mark.sampled
def test_the_fixture_fails_with_a_command_that_replays(
    specification: str, options: dict[str, Any], spec_test: SpecTest, tmp_path: Path, upheld: Upheld
) -> None:
    options = {**options, "folder": tmp_path, "store": tmp_path / "saved"}
    options |= {"behaviors": 20} if "paths" in options else {}
    with pytest.raises(pytest.fail.Exception, match="total: expected 4, got 3") as failure:
        spec_test(specification, **options)
    replay = shell.split(str(failure.value).splitlines()[-1])[1:]
    assert upheld(*replay).status == 1
    spec_test(specification, **options, expect="refuted")
    Path("capacity").write_text("9")
    assert upheld(*replay).status == 0
    spec_test(specification, **options)


@pytest.mark.parametrize(
    "value",
    ["2**70", "float('inf')", "b'\\xff'", "frozenset({(1, 'é'), ()})", "Letter(1, Color.RED)", "(None, True, 1.5)"],
)
def test_a_replay_passes_the_same_arguments(value: str, upheld: Upheld) -> None:
    Path("mailbox_values.py").write_text(f"""
from mailbox_spec import *

class Any(Mailbox):
    letters = [{value}]

    def post(self, state, letter):
        return State(1)

class Driver:
    def post(self, letter):
        assert letter != Any.letters[0] or type(letter) is not type(Any.letters[0])

    def state(self):
        return {{"total": 0}}
""")
    assert upheld("spec", "test", "mailbox_values.py:Any", "--driver", "mailbox_values.py").status == 1
    forget_modules()
    assert json.loads(upheld("replay", "latest", "--json").out)["anomaly"]["kind"] == "raised"
    assert upheld("show", "latest").status == 0


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("members", "kind", "sign"),
    [
        pytest.param({"state": lambda self: self.totl}, "raised", "before the first step", id="typo in state"),
        pytest.param({"total": 7}, "mismatch", "before the first step", id="wrong start"),
        pytest.param({"post": lambda self, letter: letter.sise}, "raised", "with AttributeError", id="typo in a step"),
    ],
)
def test_a_mistake_in_the_driver_is_not_the_expected_refutation(
    members: dict[str, Any], kind: str, sign: str, spec_test: SpecTest, tmp_path: Path
) -> None:
    correct = {"total": 0, "post": lambda self, letter: None, "state": lambda self: {"total": self.total}}
    driver = type("Driver", (), correct | members)
    with pytest.raises(pytest.fail.Exception, match=f"{sign}.*expect='{kind}'"):
        spec_test("mailbox_spec.py", driver, folder=tmp_path, expect="refuted")
    spec_test("mailbox_spec.py", driver, folder=tmp_path, expect=kind)
    with pytest.raises(pytest.fail.Exception, match="of the kind 'refused'"):
        spec_test("mailbox_spec.py", driver, folder=tmp_path, expect="refused")
