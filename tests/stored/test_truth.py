"""No public result that holds a verdict passes `assert` unless it is upheld."""

from __future__ import annotations

import inspect
import pydoc
import re
import sys
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest
from surface import DOCUMENTED, resolve

from upheld import Anomaly, Refuted, RefutedError, Undecided, UndecidedError, Upheld, Verdict
from upheld.checkers.consistency import ModelVerdict
from upheld.checkers.exploration import Simulation, explore, invariant_verdict, simulate
from upheld.checkers.verdict import verdict_name
from upheld.claims.applicability import NotApplicable
from upheld.claims.results import ClaimResult, ClaimResults, SystemResult
from upheld.histories.truth import require_upheld
from upheld.specs.protocols import action, invariant, rules_of
from upheld.usercode.blame import is_programming_error
from upheld.usercode.predicates import why_no_truth_value

COMMAND_RESULTS = (
    "checkers.exploration.check.PropertyResult",
    "claims.exhaustive.exhaust.ExhaustResult",
    "claims.exhaustive.world.ScheduleReplayResult",
    "claims.results.SystemResult",
    "claims.saved_failures.FailureReplay",
    "harness.maelstrom.world.MaelstromResult",
    "harness.servers.world.ServersResult",
    "harness.sql.world.SqlResult",
    "harness.threads.rerun.RerunResult",
)
"""The results of commands and worlds, which no public signature names."""

NOT_RESULTS = {"ConsistencyCheck", "IsolationCheck", "RecordedVerdict", "StoredRun", "StoredSearch"}
"""Checkers that remember their verdicts, and records of the store."""

HOLDS_VERDICT = re.compile(r"\b(Verdict|ClaimResult)\b")


def fields_of(kind: type) -> dict[str, str]:
    """Return the annotations of the public fields and properties of a class."""
    fields = {}
    for base in reversed(kind.__mro__):
        fields.update(inspect.get_annotations(base))
        for name, member in vars(base).items():
            if isinstance(member, property):
                fields[name] = getattr(member.fget, "__annotations__", {}).get("return")
    return {name: str(annotation) for name, annotation in fields.items() if not name.startswith("_")}


def reachable_classes() -> Iterator[type]:
    """Yield the public classes, and those that fields and return types lead to."""
    stack: list[Any] = [pydoc.locate(f"upheld.{name}") for name in COMMAND_RESULTS]
    assert None not in stack
    stack += [resolve(name) for name in DOCUMENTED]
    seen = set()
    while stack:
        found = stack.pop()
        is_definition = inspect.isclass(found) or inspect.isfunction(found)
        if not is_definition or found in seen or not found.__module__.startswith("upheld"):
            continue
        seen.add(found)
        if inspect.isclass(found):
            yield found
            stack += [member for name, member in vars(found).items() if name == "__call__" or name[0] != "_"]
            annotations = " ".join(fields_of(found).values())
        else:
            annotations = str(found.__annotations__.get("return"))
        namespace = vars(sys.modules[found.__module__])
        stack += [namespace.get(word) for word in re.findall(r"\w+", annotations)]


def holds_verdict(kind: type) -> bool:
    return any(
        name in {"verdict", "verdicts"} or (HOLDS_VERDICT.search(annotation) and "Callable" not in annotation)
        for name, annotation in fields_of(kind).items()
    )


@pytest.fixture(scope="module")
def result_types() -> list[type]:
    return [kind for kind in reachable_classes() if holds_verdict(kind) and kind.__name__ not in NOT_RESULTS]


def row(verdict: str, *, variant: str = "reference", required: bool = True) -> ClaimResult:
    about = {"id": "a.b", "chapter": "", "system": "", "kind": "always", "statement": ""}
    return ClaimResult(**about, variant=variant, verdict=verdict, required=required, reason="why")


def asserted(result: object) -> str:
    """Return "upheld" if the result is true, or else the verdict that its error names."""
    try:
        assert result
    except TypeError as error:
        return {RefutedError: "refuted", UndecidedError: "undecided"}[type(error)]
    return "upheld"


def test_every_result_type_has_a_truth_value(result_types: list[type]) -> None:
    assert {"StressResult", "SuiteResult", "GoalResult", "Assessment"} <= {kind.__name__ for kind in result_types}
    assert [kind for kind in result_types if not hasattr(kind, "__bool__")] == []


