"""A user's node against the user's specification: verdicts, coverage, and errors in the user's code."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from types import FunctionType
from typing import Any

import pytest

from upheld.checkers.assess import Linearizable
from upheld.checkers.traces import refines
from upheld.harness.campaigns.determinism_jobs import DeterminismChecks
from upheld.harness.campaigns.store import Store

SOURCE = """
from upheld import *
from upheld.harness.plan import PlannedOperation
from upheld.harness.workloads import Usage
from upheld.specs.protocols import action, invariant, step

class Add(Request, frozen=True):
    pass

class Halt(Exception):
    pass

class Counter(SequentialNode):
    count = {first}

    async def handle(self, sender, message):
        {handler}  # handler
        self.count += {increment}
        self.out.note("committed", count=self.count, seen=[self.count], by={{1: sender}})
        self.out.send(sender, Reply(message.msg_id))

class Broken(Counter):
    async def handle(self, sender, message):
        len(1)

class Client(SequentialClient):
    async def perform(self, invocation):
        await self.call("n1", Add(0))
        return "ok", None

class Counting:
    def initial_states(self):
        return [0, 10]

    @action()
    def add(self, count):
        {action}  # action
        return count + 1

    @action()
    def reset(self, count):
        return 0

    @invariant
    def is_natural(self, count):
        {invariant}  # invariant
        return count >= 0

class Notes:
    protocol = Counting()

    def steps(self, event, count):
        if event["kind"] == "committed":
            {steps}  # steps
            yield {step}
        else:
            {others}

    def expected_fields(self, event, count):
        return {expected}

    {member}  # member

def no_exceptions(evidence):
    return Refuted(Anomaly("exception", evidence.exceptions)) if evidence.exceptions else Upheld()

