"""TLC's state graphs as sources. The files are dumps of tests/external/mbt/specs/Values.tla.

TLC 2.15 ran with `-dump dot,actionlabels,colorize`, and TLC of 2026 with `-difftrace -dump dot,actionlabels,constrained`.
"""

from __future__ import annotations

import gzip
from itertools import islice
from pathlib import Path

import pytest

from upheld.harness.model_based.sources.labels import LabelOptions
from upheld.harness.model_based.sources.tlc_source import load_tlc_graph
from upheld.histories.errors import MalformedHistory, UsageError

OLD, NEW = (Path(__file__).parent / "files" / f"values_tlc_{version}.dot" for version in ("2_15", "2026"))
VALUE = {
    "text": 'a "b" \\n\n/\\ c = <<',
    "range": {-1, 0, 1},
    "empty": (set(), ()),
    "pairs": {("n1", True)},
    "byNumber": {0: (-1, -2), 1: (0, -1)},
    "byNode": {"n1": {frozenset(), frozenset({1})}},
}
START = '1 [label="x = 0",style = filled]'


@pytest.fixture
def load(tmp_path):
    def load(*lines, **options):
        path = tmp_path / "graph.dot"
        path.write_text("\n".join(["strict digraph DiskGraph {", "subgraph cluster_graph {", *lines, "}", "}"]))
        return load_tlc_graph(path, LabelOptions(**options))

    return load


def node(number, x, last, *, is_initial=False):
    label = f"/\\ x = {x}\n/\\ last = {last}".replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
    return f'{number} [label="{label}"' + (",style = filled]" if is_initial else "];")


@pytest.mark.parametrize(
    ("path", "additions"),
    [(OLD, [{}]), (NEW, [{"arg1": 1, "arg2": 'x, "y")'}, {"arg1": 2, "arg2": 'x, "y")'}])],
    ids=["2.15", "2026"],
)
def test_real_dump(path, additions):
    source = load_tlc_graph(path)
    assert source.initial() == [("init", {"count": 0}, 0), ("init", {"count": 1}, 1)]
    assert source.actions == ["Wait", "Add"]
    assert source.transitions(1) == [("Wait", {}, 1), *(("Add", each, 2) for each in additions)]
    assert source.transitions(2) == [("Wait", {}, 2)]  # Add leaves the constraint
    assert source.variables(2) == {"count": 2, "value": VALUE}
    assert not source.recorded


@pytest.mark.parametrize(
    "save",
    [
        pytest.param(lambda text: gzip.compress(text.encode()), id="gzip"),
        pytest.param(lambda text: text.replace("\n", "\r\n").encode("utf-8-sig") + b"\r\n", id="BOM and CRLF"),
        pytest.param(lambda text: text.encode("utf-16"), id="UTF-16"),
    ],
)
def test_however_it_was_saved(save, tmp_path):
    (tmp_path / "graph").write_bytes(save(OLD.read_text()))
    assert load_tlc_graph(tmp_path / "graph").variables(2) == {"count": 2, "value": VALUE}


@pytest.mark.parametrize("path", [OLD, NEW], ids=["2.15", "2026"])
def test_every_truncation_is_refused(path, tmp_path):
    text = path.read_text()
    ends = [index + offset for index, each in enumerate(text) if each == "\n" for offset in (-3, 0, 1)]
    for end in [*ends[1:], len(text) - 1]:
        (tmp_path / "cut.dot").write_text(text[:end])
        with pytest.raises(MalformedHistory, match=r"cut\.dot, line \d+: the graph is truncated"):
            load_tlc_graph(tmp_path / "cut.dot")


