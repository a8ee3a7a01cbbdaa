"""Verdicts that depend on the initial state, and initial values by key."""

import random
from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from upheld import (
    Map,
    Refuted,
    Undecided,
    Upheld,
    UsageError,
    check_linearizability,
    parse,
    read_history,
    write_history,
)
from upheld.checkers.assess import assess
from upheld.checkers.evidence import waive_evidence
from upheld.checkers.linearizability.witness import find_witness_error
from upheld.platforms.shell import quote
from upheld.specs.objects import KeyValue
from upheld.specs.objects.registry import model_named
from upheld.usercode.time_limits import TimeUp


def history(*operations, **by_key):
    """Return a sequential history of `action key: argument -> result`, with initial values by key."""
    lines = []
    for operation in operations:
        call, _, result = operation.partition(" -> ")
        action, key = [*call.split(), ""][:2]
        lines += [f"0 invoke {call}", f"0 ok {action} {key if key.endswith(':') else ''} {result}"]
    parsed = parse("\n".join(lines))
    return parsed.replace(header=replace(parsed.header, initial_by_key=Map(by_key)))


@pytest.mark.parametrize("consistency", [None, "causal.weak", "sequential"])
@pytest.mark.parametrize(
    ("operations", "option"),
    [
        pytest.param(["read -> 5", "write 6", "read -> 6"], "--initial 5 ", id="one value"),
        pytest.param(
            ['read -> "a b"', 'write "c"', 'read -> "c"'], f"""--initial {quote('"a b"')} """, id="quoted for the shell"
        ),
        pytest.param(["read x: -> 3", "read y: -> 4", "write x: 1", "read x: -> 1"], "--initial unknown", id="by key"),
    ],
)
def test_a_violation_that_only_the_initial_state_causes_names_the_option(operations, option, consistency):
    verdict = assess(history(*operations), consistency=consistency).verdict
    assert isinstance(verdict, Refuted)
    assert verdict.notes[0].startswith(f"this depends on the initial value: with {option}")


@pytest.mark.parametrize(
    "operations",
    [
        pytest.param(["read -> 0", "write 1", "read -> 1"], id="register"),
        pytest.param(["get x: -> 0", "put x: 1", "get y: -> 0", "get x: -> 1"], id="keys"),
        pytest.param(['txn [["r","x",null],["w","x",1]] -> [["r","x",0],["w","x",1]]'], id="transactions"),
    ],
)
def test_a_guessed_register_may_start_with_zero(operations):
    verdict = assess(history(*operations)).verdict
    assert isinstance(verdict, Undecided)
    assert "pass --initial 0" in verdict.reason
    assert isinstance(assess(history(*operations), accept=["state"]).verdict, Refuted)


def test_a_named_register_starts_absent():
    assert isinstance(assess(history("read -> 0", "write 1"), model="register").verdict, Refuted)
    assert isinstance(assess(history("read x: -> 0", "write x: 1"), model="register").verdict, Refuted)


def test_a_violation_that_remains_for_every_initial_state_is_shown_instead():
    assessment = assess(history("read -> 0", "write 1", "write 2", "read -> 1"), weakest=True)
    assert assessment.verdict.anomaly.explanation[0] == "After write(2) returned, read() must return 2; it returned 1."
    assert "--initial may explain it: read() must return null" in assessment.verdict.notes[0]
    assert assessment.also_violated is None


@pytest.mark.parametrize(
    "operations",
    [
        pytest.param(["write 1", "read -> 9"], id="overwritten start"),
        pytest.param(["put x: 7", "delete x:", "get x: -> 7"], id="deleted value comes back"),
        pytest.param(["enqueue 1", "enqueue 2", "dequeue -> 1", "dequeue -> 1"], id="queue"),
    ],
)
def test_no_value_is_suggested_for_a_violation_that_it_would_not_explain(operations):
    verdict = check_linearizability(history(*operations))
    assert isinstance(verdict, Refuted)
    assert not any("would be upheld" in note for note in verdict.notes)