MAP = Notes()
ADDS = Usage(lambda stage, rng: [PlannedOperation(0, at, "add", node="n1") for at in (1, 2)])
VARIANT = Variant(nodes=Counter, client=Client, workloads={{"adds": ADDS}}, runs=2, mutants=(Broken,))
SYSTEM = System(name="own", variants={{"reference": VARIANT}}, budget=Budget(), sizes=(1,))
BY = Trials({checker}, system="own", workload="adds", faults="calm")
CLAIMS = (Claim(id="own.refines", statement="It counts.", by=BY),)
SCOPES = (Scope(name="two", bounds={{"timers": 0}}, clients=[[Invocation("add")] * 2]),)
"""
DEFAULTS = {
    **dict.fromkeys(("handler", "action", "invariant", "steps", "member"), "pass"),
    "first": 0,
    "increment": 1,
    "step": 'step("add")',
    "others": "yield []",
    "expected": '{"count": count}',
    "checker": "Refines(MAP)",
}
COMMANDS = {
    "run": ("run", "--runs", 2, "--executor", "inline"),
    "verify": ("verify", "--variant", "reference", "--runs", 2, "--executor", "inline"),
    "exhaust": ("exhaust",),
}
Call = Callable[..., Any]
in_run_and_exhaust = pytest.mark.parametrize("command", ["run", "exhaust"])


@pytest.fixture
def call(upheld: Call, monkeypatch: pytest.MonkeyPatch) -> Call:
    """Write the system with some parts replaced, and run a command on it."""
    monkeypatch.setattr(DeterminismChecks, "require", lambda *_: None)  # it starts a process

    def call(command: str, *options: object, file: str = "own.py", **parts: object) -> Any:
        Path(file).write_text(SOURCE.format(**DEFAULTS | parts))
        name, *usual = COMMANDS.get(command, (command,))
        return upheld(name, file, *usual, *options) if name != "replay" else upheld(name, "latest", file)

    return call


def line_of(part: str) -> int:
    return next(number for number, line in enumerate(SOURCE.splitlines(), 1) if line.endswith(f"# {part}"))


@in_run_and_exhaust
@pytest.mark.parametrize(
    ("parts", "status"),
    [
        pytest.param({}, 0, id="correct"),
        pytest.param({"increment": 2}, 1, id="wrong field"),
        pytest.param({"first": 5}, 1, id="no initial state fits"),
        pytest.param({"step": "[]", "expected": "{}"}, 3, id="no step"),
        pytest.param({"step": "[]", "increment": 0}, 3, id="fields but no step"),
    ],
)
@pytest.mark.slow
def test_the_verdict(call: Call, command: str, parts: dict[str, Any], status: int) -> None:
    result = call(command, **parts)
    assert result.status == status, result.out + result.err
    assert ("no event is a step" in " ".join(result.out.split())) == (status == 3)


@pytest.mark.long
@in_run_and_exhaust
@pytest.mark.parametrize("first", [0, 10])
def test_a_run_may_begin_in_any_initial_state(call: Call, command: str, first: int) -> None:
    assert call(command, *["--details"] * (command == "run"), first=first).status == 0


@pytest.mark.long
@in_run_and_exhaust
@pytest.mark.parametrize(("seen", "status"), [("[count]", 0), ("(count,)", 0), ("[count, 0]", 1)])
def test_a_noted_list_or_dictionary_equals_the_specifications(call: Call, command: str, seen: str, status: int) -> None:
    assert call(command, expected=f'{{"seen": {seen}, "by": {{1: "c0"}}}}').status == status


@pytest.mark.long
@in_run_and_exhaust
def test_an_unlogged_step_may_precede_an_event_that_did_not_need_it(call: Call, command: str) -> None:
    member = 'def unlogged_steps(self, event, count): return [step("add")] * (event["kind"] == "start" and count < 3)'
    assert call(command, first=2, member=member).status == 0


@pytest.mark.slow
def test_a_refutation_names_the_line_of_the_saved_trace(call: Call) -> None:
    number = int(call("run", increment=2).out.partition("(trace, line ")[2].partition(")")[0])
    lines = Store(Path("runs")).find("latest") / "trace.jsonl"
    assert json.loads(lines.read_text().splitlines()[number - 1])["fields"]["count"] == 2


@pytest.mark.long
@pytest.mark.parametrize("command", COMMANDS)
def test_an_action_that_no_run_took_is_in_the_coverage(call: Call, command: str) -> None:
    assert "not tested by own.refines: no run took the action reset" in call(command).out
    printed = json.loads(call(command, "--json").out)
    (claim,) = printed.get("searches", [printed])[0]["claims"]
    actions = {each["name"]: each["treatment"] for each in claim["coverage"]["entries"] if each["kind"] == "action"}
    assert actions == {"add": "checked", "reset": "ignored"}


@pytest.mark.long
def test_the_saved_run_shows_and_validates_the_fields(call: Call, upheld: Call) -> None:
    assert call("run", increment=2).status == 1
    assert "n1 committed (count 2, seen [2]" in upheld("show", "latest", "--timeline").out
    result = upheld("spec", "trace", "runs/latest/trace.jsonl", "--map", "own.py")
    assert (result.status, "count would be" in result.out) == (1, True)


ERRORS = {
    "handler": ("len(1)", "TypeError", "while handling Add("),
    "steps": ('event["cont"]', "KeyError", '"committed"'),
    "action": ("count / 0", "ZeroDivisionError", '"committed"'),
    "invariant": ("count in {0, 10} or count.x", "AttributeError", '"committed"'),
}


@pytest.mark.parametrize(
    "command", ["exhaust", *(pytest.param(each, marks=pytest.mark.long) for each in ("run", "verify", "replay"))]
)
@pytest.mark.parametrize("part", ERRORS)
@pytest.mark.slow
def test_an_exception_is_the_users_error(call: Call, command: str, part: str) -> None:
    code, kind, event = ERRORS[part]
    if command == "replay":
        assert call("run", file="earlier.py", increment=2, expected='{"count": min(count, 1)}').status == 1
    result = call(command, **{part: code})
    assert result.status == 2
    assert all(text in result.err for text in ("own.py", str(line_of(part)), kind, event)), result.err
    assert "Traceback" not in result.err


@pytest.mark.long
@in_run_and_exhaust
@pytest.mark.parametrize(
    "member",
    [
        "def read(self, events): yield from (event for event in events if event['cont'])",
        "def starting(self, event): return event['cont']",
        "def run_of(self, event): return event['cont']",
    ],
    ids=["read", "starting", "run_of"],
)
def test_an_exception_in_an_optional_member_is_the_users_error(call: Call, command: str, member: str) -> None:
    result = call(command, member=member)
    assert result.status == 2
    assert all(text in result.err for text in ("own.py", str(line_of("member")), "KeyError", '"kind"')), result.err


@in_run_and_exhaust
@pytest.mark.parametrize(
    ("parts", "message"),
    [
        pytest.param({"others": "return"}, "yield [] for every event", id="header without a step"),
        pytest.param({"checker": "Refines(Notes)"}, "Refines(Notes())", id="class of the mapping"),
        pytest.param({"member": "def read(self): yield {}"}, "Notes.read()", id="signature of read"),
        pytest.param({"member": "def run_of(self): return 1"}, "Notes.run_of()", id="signature of run_of"),
        pytest.param({"step": 'step("ad")'}, "'ad'", id="unknown action"),
        pytest.param({"handler": "self.out.note('a', b={1})"}, f"own.py:{line_of('handler')}", id="no JSON value"),
    ],
)
@pytest.mark.sampled
def test_a_mistake_is_no_verdict(call: Call, command: str, parts: dict[str, Any], message: str) -> None:
    result = call(command, **parts)
    assert (result.status, message in result.err) == (2, True), result.err


@pytest.mark.long
@pytest.mark.parametrize("options", [(), ("--keep-going",)], ids=["until failure", "keep going"])
@pytest.mark.parametrize("part", ["handler", "steps"])
def test_an_error_leaves_the_workers(call: Call, part: str, options: tuple[str, ...]) -> None:
    code, kind, event = ERRORS[part]
    result = call("run", "--executor", "local", "--jobs", 2, *options, **{part: code})
    assert result.status == 2
    assert all(text in result.err for text in ("own.py", str(line_of(part)), kind, event)), result.err
    assert ("upheld replay" in result.err) == (part == "handler")


def test_exhaust_shows_the_shortest_schedule_that_raises(call: Call) -> None:
    result = call("exhaust", handler="1 / (1 - self.count)")
    assert [line.split()[2] for line in result.err.splitlines() if line.split()[0].isdigit()] == [
        *("invokes", "receives", "receives"),
        *("invokes", "receives"),
    ]


@pytest.mark.long
@in_run_and_exhaust
def test_an_expected_exception_is_a_crash(call: Call, command: str) -> None:
    for result in (call(command, handler="raise Halt"), call(command, "--mutant", "broken", file="other.py")):
        assert result.status == 3
        assert "Halt" in result.out or "TypeError" in result.out


@pytest.mark.long
def test_a_claim_about_exceptions_is_refuted_and_replayed(call: Call) -> None:
    parts = {"handler": "len(1)", "checker": "no_exceptions"}
    assert (call("run", **parts).status, call("replay", **parts).status) == (1, 1)


def fail(*_: object) -> None:
    """Stand in for a function of upheld that has a bug."""
    raise TypeError("planted")


@pytest.mark.slow
@in_run_and_exhaust
@pytest.mark.parametrize("increment", [1, 2], ids=["correct", "wrong"])
def test_a_bug_in_refines_is_an_internal_error(call: Call, command: str, increment: int, monkeypatch: Any) -> None:
    monkeypatch.setattr(refines, "note_lines", FunctionType(fail.__code__, vars(refines)))
    result = call(command, increment=increment, handler="self.out.note('used')")
    assert (result.status, "TypeError: planted" in result.err) == (70, True), result.err


@pytest.mark.slow
def test_a_note_is_not_blamed_for_an_unrelated_exception(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Linearizable, "check", FunctionType(fail.__code__, vars(refines)))
    result = call("run", checker="on_history(Linearizable(Register()))", handler="self.out.note('used')")
    assert all(text in result.err for text in ("TypeError: planted", "inside upheld")), result.err


def test_exhaust_names_an_exception_in_another_checker(call: Call) -> None:
    result = call("exhaust", "--claim", "own.refines", checker="lambda evidence: 1 / 0")
    assert (result.status, "ZeroDivisionError" in result.out, "raise --bounds" in result.out) == (3, True, False)


@in_run_and_exhaust
def test_a_misspelled_field_is_undecided(call: Call, command: str) -> None:
    result = call(command, expected='{"cuont": count, "kind": event["kind"], "seen": [count]}')
    assert (result.status, "field cuont" in result.out, "--accept cuont" in result.out) == (3, True, False)


@in_run_and_exhaust
def test_a_field_that_no_run_compared_is_named(call: Call, command: str) -> None:
    assert "no run compared the field total" in call(command, expected='{"count": count, "total": count}').out


@pytest.mark.slow
@in_run_and_exhaust
def test_the_run_with_a_programming_error_is_saved(call: Call, upheld: Call, command: str) -> None:
    replay = call(command, handler="len(1)").err.partition("To repeat the run: upheld ")[2].split()
    assert "TypeError" in upheld(*replay).err
    assert upheld("show", "latest").status == 0


@in_run_and_exhaust
def test_a_subclass_of_assertion_error_is_no_deliberate_crash(call: Call, command: str) -> None:
    result = call(command, handler='raise type("Violated", (AssertionError,), {"__module__": __name__})')
    assert (result.status, "raised Violated" in result.err) == (2, True)


@pytest.mark.slow
def test_no_hint_to_show_a_run_that_was_not_saved(call: Call) -> None:
    result = call("run", "-k", "--no-shrink", increment=2)
    assert (result.status, "show latest" in result.out) == (1, False)


@pytest.mark.slow
def test_a_node_may_use_ordinary_names(call: Call) -> None:
    names = "self.fresh = self._run = self._waiting = self._number = self._spawned = None"
    assert call("run", handler=f"{names}; await self.sleep(1)").status == 0


@pytest.mark.slow
@in_run_and_exhaust
def test_refines_accepts_what_its_advice_names(call, command):
    expected = '{"cuont": count, "seen": [count]}'
    assert "pass accept=['cuont'] to Refines" in " ".join(call(command, expected=expected).out.split())
    assert call(command, file="accepted.py", expected=expected, checker='Refines(MAP, accept=["cuont"])').status == 0
