"""Isolation levels on histories with known verdicts, under each option that changes their meaning."""

from __future__ import annotations

import json
from random import Random

import msgspec
import pytest

from upheld import (
    Consistent,
    MalformedHistory,
    Map,
    Refuted,
    Undecided,
    Upheld,
    UsageError,
    check_linearizability,
    dependency_graph,
    native,
    parse,
    to_dot,
)
from upheld.checkers.assess import assess
from upheld.checkers.consistency import ConsistencyCheck
from upheld.checkers.isolation.decision import IsolationCheck
from upheld.specs.consistency.lattice import family
from upheld.specs.objects import ListAppend, ReadWriteRegister
from upheld.usercode.time_limits import TimeUp

engines = pytest.mark.parametrize("engine", sorted({"pure", native.ENGINE}))
SKEW = "r x [], append y 1; r y [], append x 2"


def concurrent(text, **header):
    """Return overlapping transactions. Semicolons separate them, and one may begin with `fail:` or `info:`."""
    invocations, completions = [], []
    for process, transaction in enumerate(text.split("; ")):
        outcome, _, body = transaction.rpartition(": ")
        steps = [(name, key, json.loads(value)) for name, key, value in map(str.split, body.split(", "))]
        argument = [(name, key, None if name == "r" else value) for name, key, value in steps]
        invocations.append(f"{process} invoke txn {json.dumps(argument, separators=(',', ':'))}")
        completions.append(f"{process} {outcome or 'ok'} txn {json.dumps(steps, separators=(',', ':'))}")
    history = parse("\n".join(invocations + completions))
    return history.replace(header=msgspec.structs.replace(history.header, **header))


@pytest.mark.sampled
@engines
@pytest.mark.parametrize(
    ("text", "kind", "weakest", "phrase"),
    [
        ("append x 1; r x [1,9]", "thin-air-read", "read-uncommitted", "no transaction appended 9"),
        ("w x 1; r x true", "thin-air-read", "read-uncommitted", "read true"),
        ("append x 1; r x [1,1]", "duplicate-element", "read-uncommitted", "more than once"),
        (
            "append x 1, append x 2; r x [2,1,3]; append x 3",
            "incompatible-order",
            "read-uncommitted",
            "appended 1 before 2",
        ),
        (
            "append x 1, append x 3; append x 2; r x [1,2,3]",
            "G0",
            "read-uncommitted",
            "append of 2 before T1's append of 3",
        ),
        ("fail: w x 1; r x 1", "G1a", "read-committed", "T1 failed"),
        ("w x 1, w x 2; r x 1", "G1b", "read-committed", "later write of 2"),
        ("w x 1, r x null", "internal-read", "read-committed", "after its own write of 1"),
        ("info: w x 1, w y 1; r x null, r y 1", "fractured-read", "read-atomic", "T2 committed, because T1 read"),
        (
            "append x 1, append y 1; append x 2; r y [], r x [1,2]",
            "fractured-read",
            "read-atomic",
            "shows T2's append of 1",
        ),
        ("r x null, w x 1; r x null, w x 2", "lost-update", "cursor-stability", "or there would be the cycle"),
        ("w x 1; w y 1; r x 1, r y null; r y 1, r x null", "long-fork", "prefix", "opposite orders"),
        (SKEW, "write-skew", "repeatable-read", "T2 -rw-> T1"),
    ],
)
def test_anomaly_is_named_and_justified(text, kind, weakest, phrase, engine):
    assessment = assess(concurrent(f"w z 1; {text}; r z 1"), engine=engine)
    anomaly = assessment.verdict.anomaly
    assert (anomaly.kind, assessment.models.frontier().refuted[0]) == (kind, f"isolation.{weakest}")
    assert phrase in str(anomaly)
    assert '"z"' not in str(anomaly)
    assert assess(anomaly.history, consistency=weakest, engine=engine).verdict.anomaly.kind == kind


