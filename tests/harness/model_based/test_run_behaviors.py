"""The verdicts, coverage and explanations of model-based tests, and Python specifications as their source."""

from __future__ import annotations

from itertools import count

import pytest

from upheld import Refuted, Undecided, Upheld
from upheld.harness.model_based.engine.run import Options, run_behaviors
from upheld.harness.model_based.sources.python_source import PythonSource
from upheld.histories.errors import UsageError
from upheld.specs.protocols import Immutable, action, replace, rules_of
from upheld.usercode.stopping import RunControl

from .graphs import Table, Walker

CHAIN = Table([(0, "a", 1), (1, "a", 2), (2, "b", 3), (9, "c", 9)])


class Tank(Immutable):
    level: int
    name: str = "tank"


class Filling:
    amounts = (1, 2)

    def initial_states(self):
        return [Tank(0), Tank(1)]

    def within(self, state):
        return state.level <= 4

    @action("amounts")
    def fill(self, state, amount):
        return replace(state, level=state.level + amount)

    @action()
    def look(self, state):
        return state


class Pump:
    def __init__(self, level_max=9):
        self.level_max = level_max

    def start(self, arguments):
        self.level = arguments["level"]
        return self.step("look", {})

    def step(self, _action, arguments):
        self.level = min(self.level + arguments.get("amount", 0), self.level_max)
        return {"level": self.level, "name": "tank"}

    def close(self):
        pass


def test_a_protocol_gives_named_arguments_and_stays_within_its_bounds() -> None:
    source = PythonSource(rules_of(Filling()))
    assert source.initial() == [("init", {"level": 0}, Tank(0)), ("init", {"level": 1}, Tank(1))]
    assert source.transitions(Tank(3)) == [("fill", {"amount": 1}, Tank(4)), ("look", {}, Tank(3))]
    assert source.variables(7) == {"state": 7}
    verdict = run_behaviors(source, Pump()).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.method.endswith("covering all 12 transitions")
    assert ("bound", "fill", "ignored") in [(each.kind, each.name, each.treatment) for each in verdict.coverage]


def test_the_explanation_has_the_steps_their_changes_and_the_difference() -> None:
    verdict = run_behaviors(PythonSource(rules_of(Filling())), Pump(level_max=3)).verdict
    assert verdict.anomaly.explanation == (
        "At step 2 the state of the implementation differs from the specification.",
        "   0  init(level=1)",
        "   1  fill(amount=1)",
        "          level 1 → 2",
        "   2  fill(amount=2)",
        "          level 2 → 4",
        "Differences:",
        "  level: expected 4, got 3",
    )