def test_a_set_that_was_not_empty_names_the_option():
    verdict = check_linearizability(history("add 1", "read -> [0, 1]"))
    assert isinstance(verdict, Refuted)
    assert "--initial" in verdict.notes[0]


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("model", "operations", "by_key", "expected"),
    [
        ("register", ["read x: -> 3", "read y: -> 4", "read z: -> null"], {"x": 3, "y": 4}, Upheld),
        ("register", ["read x: -> 3", "read y: -> 3"], {"x": 3, "y": 4}, Refuted),
        ("register", ["read x: -> null"], {"x": 3}, Refuted),
        ("kv", ["get x: -> 3", "delete x:", "get x: -> null"], {"x": 3}, Upheld),
        ("kv", ["delete x:", "get x: -> 3"], {"x": 3}, Refuted),
        ("counter", ["add x: 1", "read x: -> 11", "read y: -> 20"], {"x": 10, "y": 20}, Upheld),
        (None, ["add x: 1", "read x: -> 1", "read y: -> 20"], {"x": 10, "y": 20}, Refuted),
        ("queue", ["enqueue x: 3", "dequeue x: -> 1", "dequeue y: -> null"], {"x": (1, 2)}, Upheld),
        ("queue", ["enqueue x: 3", "dequeue x: -> 3"], {"x": (1, 2)}, Refuted),
        (None, ['txn [["r","x",null],["r","y",null]] -> [["r","x",1],["r","y",2]]'], {"x": 1, "y": 2}, Upheld),
        (None, ['txn [["r","x",null],["r","y",null]] -> [["r","x",1],["r","y",1]]'], {"x": 1, "y": 2}, Refuted),
    ],
)
def test_each_key_starts_with_its_own_value(model, operations, by_key, expected):
    assert isinstance(assess(history(*operations, **by_key), model=model, frontier=True).verdict, expected)


@pytest.mark.parametrize("seed", range(40))
@pytest.mark.sampled
def test_initial_values_by_key_act_like_earlier_writes(seed):
    rng = random.Random(seed)
    operations = [
        rng.choice([f"put {key}: {value}", f"delete {key}:", f"get {key}: -> {rng.choice([1, 2, 'null', value - 1])}"])
        for value, key in enumerate(("x", *rng.choices("xy", k=3)), 3)
    ]
    expected = check_linearizability(history("put x: 1", "put y: 2", *operations), "kv")
    given = history(*operations, x=1, y=2)
    verdict = assess(given, model="kv", frontier=True).verdict
    assert type(waive_evidence(verdict)) is type(waive_evidence(expected))
    if isinstance(verdict, Upheld):
        assert find_witness_error(verdict.witness, given, KeyValue()) is None


@pytest.mark.parametrize("consistency", ["causal.weak", "session.monotonic-reads", "register.regular", "sequential"])
@pytest.mark.parametrize(("last", "expected"), [(5, Upheld), (4, Refuted)])
def test_weaker_models_use_the_values_by_key(consistency, last, expected):
    given = history("read y: -> 4", "read x: -> 3", "write x: 5", "read x: -> 5", f"read x: -> {last}", x=3, y=4)
    assert isinstance(assess(given, consistency=consistency).verdict, expected)


@pytest.mark.parametrize("format_name", ["jsonl", "csv", "edn", "short"])
def test_values_by_key_are_saved_with_the_history(format_name, tmp_path):
    write_history(history("read x: -> 3", x=3), tmp_path / "saved", format=format_name)
    assert isinstance(check_linearizability(read_history(tmp_path / "saved")), Upheld)
    assert isinstance(check_linearizability(read_history(tmp_path / "saved", initial_by_key={"x": 4})), Refuted)