@pytest.mark.parametrize("verdict", [Upheld(), Refuted(Anomaly("lost", "why")), Undecided("why")], ids=verdict_name)
def test_only_an_upheld_result_is_true(result_types: list[type], verdict: Verdict) -> None:
    name = verdict_name(verdict)
    others = (
        "claims.saved_failures.FailureReplay",
        "harness.threads.rerun.RerunResult",
        "specs.consistency.lattice.Conclusion",
    )
    for kind in (*result_types, *(pydoc.locate(f"upheld.{each}") for each in others)):
        stub = type("Stub", (SimpleNamespace,), {"__bool__": kind.__bool__, "__str__": lambda _: "why"})
        result = stub(
            id="", reason="why", story=(), not_applicable=[], claims=[row(name)], verdicts=[Upheld(), verdict]
        )
        result.outcome = result.word = name
        result.result = SimpleNamespace(verdict=verdict)
        result.verdict = name if fields_of(kind).get("verdict") == "str" else verdict
        result.results = result.claims
        result.nearby = result.outdated = result.replay = result.differs = None
        result.deciding = {"a.b": verdict}
        result.because = "why"
        result.checked = result.replayed = ModelVerdict(verdict, "")
        assert asserted(result) == name, kind
        if name != "upheld":
            assert_failure_is_plain(result)


def assert_failure_is_plain(result: object) -> None:
    """Assert that the error begins with the violation or the reason, and that pytest shows only this frame."""
    with pytest.raises(TypeError, match=r"^why") as failure:
        bool(result)
    assert [entry.name for entry in failure.traceback.filter(failure)] == ["assert_failure_is_plain"]


def test_only_a_refuted_verdict_fails_an_assertion() -> None:
    assert Upheld()
    for verdict in (Refuted(Anomaly("lost", "why")), Undecided("why")):
        assert asserted(verdict) == verdict_name(verdict)
        assert_failure_is_plain(verdict)
    assert issubclass(RefutedError, AssertionError)
    assert not issubclass(UndecidedError, AssertionError)


@pytest.mark.parametrize("verdict", [Refuted(Anomaly("lost", "why")), Undecided("why")], ids=verdict_name)
def test_a_failing_verdict_in_the_code_under_test(verdict: Verdict) -> None:
    assert why_no_truth_value(verdict).startswith("returned a result that is not upheld")
    try:
        bool(verdict)
    except TypeError as error:
        raised = error
    assert is_programming_error(raised, Unchecked)


@pytest.mark.parametrize(
    ("rows", "of_system", "of_list"),
    [
        pytest.param([], "undecided", "undecided", id="no claims"),
        pytest.param([row("upheld")], "upheld", "upheld", id="upheld"),
        pytest.param([row("undecided"), row("refuted")], "refuted", "refuted", id="most severe"),
        pytest.param([row("upheld"), row("refuted", required=False)], "upheld", "refuted", id="optional claim"),
        pytest.param([row("upheld", required=False)], "upheld", "upheld", id="only an upheld optional claim"),
        pytest.param([row("refuted", required=False)], "refuted", "refuted", id="only a refuted optional claim"),
        pytest.param([row("upheld"), row("refuted", variant="as-written")], "upheld", "refuted", id="two variants"),
        pytest.param([row("refuted", variant="as-written")], "refuted", "refuted", id="no reference"),
    ],
)
def test_several_claims(rows: list[ClaimResult], of_system: str, of_list: str) -> None:
    assert asserted(SystemResult(claims=rows, groups=[])) == of_system
    assert asserted(ClaimResults(rows)) == of_list


def test_a_claim_that_may_apply_prevents_a_pass() -> None:
    untested = NotApplicable(id="a.c", statement="", tier="", reason="", is_undecided=True)
    assert asserted(SystemResult(claims=[row("upheld")], groups=[], not_applicable=[untested])) == "undecided"


class Unchecked:
    top = 3

    def initial(self) -> int:
        return 0

    @action
    def count(self, state: int) -> int | None:
        return state + 1 if state < self.top else None


class Safe(Unchecked):
    @invariant
    def is_small(self, state: int) -> bool:
        return state <= 3


class Unsafe(Safe):
    top = 4


class Idle(Safe):
    top = 0


@pytest.mark.parametrize(
    ("protocol", "options", "expected"),
    [
        pytest.param(Safe, {}, "upheld", id="safe"),
        pytest.param(Unsafe, {}, "refuted", id="violated invariant"),
        pytest.param(Unchecked, {"deadlock": True}, "refuted", id="deadlock"),
        pytest.param(Safe, {"states_max": 1}, "undecided", id="cut short"),
        pytest.param(Unchecked, {}, "undecided", id="no invariant"),
        pytest.param(Idle, {}, "undecided", id="no step"),
    ],
)
def test_an_exploration_agrees_with_its_verdict(protocol: type, options: dict[str, Any], expected: str) -> None:
    rules = rules_of(protocol())
    result = explore(rules, **options)
    assert asserted(result) == verdict_name(invariant_verdict(rules, result)) == expected


def test_a_simulation_without_a_counterexample_is_undecided() -> None:
    assert asserted(simulate(rules_of(Safe()), Simulation(runs=2, depth=5))) == "undecided"


@pytest.mark.parametrize("verdict", ["refuted", "undecided"])
def test_a_message_cannot_control_the_terminal(verdict):
    with pytest.raises(TypeError) as raised:
        require_upheld(verdict, "holds failed:\n  got \x1b[2J")
    assert str(raised.value).startswith("holds failed:\n  got \\x1b[2J\n")
