"""ITF traces as sources. Quint wrote files/values.itf.json from tests/external/mbt/specs/values.qnt."""

from __future__ import annotations

import gzip
import json
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import pytest

from upheld.checkers.exploration.itf import to_itf
from upheld.harness.model_based.sources.itf_source import load_itf
from upheld.harness.model_based.sources.labels import LabelOptions
from upheld.harness.model_based.values.comparison import differences
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.specs.formats.values import FrozenMap

VALUES = Path(__file__).parent / "files" / "values.itf.json"
NONE = {"tag": "None", "value": {"#tup": []}}


@pytest.fixture
def load(tmp_path):
    def load(*traces, **options):
        for index, trace in enumerate(traces):
            document = trace if isinstance(trace, dict) else {"states": trace}
            (tmp_path / f"{index}.itf.json").write_text(json.dumps({"vars": [], **document}))
        return load_itf([tmp_path], LabelOptions(**options))

    return load


def quint(action, x, **picks):
    some = {name: {"tag": "Some", "value": value} for name, value in picks.items()}
    return {"x": x, "mbt::actionTaken": action, "mbt::nondetPicks": {"unused": NONE, **some}}


def behaviors(source):
    return [list(map(tuple, each)) for each in source.recorded.values()]


@pytest.mark.parametrize(
    "save",
    [
        pytest.param(str.encode, id="as written"),
        pytest.param(lambda text: gzip.compress(text.encode()), id="gzip"),
        pytest.param(lambda text: text.replace(',"', ',\r\n"').encode("utf-8-sig"), id="BOM and CRLF"),
        pytest.param(lambda text: text.encode("utf-16"), id="UTF-16"),
    ],
)
def test_real_trace(save, tmp_path):
    (tmp_path / "trace").write_bytes(save(VALUES.read_text("utf-8")))
    source = load_itf([tmp_path / "trace"])
    assert behaviors(source) == [[("init", {}, 0), ("wait", {}, 0)]]
    messages = {"Ping": (), "Vote": 1, "Ack": 1, "Put": FrozenMap({"key": "k", "from": 2})}
    assert source.variables(0) == {
        "value": {
            "big": -(2**70),
            "pair": (1, "é"),
            "list": (True, False),
            "messages": {FrozenMap(tag=tag, value=value) for tag, value in messages.items()},
            "owners": {(1, 2): {"a"}, (2, 1): set()},
        }
    }


def test_picks_are_arguments_and_equal_states_are_merged(load):
    source = load(
        [quint("init", 0, start=0), quint("add", 1, n=1), quint("add", 2, n=1)],
        [quint("step", 1, start=1), quint("set", 2, to=NONE), quint("reset", 0)],
    )
    assert behaviors(source) == [
        [("init", {"start": 0}, 0), ("add", {"n": 1}, 1), ("add", {"n": 1}, 2)],
        [("init", {"start": 1}, 1), ("set", {"to": {"tag": "None", "value": ()}}, 2), ("reset", {}, 0)],
    ]
    assert [each.action for each in source.transitions(1)] == ["add", "set"]
    assert source.variables(1) == {"x": 1}


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"s": 1, "e": 15, "c": [10]}, 10**15),
        ({"s": -1, "e": 18, "c": [12345, 67]}, -12345_00000000000067),
        ({"s": 1, "e": 2, "c": [100]}, {"s": 1, "e": 2, "c": (100,)}),
        ({"s": 1, "e": 15, "c": [1]}, {"s": 1, "e": 15, "c": (1,)}),
    ],
)
def test_large_integers_from_the_rust_backend_of_quint(load, fields, expected):
    assert load([{"x": fields}]).variables(0) == {"x": expected}


def test_older_names_of_quint(load):
    states = [{"x": x, "action_taken": "add", "nondet_picks": {"n": {"tag": "Some", "value": x}}} for x in (0, 1)]
    source = load(states)
    assert source.transitions(0) == [("add", {"n": 1}, 1)]
    assert source.variables(1) == {"x": 1}


@pytest.mark.parametrize(
    ("first", "second"),
    [
        pytest.param({"states": [{"x": 0, "last": "a"}]}, {"states": [{"x": 0, "last": "b"}]}, id="action variable"),
        pytest.param(*({"params": ["N"], "states": [{"N": n, "x": 0, "last": ""}]} for n in (1, 2)), id="parameters"),
        pytest.param(*({"#meta": {"source": s}, "states": [{"x": 0, "last": ""}]} for s in "ab"), id="specification"),
        pytest.param(*[[{"x": {"#set": [{"#unserializable": "Int"}]}, "last": ""}]] * 2, id="unserializable"),
    ],
)
def test_states_that_may_have_different_futures_are_not_merged(load, first, second):
    assert len({each.target for each in load(first, second, action_variable="last").initial()}) == 2


