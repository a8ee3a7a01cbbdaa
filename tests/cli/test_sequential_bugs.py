"""All worlds take their calls from one source, so each finds every sequential bug with its default search."""

import json
import runpy
from pathlib import Path

import pytest

from upheld import exercise
from upheld.harness.campaigns.explainer import Explainer

FILE = Path(__file__).parent / "subjects" / "sequential_bugs.py"
SUBJECTS = runpy.run_path(str(FILE))
EXPECTED = {kind.__name__: "refuted" for kind in SUBJECTS["Correct"].__subclasses__()} | {"Correct": "upheld"}
COMMANDS = {
    "conform": ("implementation({})", "conform linearizable-store {} --exitfirst"),
    "stress": ("partial(shared, {})", "stress {} --model kv"),
    "service": ("service({})", "run {}"),
}
"""The subject for a store, and the command for that subject."""


def exercised(name):
    store, apply = SUBJECTS["shared"](SUBJECTS[name]), SUBJECTS["apply"]
    verdict = exercise(
        lambda call: apply(store, call.action, call.key, call.argument),
        "kv",
        actions=SUBJECTS["ACTIONS"],
        operations=30,
    )
    return type(verdict).__name__.lower()


@pytest.mark.slow
@pytest.mark.parametrize("name", EXPECTED)
@pytest.mark.parametrize("world", ["exercise", *COMMANDS])
def test_every_world_refutes_every_bug_and_upholds_the_correct_store(world, name, upheld, monkeypatch):
    if world == "exercise":
        assert exercised(name) == EXPECTED[name]
        return
    monkeypatch.setattr(Explainer, "shrink", lambda *_, **__: None)
    subject, command = COMMANDS[world]
    path = Path(f"{world}_{name}.py")
    path.write_text(f"{FILE.read_text(encoding='utf-8')}\nSUBJECT = {subject.format(name)}\n", encoding="utf-8")
    result = upheld(*command.format(f"{path}:SUBJECT").split(), "--jobs", 1, "--json")
    assert json.loads(result.out)["verdict"] == EXPECTED[name], result


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "is_noted"), [(0, True), (8, False)])
def test_a_short_campaign_says_if_it_left_out_the_edge_cases(seed, is_noted, upheld):
    path = Path(f"short_{seed}.py")
    path.write_text(f"{FILE.read_text(encoding='utf-8')}\nSUBJECT = service(Correct)\n", encoding="utf-8")
    result = upheld("run", f"{path}:SUBJECT", "--jobs", 1, "--runs", 2, "--seed", seed)
    assert (result.status, "edge cases not tried" in result.out) == (0, is_noted), result
