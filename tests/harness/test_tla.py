"""What running TLC needs that can be tested without it. `tests/external/mbt/test_tla_files.py` has the rest."""

from __future__ import annotations

import pytest

from upheld.checkers.traces.runs import check_logs
from upheld.checkers.traces.state_graphs import StateGraph
from upheld.checkers.verdict import verdict_name
from upheld.harness.tla.configuration import Configuration
from upheld.harness.tla.model_checking import check_with_tlc
from upheld.harness.tla.tlc import TlaModel, read_messages
from upheld.histories.errors import UsageError
from upheld.specs.protocols import step


def test_a_configuration_is_read_by_sections(tmp_path):
    path = tmp_path / "M.cfg"
    path.write_text(
        '\ufeffCONSTANTS N = 2 S = "VIEW" (* SYMMETRY\n*) M=3\nPROPERTIES A \\* INIT\n B CONSTANT K <- Op', "utf-8"
    )
    configuration = Configuration.read(path).with_bounds({"M": 5})
    assert str(configuration.without("PROPERTY")) == 'CONSTANT N = 2 S = "VIEW" M = 5 K <- Op\n'
    assert configuration.text_of("PROPERTY") == "A B"
    with pytest.raises(UsageError, match="numeric constant 'K'"):
        configuration.with_bounds({"K": 1})


def test_a_configuration_may_have_an_alias_and_nested_comments(tmp_path):
    path = tmp_path / "M.cfg"
    path.write_text("(*****)\nINVARIANTS A (* B (* old *)\n VIEW C *) D\nALIAS Shown", "utf-8")
    configuration = Configuration.read(path)
    assert str(configuration.without("ALIAS")).split() == ["INVARIANT", "A", "D"]


def test_a_message_may_be_printed_within_another():
    lines = [
        "@!@!@STARTMSG 1:1 @!@!@",
        "a",
        "@!@!@STARTMSG 2:0 @!@!@",
        "b",
        "@!@!@ENDMSG 2 @!@!@",
        "@!@!@ENDMSG 1 @!@!@",
    ]
    assert list(read_messages([*lines, "c", lines[0]])) == [(2, 1, "b"), (1, 1, "a"), (0, 0, "c")]


def test_the_error_without_java_and_tlc_says_what_to_install(tmp_path, monkeypatch):
    for name in ("TLA2TOOLS", "CLASSPATH", "JAVA_HOME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    (tmp_path / "M.tla").touch()
    with pytest.raises(UsageError, match="needs a configuration"):
        TlaModel.load(tmp_path / "M.tla")
    (tmp_path / "M.cfg").touch()
    with pytest.raises(UsageError, match=r"install Java.*download tla2tools\.jar"):
        check_with_tlc(TlaModel.load(tmp_path / "M.tla"))


class Tosses:
    """A toss has two outcomes, and only heads can be followed by a win."""

    def __init__(self):
        edges = {0: [("Toss", (), 1), ("Toss", (), 2)], 1: [("Win", (5,), 0)], 2: []}
        self.protocol = StateGraph("Coin", [0], ["Toss", "Win"], lambda node: {"side": node}, edges.__getitem__)

    def steps(self, event, _state):
        yield step(*event["step"])

    def expected_fields(self, _event, state):
        return state


def test_an_edge_without_an_action_may_be_any_step():
    edges = {0: [("Take", (), 1)], 1: [("Next", (), 2)], 2: [("Give", (), 0)]}
    mapping = Tosses()
    mapping.protocol = StateGraph(
        "M", [0], ["Take", "Next", "Give"], lambda node: {"side": node}, edges.__getitem__, ["Next"]
    )
    assert verdict_name(check_logs(mapping, {"log": [{"step": ["Take"]}, {"step": ["Give"], "side": 2}]})) == "upheld"
    assert list(mapping.protocol.unlabeled) == ["Next"]


class UnloggedTosses(Tosses):
    def unlogged_steps(self, _event, _state):
        yield step("Toss")


@pytest.mark.parametrize(
    ("mapping", "events", "expected"),
    [
        (Tosses, [{"step": ["Toss"]}, {"step": ["Win", 5], "side": 0}], "upheld"),
        (Tosses, [{"step": ["*"], "side": 1}, {"step": ["Win", None]}], "upheld"),
        (Tosses, [{"step": ["Toss"], "side": 2}, {"step": ["Win"]}], "refuted"),
        (Tosses, [{"step": ["Toss"]}, {"step": ["Win", 6]}], "refuted"),
        (Tosses, [{"step": ["Win", 5], "side": 0}], "refuted"),
        (UnloggedTosses, [{"step": ["Win", 5], "side": 0}], "upheld"),
    ],
)
def test_a_step_stands_for_every_edge_with_its_label(mapping, events, expected):
    assert verdict_name(check_logs(mapping(), {"log": events})) == expected


def test_any_action_with_arguments_stands_for_the_edges_with_as_many():
    edges = {0: [("Put", (1,), 1), ("Move", (1, 2), 2)], 1: [], 2: []}
    mapping = Tosses()
    mapping.protocol = StateGraph("M", [0], ["Put", "Move"], lambda node: {"side": node}, edges.__getitem__)
    assert verdict_name(check_logs(mapping, {"log": [{"step": ["*", 1], "side": 1}]})) == "upheld"
    rejected = check_logs(mapping, {"log": [{"step": ["*", 2]}]})
    assert "the state allows only Put(1), Move(1, 2)" in rejected.anomaly.explanation[-1]


@pytest.mark.parametrize("method", ["starting", "for_events"])
def test_the_mapping_that_a_log_configures_keeps_the_graph(method):
    mapping = Tosses()
    setattr(mapping, method, lambda _: Tosses())
    StateGraph("M", [0], ["Toss"], lambda node: {"side": node}, lambda _: [("Toss", (), 0)]).attach_to(mapping)
    assert verdict_name(check_logs(mapping, {"log": [{"step": ["Toss"], "side": 1}]})) == "refuted"


def test_a_protocol_that_cannot_be_replaced_is_an_error():
    with pytest.raises(UsageError, match="cannot be replaced"):
        Tosses().protocol.attach_to(type("Fixed", (), {"protocol": property()})())


@pytest.mark.parametrize(
    ("kind", "violating", "events", "expected"),
    [
        pytest.param(Tosses, 1, [{"step": ["Toss"], "side": 1}], "refuted", id="logged state"),
        pytest.param(Tosses, 1, [{"step": ["Toss"], "side": 2}], "upheld", id="another state"),
        pytest.param(Tosses, 0, [{"step": ["Toss"], "side": 2}], "refuted", id="initial state"),
        pytest.param(UnloggedTosses, 1, [{"step": ["Win"], "side": 0}], "refuted", id="unlogged state"),
    ],
)
def test_a_run_through_a_graph_must_satisfy_the_invariants(kind, violating, events, expected):
    edges = {0: [("Toss", (), 1), ("Toss", (), 2)], 1: [("Win", (), 0)], 2: []}
    mapping = kind()
    mapping.protocol = StateGraph(
        "M", [0], ["Toss", "Win"], lambda node: {"side": node}, edges.__getitem__, violations={violating: "Safe"}
    )
    verdict = check_logs(mapping, {"log": events})
    assert verdict_name(verdict) == expected
    assert expected == "upheld" or verdict.anomaly.explanation[0].endswith("an invariant is violated: Safe")