@pytest.mark.sampled
@engines
@pytest.mark.parametrize(
    ("text", "header", "outside", "expected"),
    [
        pytest.param("r x 0, w x 1; r x 1", {"initial": 0}, "nothing", Upheld, id="given initial value"),
        pytest.param("r x null, w x 1", {"initial": 0}, "nothing", Refuted, id="initial value is lost"),
        pytest.param(
            "r x [7,1]; append x 1", {"initial_by_key": Map({"x": (7,)})}, "nothing", Upheld, id="initial list"
        ),
        pytest.param("r x [1]; append x 1", {"initial": (7,)}, "nothing", Refuted, id="initial list is lost"),
        pytest.param("r x 5, w x 1; r x 1", {}, "start", Upheld, id="unknown start"),
        pytest.param("r x 5, w x 1; r x 5, w x 2", {}, "start", Refuted, id="lost update from any start"),
        pytest.param("r x 5; r x 6; w x 1", {}, "start", Refuted, id="two initial values"),
        pytest.param("r x 1, w x 1", {}, "start", Upheld, id="initial value is written again"),
        pytest.param("r x 5, w x 1; r x 5, w x 2", {}, "anything", Undecided, id="excerpt"),
        pytest.param("w x 1, r x null; r x 1", {"nil_read": "unknown"}, "nothing", Upheld, id="null observes nothing"),
        pytest.param("r x null, w x 1; r x 1, w x null; r x null, w x 2", {}, "nothing", Upheld, id="delete"),
        pytest.param("fail: append x 1; append x 1; r x [1]", {}, "nothing", Upheld, id="retry"),
        pytest.param("w x 1; w x 1; r x 1, w x 2; r x 1, w x 3", {}, "nothing", Upheld, id="value written twice"),
        pytest.param(
            "w x 1; w x 1; r x 1, w x 2; r x 1, w x 3; r x 1, w x 4", {}, "nothing", Refuted, id="replaced thrice"
        ),
        pytest.param("w x [1]; append x 2; r x [1,2]", {}, "nothing", Undecided, id="list and register"),
        pytest.param("append x 1; fail: r x null", {}, "nothing", Undecided, id="no read"),
    ],
)
def test_serializability_under_options(text, header, outside, expected, engine):
    verdict = assess(concurrent(text, **header), consistency="serializable", outside=outside, engine=engine).verdict
    assert isinstance(verdict, expected), str(verdict)


@engines
def test_step_limit_leaves_a_level_undecided(engine):
    verdict = assess(
        concurrent("w x 1; r x null, w y 1; r y null, w x 2; r x 1"), consistency="snapshot", steps_max=1, engine=engine
    ).verdict
    assert isinstance(verdict, Undecided)
    assert "--steps" in verdict.reason


@engines
@pytest.mark.parametrize(
    "result", ['[["append","x",2],["r","x",[2]]]', '[["append","x",1]]', '[["append","x",1],["r","x","1"]]', "null"]
)
def test_result_that_does_not_fit_its_transaction_is_malformed(result, engine):
    with pytest.raises(MalformedHistory):
        assess(parse(f'0 invoke txn [["append","x",1],["r","x",null]]\n0 ok txn {result}'), engine=engine)


def test_initial_value_of_a_model():
    assert isinstance(assess(concurrent("r x 0, w x 1; r x 1"), model=ReadWriteRegister(0)).verdict, Upheld)
    assert isinstance(assess(concurrent("r x [0], append x 1; r x [0,1]"), model=ListAppend((0,))).verdict, Upheld)


def test_invoked_read_may_omit_its_value():
    history = parse('0 invoke txn [["append","x",1],["r","x"]]\n0 ok txn [["append","x",1],["r","x",[1]]]')
    assert isinstance(assess(history).verdict, Upheld)


def test_thin_air_read_names_a_write_of_another_type():
    assert 'append("x", 1), which differs only in type' in str(assess(concurrent('append x 1; r x ["1"]')).verdict)
    assert "type" not in str(assess(concurrent("append x 1; r x [2]")).verdict)


@pytest.mark.skipif(native.core is None, reason="only the Rust core searches for orders with repeated values")
def test_many_repeated_values_out_of_order():
    random, state, transactions = Random(0), {}, []
    for _ in range(150):
        (written, *keys), value = random.sample(range(20), 4), random.randrange(10)
        transactions.append("".join(f"r {key} {state.get(key, 'null')}, " for key in keys) + f"w {written} {value}")
        state[written] = value
    shuffled = [each for at in range(0, 150, 10) for each in reversed(transactions[at : at + 10])]
    history = concurrent("; ".join(shuffled), real_time=False)
    witness = assess(history, consistency="serializable").verdict.witness
    assert len(witness.sources) > 50
    witness.recheck(history)


def test_time_limit_keeps_the_levels_decided_so_far(monkeypatch):
    attempt = IsolationCheck._attempt

    def until_time_is_up(self, level, steps_max):
        if not level.has_real_time:
            raise TimeUp
        return attempt(self, level, steps_max)

    monkeypatch.setattr(IsolationCheck, "_attempt", until_time_is_up)
    assessment = assess(concurrent(SKEW), timeout_s=600)
    assert isinstance(assessment.verdict, Refuted)
    assert ["time limit" in reason for reason in assessment.models.undecided().values()] == [True] * 4


def test_counterexample_has_the_read_that_shows_an_unknown_initial_value():
    anomaly = assess(concurrent("r x 5; r x 6; w x 1"), outside="start").verdict.anomaly
    assert len(anomaly.operations) == 2
    assert isinstance(assess(anomaly.history, outside="start").verdict, Refuted)


def test_elle_names():
    assert family(":strict-serializable") == family("PL-SS") == ("isolation.serializable.strict",)
    assert "isolation.causal" not in family("causal")
    with pytest.raises(UsageError, match=r"stronger isolation\.snapshot"):
        family("forward-consistent-view")