def test_edges_before_their_states_and_stuttering(load):
    lines = ['1 -> -2 [label="M!Up"];', '-2 -> 1 [label="M!Down"];', '1 -> 1 [style="dashed"];', '-2 [label="x = 1"];']
    source = load(START, *lines)
    assert source.initial() == [("init", {}, 0)]
    assert [source.transitions(0), source.transitions(1)] == [[("Up", {}, 1)], [("Down", {}, 0)]]


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ([START, '1 -> 1 [label="",color="black"];'], "line 4: the edge does not name its action.*actionlabels"),
        ([START, "1 -> 1;"], "line 4: the edge does not name its action"),
        ([START, '1 -> 2 [label="A"];'], "line 4: the edge refers to a state that is not in the file"),
        ([START, '2 [label="x = <<1"];'], "line 4: variable x: expected `>>`"),
        ([START, '2 [label="y = 1"];'], r"line 4: the state has the variables \(y\).*-difftrace"),
        ([START, "a -> b"], "line 4: expected a state or an edge"),
        (['1 [label="x = 0"];'], "no initial state"),
    ],
)
def test_invalid_graph(load, lines, message):
    with pytest.raises((MalformedHistory, UsageError), match=f"graph.dot.*{message}"):
        load(*lines)


def test_signs_of_missing_arguments_and_states_are_in_the_coverage(load):
    edges = '1 -> 2 [label="Add"];', '1 -> 3 [label="Add"];', '1 -> 2 [label="Up"];', '1 -> 2 [label="Up"];'
    source = load(START, *edges, '2 [label="x = 1"];', '3 [label="x = 2"];')
    assert [(entry.name, entry.count) for entry in source.coverage] == [("Add", 0), ("final", 2)]


RING = [(state, action, (state * step + 1) % 50) for state in range(50) for action, step in (("Up", 1), ("Jump", 3))]
TREE = [(state, f"Add{branch}", 3 * state + branch) for state in range(13) for branch in (1, 2, 3)]


@pytest.mark.parametrize(
    ("edges", "expanded", "expected"),
    [
        pytest.param(RING, 50, [], id="complete cycle"),
        pytest.param(RING, 40, ["unchecked"], id="cycle cut off"),
        pytest.param(TREE, 40, ["interpreted"], id="complete tree"),
        pytest.param(TREE, 7, ["unchecked"], id="tree cut off"),
        pytest.param([(0, "Try", 1), (1, "Retry", 0), (1, "Finish", 2)], 3, ["interpreted"], id="retries and an end"),
        pytest.param(
            [(0, "Next", 1), (1, "Next", 0), (1, "Next", 2)], 3, ["interpreted"], id="one action for all steps"
        ),
        pytest.param([(0, "Stop", 9), (0, "Up", 1), (1, "Up", 2), (2, "Up", 2)], 4, [], id="only an early end"),
    ],
)
def test_a_graph_at_which_tlc_stopped_is_recognized(load, edges, expanded, expected):
    lines, found = ['0 [label="x = 0",style = filled]'], [0]
    for state in islice(found, expanded):
        for action, target in [(action, target) for source, action, target in edges if source == state]:
            lines += [f'{state} -> {target} [label="{action}"];', f'{target} [label="x = {target}"];']
            found += {target} - set(found)
    assert [entry.treatment for entry in load(*lines).coverage if entry.name == "final"] == expected


def test_a_dump_without_dot_is_refused(tmp_path):
    (tmp_path / "states.dump").write_text("State 1:\nx = 0\n")
    with pytest.raises(MalformedHistory, match=r"line 1: this is not a state graph.*-dump dot,actionlabels"):
        load_tlc_graph(tmp_path / "states.dump")


@pytest.mark.parametrize("keyword", ["SYMMETRY", "VIEW"])
def test_a_reduced_graph_is_refused(load, tmp_path, keyword):
    (tmp_path / "Fast.cfg").write_text(f"INIT Init\n{keyword} Same\n")
    with pytest.raises(UsageError, match=f"Fast.cfg has {keyword}"):
        load(START)
    (tmp_path / "Exact.cfg").write_text(f"INIT Init \\* {keyword} Same\n(* {keyword}\nSame *)")
    assert f"Fast.cfg has {keyword}" in str(load(START).coverage[0])