def test_initial_states_without_picks_are_told_apart_by_the_variables_that_differ(load):
    source = load(*([quint("init", x) | {"same": 5}] for x in (1, 2, 1)))
    assert source.initial() == [("init", {"x": 1}, 0), ("init", {"x": 2}, 1)]


def test_module_names_are_dropped_unless_they_are_needed(load):
    source = load([{"main::bank::total": 0, "a::x": 1, "b::x": 2, "m::last": ""}], action_variable="m::last")
    assert source.variables(0) == {"total": 0, "a::x": 1, "b::x": 2}


def test_lasso_from_apalache(load):
    def state(x, last):
        return {"x": x, "last": last, "__InLoop": bool(x), "__saved_m::x": 0, "all": {"#unserializable": "Nat"}}

    states = [
        state(0, {"tag": "Start", "value": {"seed": 3}}) | {"N": {"#bigint": "2"}},
        state(1, {"tag": "Tick", "value": "U_OF_UNIT"}),
        state(2, {"tag": "Add", "value": {"#bigint": "1"}}),
    ]
    source = load({"params": ["N"], "loop": 1, "states": states}, action_variable="last")
    assert behaviors(source) == [[("init", {"N": 2, "seed": 3}, 0), ("Tick", {}, 1), ("Add", {"arg1": 1}, 2)]]
    assert source.variables(2) == {"x": 2}
    assert [entry.name for entry in source.coverage if entry.treatment == "unchecked"] == ["all"]


def test_a_function_labels_a_trace_without_labels(load):
    def function(action, before, after):
        assert action is None
        return "add", {"n": after["x"] - before["x"]}

    assert load([{"x": 1}, {"x": 4}], function=function).transitions(0) == [("add", {"n": 3}, 1)]


def test_own_export_has_the_values_of_the_specification(load):
    @dataclass(frozen=True)
    class Vote:
        term: int

    @dataclass(frozen=True)
    class Ack:
        term: int

    class State(NamedTuple):
        leader: int | None
        network: frozenset

    class Step(NamedTuple):
        action: str
        chosen: tuple

    class Run(NamedTuple):
        states: list
        steps: list

    states = [State(None, frozenset()), State(2**60, frozenset({Vote(1), Ack(1)}))]
    source = load(to_itf(Run(states, [Step("send", (None, Vote(1)))]), about="a test"))
    [(action, arguments, _)] = source.transitions(0)
    assert (action, arguments["arg1"], arguments["arg2"].term) == ("send", None, 1)
    assert len(source.variables(1)["network"]) == 2
    for index, state in enumerate(states):
        assert not differences(source.variables(index), state._asdict())


@pytest.mark.parametrize(
    ("trace", "message"),
    [
        ([{"x": 0}, {"x": 1}], "state 1: the step does not name its action; pass --mbt.*--action-variable"),
        ([quint("init", 0), quint("", 1)], "state 1: .*give each branch of `any` a named action"),
        ([], "the trace has no states"),
        ([{"x": 0}, {"y": 0}], "state 1: only one of this state and state 0 has the variable x"),
        ([{"x": {"#bigint": "1.5"}}], "state 0: variable x: .* is not an ITF value"),
        ([{"x": {"#map": [[1]]}}], "state 0: variable x: .* is not an ITF value"),
        ([{"x": [{"#bag": []}]}], "state 0: variable x: .* is not an ITF value"),
        ([{"x": json.loads("[" * 200 + "]" * 200)}], "state 0: variable x: the value is nested"),
        ({"state": []}, "this is not an ITF trace: .*states"),
    ],
)
def test_invalid_trace(load, trace, message):
    with pytest.raises((MalformedHistory, UsageError), match=f"0.itf.json.*{message}"):
        load(trace)


def test_truncated_and_missing_files(tmp_path):
    with pytest.raises(UsageError, match=r"has no \.itf\.json files"):
        load_itf([tmp_path])
    (tmp_path / "cut.json").write_text('{"vars": [],\n"states": [')
    with pytest.raises(MalformedHistory, match=r"cut\.json, line 2: invalid JSON"):
        load_itf([tmp_path / "cut.json"])