@pytest.mark.parametrize(
    ("name", "model"),
    {
        "Strict Serializable": "isolation.serializable.strict",
        "Serializable": "isolation.serializable",
        "Repeatable Read": "isolation.repeatable-read",
        "Snapshot Isolation": "isolation.snapshot",
        "Cursor Stability": "isolation.cursor-stability",
        "Monotonic Atomic View": "isolation.monotonic-atomic-view",
        "Read Committed": "isolation.read-committed",
        "Read Uncommitted": "isolation.read-uncommitted",
        "Linearizable": "linearizable",
        "Sequential": "sequential",
        "Causal": "causal",
        "PRAM": "fifo.pram",
        "Writes Follow Reads": "session.writes-follow-reads",
        "Monotonic Reads": "session.monotonic-reads",
        "Monotonic Writes": "session.monotonic-writes",
        "Read Your Writes": "session.read-your-writes",
    }.items(),
)
def test_names_of_jepsens_map(name, model):
    assert family(name) == family(name.lower().replace(" ", "-")) == family(model)


@engines
def test_monotonic_atomic_view_and_monotonic_read_committed_are_incomparable(engine):
    def verdicts(history):
        names = ("mav", "read-committed.monotonic")
        return [type(assess(history, consistency=name, engine=engine).verdict) for name in names]

    after_own_append = concurrent("append x 1, append y 1; append x 2, r x [1,2], r y []")
    against_session_order = parse("""
        0 invoke txn [["append","x",1]]
        0 ok txn [["append","x",1]]
        0 invoke txn [["append","x",2]]
        0 ok txn [["append","x",2]]
        1 invoke txn [["r","x",null]]
        1 ok txn [["r","x",[2,1]]]
    """)
    assert verdicts(after_own_append) == [Refuted, Upheld]
    assert verdicts(against_session_order) == [Upheld, Refuted]


@engines
@pytest.mark.parametrize(
    ("text", "level", "kind"),
    [
        ("append x 1, append y 1; append x 2, r x [1,2], r y []", "serializable.strict", "fractured-read"),
        ("append x 1, append y 1; append x 2, r x [1,2], r y []", "read-atomic", "fractured-read"),
        ("w x 1, w y 1; r x 1, r y null", "snapshot", "fractured-read"),
        ("w x 1; r x 1, r x null", "serializable", "non-repeatable-read"),
    ],
)
def test_monotonic_atomic_view_does_not_name_the_anomalies_of_stronger_levels(text, level, kind, engine):
    for asked in (level, "isolation"):
        models = assess(concurrent(text), consistency=asked, engine=engine).models
        assert models.verdict_on(f"isolation.{level}").verdict.anomaly.kind == kind
        assert models.verdict_on("isolation.monotonic-atomic-view").verdict.anomaly.kind == "non-monotonic-read"
        assert "isolation.monotonic-atomic-view" in models.frontier().refuted


@pytest.mark.parametrize(("model", "checker"), [(None, "isolation"), ("multi-register", "linearizability")])
def test_the_function_and_the_command_give_transactions_to_the_same_checker(model, checker):
    history = concurrent("w x 1; r x 1")
    assert check_linearizability(history, model).checker == assess(history, model=model).verdict.checker == checker


def test_consistency_check_finds_the_levels_by_itself():
    models = ConsistencyCheck(history=concurrent(SKEW))
    models.decide_all()
    assert models.frontier().upheld == ("isolation.snapshot.strong",)


def test_dependency_graph_marks_orders_that_no_read_shows():
    graph = dependency_graph(concurrent("append x 1, w y 1; append x 2, w y 2; r x [1]; fail: append x 3"))
    assert {(a, b, *data.values()) for a, b, data in graph.edges(data=True)} == {
        (0, 1, "ww", "x", True),
        (0, 1, "ww", "y", False),
        (0, 2, "wr", "x", True),
        (2, 1, "rw", "x", True),
    }
    assert to_dot(graph).count("dashed") == 1


def test_dot_escapes_keys():
    dot = to_dot(assess(concurrent(SKEW.replace("x", '"&\\N'))).verdict.anomaly)
    assert r"\"\\\"&amp;\\\\N\"" in dot
    assert '"0" -> "1" [label="rw"' in dot


@pytest.mark.parametrize(
    ("text", "write"),
    [
        ("r x null, r z 5, w y 1; r y null, w x 2; w z 5", 'w("z", 5)'),
        ("r x [], r z [5], append y 1; r y [], append x 2; append z 5", 'append("z", 5)'),
    ],
    ids=["registers", "lists"],
)
def test_explanation_names_the_write_of_a_value_that_is_not_part_of_the_cycle(text, write):
    verdict = Consistent("isolation.serializable").check(concurrent(text))
    assert len(verdict.anomaly.operations) == 2
    assert f"The other values shown come from:\n  {write} of process 2, events 2-5" in str(verdict.anomaly)