@pytest.mark.parametrize(
    ("operations", "message"),
    [(["read x: -> 3"], "the keys look like 'x'"), (["add other: 1", "read other: -> [1]"], "need a plain model")],
)
def test_values_that_would_not_be_used_are_an_error(operations, message):
    with pytest.raises(UsageError, match=message):
        assess(history(*operations, other=3))


def with_initial_object(*operations):
    recorded = history(*operations)
    return recorded.replace(header=replace(recorded.header, initial=Map({"x": 3, "y": 4})))


@pytest.mark.parametrize("consistency", [None, "causal.weak", "sequential"])
@pytest.mark.parametrize(
    ("operations", "expected", "has_hint"),
    [
        pytest.param(["get x: -> 3", "put y: 1", "get y: -> 1"], Undecided, True, id="valid by key"),
        pytest.param(['get x: -> {"x":3,"y":4}', "put y: 1", "get y: -> 1"], Upheld, False, id="valid as a whole"),
        pytest.param(["get x: -> 3", "put y: 1", "get y: -> 4"], Refuted, True, id="invalid either way"),
        pytest.param(["get a: -> 3", "put b: 1", "get b: -> 1"], Refuted, False, id="no field names a key"),
        pytest.param(['txn [["r","x",null]] -> [["r","x",3]]'], Undecided, True, id="transaction"),
        pytest.param(['txn [["r","a",null]] -> [["r","a",null]]'], Refuted, False, id="transaction on another key"),
    ],
)
def test_initial_object_that_may_be_meant_by_key(operations, expected, has_hint, consistency):
    verdict = assess(with_initial_object(*operations), consistency=consistency).verdict
    assert isinstance(verdict, expected)
    assert ("--initial-by-key" in f"{getattr(verdict, 'reason', '')} {verdict.notes}") == has_hint


def test_initial_object_refutes_no_model_that_holds_by_key():
    stale = parse("0 invoke put x: 1\n0 ok put x:\n1 invoke get x:\n1 ok get x: 3")
    stale = stale.replace(header=replace(stale.header, initial=Map({"x": 3})))
    both = "sequential,linearizable"
    assert isinstance(assess(stale, consistency=both).verdicts[0], Undecided)
    assert isinstance(assess(stale, consistency=both, accept=("state",)).verdicts[0], Refuted)
    alone = assess(stale, weakest=True)
    assert isinstance(alone.verdict, Refuted)
    assert not alone.also_violated


def test_initial_object_does_not_refute_if_time_runs_out(monkeypatch):
    monkeypatch.setattr("upheld.checkers.assess._Assessor._recheck", Mock(side_effect=TimeUp))
    assert "--initial-by-key" in assess(with_initial_object("get x: -> 3", "put y: 1"), timeout_s=3600).verdict.reason


@pytest.mark.parametrize("consistency", ["sequential", "causal", "eventual"])
@pytest.mark.parametrize(
    ("name", "initial", "update", "before", "after", "expected"),
    [
        ("register", 7, "write", "7", "1", Upheld),
        ("register", 7, "write", "null", "1", Refuted),
        ("counter", 7, "add", "7", "8", Upheld),
        ("counter", 7, "add", "0", "1", Refuted),
        ("set", (7,), "add", "[7]", "[7, 1]", Upheld),
        ("set", (7,), "add", "[]", "[1]", Refuted),
    ],
)
def test_weaker_models_start_with_the_initial_value_of_the_model(
    consistency, name, initial, update, before, after, expected
) -> None:
    history = parse(f"""
        0 invoke read
        0 ok read {before}
        0 invoke {update} 1
        0 ok {update}
        0 invoke read
        0 ok read {after}
        1 invoke read
        1 ok read {after}
    """)
    settle_ns = 0 if consistency == "eventual" else None
    assessment = assess(history, model=model_named(name, initial=initial), consistency=consistency, settle_ns=settle_ns)
    assert isinstance(assessment.verdict, expected)