@pytest.mark.parametrize(
    ("last", "action", "arguments", "expected"),
    [
        ('"Put"', "last", None, ("Put", {})),
        ('<<"Put", 1, k>>', "last", None, ("Put", {"arg1": 1, "arg2": "k"})),
        ('[action |-> "Put", name |-> k]', "last", None, ("Put", {"name": "k"})),
        ('[op |-> "Put", n |-> 1]', "last", "last", ("Put", {"n": 1})),
        ('[name |-> "Put", args |-> <<1>>]', "last", None, ("Put", {"arg1": 1})),
        ('[tag |-> "Put", value |-> [n |-> 1]]', "last", None, ("Put", {"n": 1})),
        ('[what |-> "Put", n |-> 1]', "last.what", "last", ("Put", {"n": 1})),
        ('[what |-> "Put"]', "last.what", "last", ("Put", {})),
        ('[what |-> "Put", with |-> [n |-> 1]]', "last.what", "last.with", ("Put", {"n": 1})),
        ("[n |-> 1]", None, "last", ("Step", {"n": 1})),
        ('[action |-> "Step", n |-> 1]', None, "last", ("Step", {"n": 1})),
        ('<<"Step", 1>>', None, "last", ("Step", {"arg1": 1})),
        ('<<"k", 1>>', None, "last", ("Step", {"arg1": "k", "arg2": 1})),
        ("7", None, "last", ("Step", {"last": 7})),
    ],
)
def test_labels_from_variables(load, last, action, arguments, expected):
    lines = node(1, 0, "<<>>", is_initial=True), '1 -> 2 [label="Step"];', node(2, 1, last), '2 -> 2 [label="Done"];'
    source = load(*lines, action_variable=action, arguments_variable=arguments)
    assert source.transitions(0) == [(*expected, 1)]
    assert source.transitions(1) == [("Done", {}, 1)]  # it leaves the record of the previous step
    assert source.variables(1) == {"x": 1}
    assert {entry.treatment for entry in source.coverage} == {"interpreted"}


def test_the_other_fields_of_a_variable_are_still_compared(load):
    lines = node(1, 0, "<<>>", is_initial=True), '1 -> 2 [label="Next"];', node(2, 1, '[op |-> "Get", result |-> 5]')
    source = load(*lines, action_variable="last.op")
    assert source.transitions(0) == [("Get", {}, 1)]
    assert source.variables(1) == {"x": 1, "last": {"result": 5}}


@pytest.mark.parametrize(
    ("result", "expected"),
    [
        (None, ("Step", {})),
        ("Other", ("Other", {})),
        ({"items": [1, {2}]}, ("Step", {"items": (1, frozenset({2}))})),
        (("Other", {"n": 1}), ("Other", {"n": 1})),
    ],
)
def test_labels_from_a_function(load, result, expected):
    def function(*given):
        assert given == ("Step", {"x": 0}, {"x": 1})
        return result

    source = load(START, '1 -> 2 [label="Step"];', '2 [label="x = 1"];', function=function)
    assert source.transitions(0) == [(*expected, 1)]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"action_variable": "lats"}, "has no variable 'lats'; did you mean last"),
        ({"action_variable": "x"}, "line 4: x is 1, which does not name one action"),
        ({"action_variable": "last"}, "line 4: last is .* as in last.action"),
        ({"action_variable": "last.op"}, "line 4: last.op does not exist"),
        ({"arguments_variable": "last.args"}, "line 4: last.args does not exist"),
        ({"function": lambda *_: 7}, "line 4: the label function returned 7"),
        ({"function": lambda *_: {"n": bytearray()}}, "line 4: .* an argument of type bytearray"),
        ({"function": lambda _, before, after: after["y"]}, r"test_tlc_source.py:\d+: .*line 4, raised KeyError: 'y'"),
    ],
)
def test_invalid_labels(load, options, message):
    lines = node(1, 0, "0", is_initial=True), '1 -> 2 [label="Step"];', node(2, 1, '[name |-> "a", type |-> "b"]')
    with pytest.raises(UsageError, match=message):
        load(*lines, **options)
