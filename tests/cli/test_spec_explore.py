"""`upheld spec explore` reports deadlocks and coverage, and takes random runs."""

from __future__ import annotations

import json
from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

COUNTDOWN = """
from upheld.specs.protocols import Specification, action, eventually, final_states, invariant

class Countdown:
    def initial_states(self):
        return [2, 3]

    @action(fair="weak")
    def tick(self, state):
        return state - 1 if state else None
{}
SPEC = Specification(name="countdown", protocol=Countdown)
"""
INVARIANT = "    @invariant\n    def natural(self, state): return state >= 0\n"
GOAL = "    @eventually()\n    def over(self, state): return state == 0\n"
FINAL = "    @final_states\n    def is_final(self, state): return state == {}\n"
HELPER = "    def is_final(self, state): return state == 1\n"
INITIAL = "    def initial(self): return 1\n"
EMPTY = "    nobody = ()\n    @invariant('nobody')\n    def each(self, state, one): return False\n"
ENDLESS = "    def initial_states(self): return __import__('itertools').count()\n"
ABSTRACT = """    class Abstract:
        def initial(self): return 2
        @action
        def down(self, state): return state - 1
    abstraction = Abstract()
    def view(self, state): return state * state - 2
"""
IDLE = "    @action()\n    def idle(self, state): return state\n"
UP = "    @action()\n    def up(self, state): return state + 1\n    def within(self, state): return state < 4\n"


def write(members: str) -> str:
    name = f"countdown_{abs(hash(members))}.py"
    Path(name).write_text(COUNTDOWN.format(members))
    return name


@pytest.mark.parametrize(
    ("members", "options", "status", "text"),
    [
        pytest.param(
            INVARIANT, "", 0, "note: a state after 2 steps has no enabled action; --deadlock", id="deadlock is named"
        ),
        pytest.param(INVARIANT, "--details", 0, "   0  initial state: 2\n", id="details show its run"),
        pytest.param("", "--deadlock", 1, "After 2 steps there is a deadlock", id="option refutes"),
        pytest.param(FINAL.format(1), "", 1, "and the state is not final", id="is_final refutes"),
        pytest.param(FINAL.format(0), "", 0, "all 4 states", id="only a deadlock check"),
        pytest.param(INVARIANT + FINAL.format(1), "--no-deadlock", 0, "all 4 states", id="turned off"),
        pytest.param(INVARIANT + HELPER, "", 0, "mark it with @final_states", id="unmarked is_final"),
        pytest.param(INVARIANT + "    is_final = (1,)\n", "", 0, "all 4 states", id="attribute is_final"),
        pytest.param(INVARIANT + INITIAL, "", 0, "runs start only from initial()", id="both kinds of start"),
        pytest.param(
            INVARIANT + "    def within(self, state): return state < 3\n", "", 0, "from 1 initial", id="start outside"
        ),
        pytest.param(EMPTY, "", 3, "every invariant has an empty domain", id="only an empty domain"),
        pytest.param(INVARIANT + EMPTY, "", 0, "its domain 'nobody' is empty", id="one empty domain"),
        pytest.param(INVARIANT + ENDLESS, "--states 9", 3, "more than 9 initial states", id="too many starts"),
        pytest.param(INVARIANT + ENDLESS, "--timeout 0.02s", 3, "initial states timed out", id="slow starts"),
        pytest.param(ABSTRACT, "--refinement", 1, "view of an initial state is 7", id="foreign start"),
        pytest.param(IDLE, "--deadlock", 0, "idle never changed the state", id="stuttering is a step"),
        pytest.param(UP, "--deadlock", 0, "1 step led to states outside the bounds", id="bounds"),
        pytest.param(INVARIANT + GOAL, "", 0, "liveness was not checked (over); pass --liveness", id="skipped goal"),
        pytest.param(GOAL, "", 3, "or pass --deadlock or --liveness", id="nothing to check"),
        pytest.param(GOAL, "--liveness", 0, "has no enabled action", id="only a goal"),
        pytest.param(INVARIANT, "--states 2", 3, "--simulate", id="state limit"),
        pytest.param(INVARIANT, "--simulate --runs 9", 3, "9 random runs of up to 3 steps", id="simulation"),
        pytest.param(INVARIANT, "--simulate --runs 9 --accept unvisited", 0, "accepted without", id="accepted"),
        pytest.param("", "--simulate --deadlock", 1, "there is a deadlock", id="simulated deadlock"),
    ],
)
def test_status_and_output(members: str, options: str, status: int, text: str, upheld: Callable[..., Any]) -> None:
    result = upheld("spec", "explore", write(members), *options.split())
    assert (result.status, text in result.out) == (status, True), result.out


def test_json_has_the_run_to_a_deadlock_that_does_not_refute(upheld: Callable[..., Any]) -> None:
    (verdict,) = json.loads(upheld("spec", "explore", write(INVARIANT + GOAL), "--json").out)["verdicts"]
    assert (verdict["verdict"], verdict["run"]) == ("upheld", None)
    assert [each["state"] for each in verdict["deadlock"]["states"]] == [2, 1, 0]
    assert {each["name"]: each["treatment"] for each in verdict["coverage"]["entries"]} == {
        "tick": "checked",
        "deadlock": "ignored",
        "over": "ignored",
    }


@pytest.mark.parametrize(
    "options",
    [
        "--runs 5",
        "--depth 5",
        "--accept all",
        "--deadlock --no-deadlock",
        "--simulate --liveness",
        "--simulate --symmetry",
        "--simulate --fingerprints",
        "--simulate --jobs 2",
        "--simulate --states 9",
    ],
)
def test_an_option_without_effect_is_refused(options: str, upheld: Callable[..., Any]) -> None:
    result = upheld("spec", "explore", "two-phase", *options.split())
    assert result.status == 2
    assert [each for each in options.split() if each.startswith("--")][-1] in result.err


def test_jobs_fall_back_to_one_process_without_fork(upheld, monkeypatch):
    monkeypatch.setattr(import_module("upheld.cli.spec.explore"), "CAN_FORK", False)
    result = upheld("spec", "explore", "two-phase", "--jobs", "2")
    assert (result.status, "exploring in one process" in result.err) == (0, True)
