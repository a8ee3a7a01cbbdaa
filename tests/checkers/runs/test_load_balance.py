"""The limits of the load balance checkers: twice an equal share."""

import pytest
from trace_tables import outcome, trace

from upheld import History, parse
from upheld.checkers.runs.load_balance import BalancedRequests, BalancedUpdates
from upheld.histories.evidence import Evidence

NODES = ["a", "b", "c", "d"]


@pytest.mark.parametrize(
    ("served", "others", "expected"),
    [
        pytest.param("aaaaabbb", "", "upheld", id="half and one for the client"),
        pytest.param("aaaaaabb", "", "one-does-it-all", id="one more"),
        pytest.param("aa", "", "undecided", id="too few to exceed the limit"),
        pytest.param("aaa", "", "one-does-it-all", id="just enough"),
        pytest.param("aaaaabbb", "0 invoke put node=a; 0 ok put", "upheld", id="another action"),
        pytest.param("aaaaabbb", "0 invoke get node=a; 0 fail get", "upheld", id="a failure"),
        pytest.param("aaa", "1 invoke get; 1 ok get 1", "one-does-it-all", id="no node"),
    ],
)
def test_requests(served, others, expected):
    text = "".join(f"0 invoke get node={node}; 0 ok get 1;" for node in served) + others
    evidence = Evidence(history=parse(text.replace(";", "\n")), trace=trace("", nodes=NODES))
    assert outcome(BalancedRequests(actions=frozenset({"get"}))(evidence)) == expected


@pytest.mark.parametrize(
    ("merged", "expected"),
    [
        pytest.param(("1234", "1234", "1234", "12"), "upheld", id="one node has half"),
        pytest.param(("1234", "1234", "1234", "123"), "each-does-it-all", id="one more"),
        pytest.param(("1", "1", "1"), "each-does-it-all", id="three nodes"),
        pytest.param(("1", "1"), "undecided", id="two nodes"),
        pytest.param(("", "", ""), "undecided", id="no updates"),
    ],
)
def test_updates(merged, expected):
    nodes = NODES[: len(merged)]
    notes = ";".join(f"{node} merged [{update}]" for node, each in zip(nodes, merged, strict=True) for update in each)
    assert (
        outcome(BalancedUpdates()(Evidence(history=History.of_events([]), trace=trace(notes, nodes=nodes)))) == expected
    )
