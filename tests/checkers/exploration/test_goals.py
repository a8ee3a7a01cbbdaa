"""Liveness verdicts at the bounds, without a trigger, and with mistakes in a property."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld.checkers.exploration import check_goals
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict
from upheld.histories.errors import UsageError
from upheld.specs.protocols import action, eventually, eventually_always, eventually_once, rules_of


def counter(mark: Any, goal: Callable[[int], Any], *, fair: Any = "weak", trigger: Any = None) -> Any:
    """Return a counter that leaves the bounds after 5."""

    class Counter:
        def initial(self) -> int:
            return 0

        def within(self, state: int) -> bool:
            return state <= 5

        @action(fair="weak")
        def start(self, state: int) -> int | None:
            return state + 1 if state < 5 else None

        @action(fair=fair)
        def tick(self, state: int) -> int | None:
            return state + 1 if state >= 5 else None

        def asked(self, state: int) -> Any:
            return trigger(state)

        @mark
        def done(self, state: int) -> Any:
            return goal(state)

    return rules_of(Counter())


def verdict_of(rules: Any, **limits: Any) -> Verdict:
    (result,) = check_goals(rules, **limits)
    return result.verdict


LEADS_TO = eventually(after="asked")


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        pytest.param(counter(eventually, lambda n: n > 9), Undecided, id="never true"),
        pytest.param(counter(eventually, lambda n: n < 2), Undecided, id="true only at first"),
        pytest.param(counter(eventually, lambda n: n <= 5), Undecided, id="false as soon as the run must leave"),
        pytest.param(counter(eventually, lambda n: n == 5, fair=""), Upheld, id="the run need not leave"),
        pytest.param(counter(eventually, lambda n: n >= 3), Upheld, id="true before and after leaving"),
        pytest.param(counter(eventually, lambda n: n > 9, fair=""), Refuted, id="stops within the bounds"),
        pytest.param(counter(eventually_once, lambda n: n == 2), Upheld, id="once, before leaving"),
        pytest.param(counter(eventually_once, lambda n: n == 6), Upheld, id="once, by the step that leaves"),
        pytest.param(counter(eventually_once, lambda n: n == 7), Undecided, id="once, too late"),
        pytest.param(counter(eventually_always, lambda n: n >= 3), Upheld, id="stable"),
        pytest.param(counter(eventually_always, lambda n: n % 3 != 1), Undecided, id="true for now, but has lapsed"),
        pytest.param(counter(eventually_always, lambda n: n >= 6), Undecided, id="not yet stable"),
        pytest.param(counter(LEADS_TO, lambda n: n == 3, trigger=lambda n: n == 1), Upheld, id="answered in time"),
        pytest.param(counter(LEADS_TO, lambda n: n == 3, trigger=lambda n: n == 4), Undecided, id="still waiting"),
    ],
)
def test_runs_that_leave_the_bounds(rules: Any, expected: type) -> None:
    verdict = verdict_of(rules)
    assert isinstance(verdict, expected)
    if isinstance(verdict, Undecided):
        assert "leaves the bounds" in verdict.reason
        assert "6  tick()" in verdict.reason
        assert [entry.name for entry in verdict.coverage.unchecked] == ["done"]


def test_a_trigger_that_never_holds_is_undecided() -> None:
    verdict = verdict_of(counter(LEADS_TO, lambda n: n == 3, trigger=lambda n: n < 0))
    assert isinstance(verdict, Undecided)
    assert verdict.is_vacuous
    assert "its trigger asked never holds" in verdict.coverage.unchecked[0].reason


def test_an_empty_domain_is_undecided() -> None:
    class Nobody:
        nodes = range(0)

        def initial(self) -> int:
            return 0

        @action
        def start(self, state: int) -> int:
            return 1

        @eventually("nodes")
        def done(self, state: int, node: int) -> bool:
            return False

    assert "its domain 'nodes' is empty" in str(verdict_of(rules_of(Nobody())))


def test_the_state_limit_applies() -> None:
    rules = counter(eventually_once, lambda n: n == 2)
    assert isinstance(verdict_of(rules, states_max=6), Upheld)
    assert "more than 5 states" in str(verdict_of(rules, states_max=5))


@pytest.mark.parametrize(
    ("rules", "problem"),
    [
        pytest.param(
            counter(eventually, lambda n: 1 / (2 - n) > 9), "property done raised ZeroDivisionError", id="raises"
        ),
        pytest.param(
            counter(eventually, lambda n: n != 2 or iter([])), "property done returned a list_it", id="iterator"
        ),
        pytest.param(counter(LEADS_TO, bool, trigger=lambda n: n != 2 or [False]), "trigger asked of", id="trigger"),
    ],
)
def test_a_mistake_names_the_rule_and_shows_the_run(rules: Any, problem: str) -> None:
    with pytest.raises(UsageError, match=problem) as raised:
        verdict_of(rules)
    assert str(raised.value).splitlines()[-2].strip() == "2  start()"


QUEUE = """
from upheld.specs.protocols import *

@weak_fairness(per="process")
class Queue:
    def __init__(self, processes: int = 2):
        self.processes = range(processes)

    def initial_states(self):
        return [("idle",) * len(self.processes), ("waiting",) * len(self.processes)]

    @action("processes")
    def serve(self, state, process):
        return put(state, process, "served") if process == 0 and state[process] == "waiting" else None

    @final_states
    def is_final(self, state):
        "Process 0 has no request."
        return "waiting" not in state[:1]

    def is_waiting(self, state, process):
        return state[process] == "waiting"

    @eventually("processes", after="is_waiting")
    def served(self, state, process):
        "A request is served."
        return state[process] == "served"

SPEC = Specification(name="queue", protocol=Queue)
"""


def test_each_process_has_a_verdict_even_without_invariants(upheld: Callable[..., Any]) -> None:
    Path("queue_spec.py").write_text(QUEUE)
    verdicts = json.loads(upheld("spec", "explore", "queue_spec.py", "--liveness", "--json").out)["verdicts"]
    assert "undecided" not in [each["verdict"] for each in verdicts]
    first, second = verdicts[-2:]
    assert [(each["about"], each["verdict"]) for each in (first, second)] == [
        ("served(0)", "upheld"),
        ("served(1)", "refuted"),
    ]
    story = second["anomaly"]["story"]
    assert "A request is served (process=1)." in story[0]
    assert "initial state: (waiting, waiting)" in story[1]
    assert story[-1].startswith("is_waiting(1) is true in the initial state, but served(1) is false")


def test_show_lists_fairness_formulas_and_initial_and_final_states(upheld: Callable[..., Any]) -> None:
    Path("queue_spec.py").write_text(QUEUE)
    shown = upheld("spec", "show", "queue_spec.py").out
    for part in (
        "weakly fair for each process: serve",
        "is_waiting(1) ~> served(1): A request is served (process=1).",
        "Initial states (2)",
        "is_final: Process 0 has no request.",
        "1 (waiting, waiting)",
        "2 serve(0) (final)",
    ):
        assert part in shown