@pytest.mark.parametrize("paths", ["cover", "random"])
@pytest.mark.parametrize(
    ("result", "problem"),
    [
        pytest.param(lambda: 1 // 0, "raised ZeroDivisionError", id="exception"),
        pytest.param(lambda: Tank([]), "cannot be hashed|unhashable|not hashable", id="unhashable state"),
        pytest.param(lambda numbers=count(): Tank(next(numbers) % 2), "not deterministic", id="nondeterminism"),  # noqa: B008
    ],
)
def test_a_slip_in_the_specification_is_a_usage_error_with_its_run(result, problem, paths) -> None:
    class Slipping(Filling):
        def look(self, state):
            return result() if state.level == 3 else state

    with pytest.raises(UsageError, match=f"(?s)the action look.*({problem}).*fill\\(2\\)"):
        run_behaviors(PythonSource(rules_of(Slipping())), Pump(), Options(paths=paths))


@pytest.mark.parametrize(
    ("reports", "options", "expected", "text"),
    [
        pytest.param(
            ["shown", "hidden"], {}, Upheld, "action c: never played, because it is not enabled", id="complete"
        ),
        pytest.param(["shown"], {}, Undecided, "variable hidden: never reported", id="variable missing"),
        pytest.param(["shown"], {"ignore": ["hidden"]}, Upheld, "", id="variable ignored"),
        pytest.param([], {"ignore": ["shown", "hidden"]}, Undecided, "no variable was compared", id="all ignored"),
        pytest.param([], {"accept": ["all"]}, Undecided, "no variable was compared", id="all accepted"),
        pytest.param(
            ["shown", "hidden"], {"paths": "random", "steps": 2}, Undecided, "action b: never played", id="short"
        ),
        pytest.param(
            ["shown", "hidden"], {"paths": "random", "steps": 2, "accept": ["b", "c"]}, Upheld, "", id="accepted"
        ),
        pytest.param(["shown", "hidden"], {"paths": "random"}, Upheld, "", id="random behaviors reach everything"),
        pytest.param(["shown", "hidden"], {"states_max": 3}, Undecided, "pass --paths random", id="state limit"),
        pytest.param(["shown", "hidden"], {"states_max": 4}, Upheld, "", id="at the state limit"),
    ],
)
def test_the_verdict_on_a_correct_implementation(reports, options, expected, text) -> None:
    verdict = run_behaviors(CHAIN, Walker(CHAIN, reports=reports), Options(behaviors=3, **options)).verdict
    assert isinstance(verdict, expected)
    assert text in str(verdict)


def test_the_time_limit_leaves_a_correct_implementation_undecided() -> None:
    verdict = run_behaviors(CHAIN, Walker(CHAIN), control=RunControl(time_limit_s=0)).verdict
    assert isinstance(verdict, Undecided)
    assert "time limit of 0 s" in str(verdict)


def test_a_variable_that_is_only_sometimes_reported_is_unchecked() -> None:
    walker = Walker(CHAIN)
    walker.report = lambda: {"hidden": 0} | ({"shown": walker.state} if walker.state else {})
    assert "variable shown: in only 3 of 4 reports" in run_behaviors(CHAIN, walker).verdict.reason


def test_a_specification_without_steps_is_never_upheld() -> None:
    table = Table([(5, "a", 5)])
    assert "no step was played" in run_behaviors(table, Walker(table), Options(accept=["all"])).verdict.reason


def test_a_mismatch_shows_each_acceptable_state() -> None:
    table = Table([(0, "a", 1), (0, "a", 2)])
    lines = run_behaviors(table, Walker(table, choose=sum)).verdict.anomaly.explanation
    assert "None of the 2 acceptable states matches." in lines
    assert {"  shown: expected 1, got 3", "  shown: expected 2, got 3"} < set(lines)


def test_recorded_behaviors_end_where_the_implementation_takes_another_branch() -> None:
    edges = [(0, "a", 1), (0, "a", 2), (1, "b", 3), (2, "b", 4)]
    table = Table(edges, recorded=[[("a", 1), ("b", 3)], [("a", 2), ("b", 4)]])
    walker = Walker(table, choose=max)
    verdict = run_behaviors(table, walker).verdict
    assert isinstance(verdict, Upheld)
    assert walker.runs == [["a"], ["a", "b"]]
    assert verdict.method == "playing 3 steps in 2 recorded behaviors, covering 2 of 4 transitions in the traces"
    refuted = run_behaviors(table, Walker(table, choose=max, refuses=lambda _, run: "b" in run)).verdict
    assert isinstance(refuted, Refuted)
    assert refuted.notes[0] == "found in trace1"


def test_a_recorded_step_does_not_refute_if_another_candidate_may_disallow_it() -> None:
    table = Table([(0, "a", 1), (0, "a", 11), (11, "b", 3)], modulus=10, recorded=[[("a", 1)], [("a", 11), ("b", 3)]])
    verdict = run_behaviors(table, Walker(table, reports=["shown"]), Options(ignore=["hidden"])).verdict
    assert "step inconclusive" in verdict.reason


def test_progress_names_the_phase() -> None:
    seen = []
    run_behaviors(CHAIN, Walker(CHAIN, refuses=lambda _, run: "b" in run), on_progress=seen.append)
    assert (str(seen[0]), str(seen[-1])) == ("enumerating: 1 states", "shrinking")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param({"paths": "all"}, "'cover' or 'random'", id="unknown paths"),
        pytest.param({"steps": 0}, "steps must be at least 1", id="no steps"),
        pytest.param({"ignore": "hidden"}, "collection of names", id="a string of names"),
        pytest.param({"ignore": ["hiden"]}, "hidden", id="unknown variable"),
    ],
)
def test_an_invalid_option_is_a_usage_error(options, message) -> None:
    with pytest.raises(UsageError, match=message):
        run_behaviors(CHAIN, Walker(CHAIN), Options(**options))
