"""A test that could have missed a bug says so, and is undecided until the user accepts the gap."""

from __future__ import annotations

import asyncio
import json
import threading

import pytest

from upheld import Refuted, Undecided, Upheld, UsageError
from upheld.harness.model_based.world import ModelBasedWorld
from upheld.model_based import check_implementation
from upheld.specs.protocols import Immutable, action, put


class Node(Immutable):
    term: int = 0
    log: tuple[int, ...] = ()


class State(Immutable):
    nodes: tuple[Node, ...] = (Node(), Node())
    names: frozenset[str] = frozenset("ab")


class Voting:
    indices = (0, 1)

    def initial(self):
        return State()

    @action("indices")
    def advance(self, state, index):
        node = state.nodes[index]
        return State(put(state.nodes, index, Node(node.term + 1, (*node.log, index)))) if node.term < 2 else None


class Cluster:
    def __init__(self):
        self.terms = [0, 0]

    def advance(self, index):
        self.count(index)

    def count(self, index):
        self.terms[index] += 1

    def state(self):
        nodes = [{"term": term, "log": [index] * term} for index, term in enumerate(self.terms)]
        return {"nodes": nodes, "names": ["a", "b"]}


def cluster(**members):
    return type("Changed", (Cluster,), {"__module__": __name__, **members})


def terms_only(self):
    return {"nodes": [{"term": term} for term in self.terms], "names": ["a", "b"]}


async def fail():
    await asyncio.sleep(0)
    raise ValueError("lost")


async def forget_a_task(self, index):
    self.count(index)
    self.task = asyncio.create_task(fail())
    await asyncio.wait([self.task])


async def handle_a_task(self, index):
    await forget_a_task(self, index)
    assert self.task.exception()


def forget_a_thread(self, index):
    self.count(index)
    thread = threading.Thread(target=lambda: 1 / 0)
    thread.start()
    thread.join()


def dispatch(self, action, **arguments):
    getattr(self, f"do_{action}")(**arguments)


GAPS = {
    "task": (cluster(advance=forget_a_task), (), "background", "a task raised ValueError: lost at "),
    "thread": (cluster(advance=forget_a_thread), (), "background", "a thread raised ZeroDivisionError"),
    "only a constant": (cluster(state=lambda _: {"names": {"a", "b"}}), "nodes", "unchanged", "does nothing"),
    "only the start": (
        cluster(state=lambda self: {} if any(self.terms) else Cluster.state(self)),
        ["nodes", "names"],
        "unchanged",
        "does nothing",
    ),
    "every part ignored": (
        cluster(state=lambda _: {"nodes": [{}, {}]}),
        ["nodes.*.*", "names"],
        "unchanged",
        "does nothing",
    ),
    "misspelled method beside step": (
        cluster(advance=None, advnce=lambda *_: None, step=lambda self, action, index: self.count(index)),
        (),
        "advnce",
        "rename it to advance",
    ),
}


@pytest.mark.parametrize("case", GAPS)
def test_a_gap_is_undecided_unless_it_is_accepted(case):
    driver, ignore, name, text = GAPS[case]
    hook = threading.excepthook
    verdict = check_implementation(Voting, driver, ignore=ignore).verdict
    assert isinstance(verdict, Undecided)
    assert text in verdict.reason
    assert isinstance(check_implementation(Voting, driver, ignore=ignore, accept=name).verdict, Upheld)
    assert threading.excepthook is hook


@pytest.mark.parametrize(
    ("driver", "notes"),
    [
        pytest.param(Cluster, [], id="helper"),
        pytest.param(cluster(advance=handle_a_task), [], id="handled task"),
        pytest.param(cluster(advance=None, step=dispatch, do_advance=Cluster.advance), [], id="dispatch by name"),
        pytest.param(cluster(crash=lambda _: None), ["method crash"], id="method for no action"),
    ],
)
def test_an_ordinary_driver_is_upheld(driver, notes):
    verdict = check_implementation(Voting, driver).verdict
    assert isinstance(verdict, Upheld)
    assert [note.partition(":")[0] for note in verdict.notes] == notes


@pytest.mark.parametrize(
    ("ignore", "expected"),
    [
        (["nodes.*.log"], Upheld),
        (["nodes[0].log", "nodes.1.log"], Upheld),
        (["nodes.0.log"], Refuted),
        (["nodes.*.term"], Refuted),
    ],
    ids=str,
)
def test_an_ignored_part_may_be_missing(ignore, expected):
    assert isinstance(check_implementation(Voting, cluster(state=terms_only), ignore=ignore).verdict, expected)


def test_a_failure_beside_an_ignored_part_is_explained_and_replayed_without_it():
    result = check_implementation(Voting, cluster(state=terms_only, count=lambda *_: None), ignore="nodes.*.log")
    assert result.verdict.anomaly.explanation[-2:] == ("Differences:", "  nodes[0].term: expected 1, got 0")
    fixed = check_implementation(Voting, cluster(state=terms_only), ignore="nodes.*.log").driver
    assert isinstance(ModelBasedWorld(fixed).run(result.counterexample), Upheld)


@pytest.mark.parametrize(
    ("name", "message"),
    [("node.*.log", "did you mean nodes"), ("nodes.*.logs", "did you mean log"), ("names.a", "only as a whole")],
)
def test_a_part_that_cannot_be_left_out_is_a_usage_error(name, message):
    with pytest.raises(UsageError, match=message):
        check_implementation(Voting, Cluster, ignore=name)


class Counter:
    x = 0

    def add(self):
        self.x += 1

    def state(self):
        return {"x": self.x}


class ResettingCounter(Counter):
    def reset(self):
        self.x = 0


def test_a_method_that_no_trace_calls_is_undecided(tmp_path):
    states = [{"x": x, "last": "add"} for x in range(3)]
    (tmp_path / "a.itf.json").write_text(json.dumps({"vars": ["x", "last"], "states": states}))
    assert isinstance(check_implementation(tmp_path, Counter, action_variable="last").verdict, Upheld)
    verdict = check_implementation(tmp_path, ResettingCounter, action_variable="last").verdict
    assert "method reset: never called, because no trace has this action" in verdict.reason


def write_graph(folder, targets):
    edges = [f'0 -> {target} [label="Add"];\n{target} [label="x = {target}"];' for target in targets]
    lines = ["digraph DiskGraph {", "subgraph cluster_graph {", '0 [label="x = 0",style = filled]', *edges, "}", "}"]
    (folder / "graph.dot").write_text("\n".join(lines))
    return folder / "graph.dot"


@pytest.mark.parametrize(("targets", "expected"), [([1, 2], Upheld), ([1, 2, 3], Undecided)], ids=["half", "most"])
def test_untaken_transitions_of_a_graph_without_arguments(targets, expected, tmp_path):
    verdict = check_implementation(write_graph(tmp_path, targets), Counter).verdict
    assert isinstance(verdict, expected)
    assert any("pass --labels" in note for note in verdict.notes)
    assert any("the graph is incomplete" in note for note in verdict.notes)


def test_a_refutation_names_a_configuration_with_symmetry(tmp_path):
    (tmp_path / "Fast.cfg").write_text("SYMMETRY Same")
    (tmp_path / "Exact.cfg").write_text("INIT Init")
    verdict = check_implementation(write_graph(tmp_path, [2]), Counter).verdict
    assert isinstance(verdict, Refuted)
    assert any("Fast.cfg has SYMMETRY" in note for note in verdict.notes)
