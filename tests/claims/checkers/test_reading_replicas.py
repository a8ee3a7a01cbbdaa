"""What readers of replicas are owed: answers without the primary, from all nodes, the same by key and by search."""

from __future__ import annotations

import pytest
from trace_tables import MS, cases, outcome, trace

from upheld.checkers.runs.load_balance import BalancedRequests
from upheld.claims.replication.checkers.replica_reads import AvailableWithoutPrimary, ClientsSurvive, SearchMatchesGet
from upheld.histories.evidence import Evidence
from upheld.histories.history import History
from upheld.histories.notation import parse


def history(text: str) -> History:
    """One event between semicolons: `TIME EVENT`, in ms."""
    lines = (line.split(maxsplit=1) for line in text.split(";") if line.strip())
    return parse("\n".join(f"{event} time={int(at) * MS}" for at, event in lines))


# --- answers without the primary

DOWN = "n1 leads 1; n2 term 1; @10 n1 crash fault;"
END = ";900 phases info final"


@pytest.mark.parametrize(
    ("notes", "events", "expected"),
    [
        pytest.param(DOWN, "20 0 invoke get x: ; 30 0 ok get x: 1", "upheld", id="answered"),
        pytest.param(DOWN, "20 0 invoke get x: ; 121 0 ok get x: 1", "unanswered", id="answered late"),
        pytest.param(DOWN, "20 0 invoke get x: ; 120 0 info get x:", "unanswered", id="given up at the bound"),
        pytest.param(DOWN, "20 0 invoke get x: ; 50 0 info get x:" + END, "undecided", id="given up before"),
        pytest.param(DOWN, "20 0 invoke get x: ; 50 0 fail get x:", "unanswered", id="refused"),
        pytest.param(DOWN, "20 0 invoke get x: " + END, "unanswered", id="never answered"),
        pytest.param(DOWN, "20 0 invoke get x: 5 ; 50 0 fail get x:", "undecided", id="it asked for more"),
        pytest.param(DOWN, "20 0 invoke put x: ; 50 0 fail put x:", "undecided", id="a write"),
        pytest.param(DOWN, "5 0 invoke get x: ; 300 0 ok get x: 1", "undecided", id="it began before the crash"),
        pytest.param(DOWN + "n2 leads 2", "20 0 invoke get x: " + END, "undecided", id="there is a new primary"),
        pytest.param(DOWN + "@99 n2 crash fault", "20 0 invoke get x: " + END, "undecided", id="most nodes are down"),
        pytest.param(DOWN + "@99 c0 crash fault", "20 0 invoke get x: " + END, "unanswered", id="a client is down"),
        pytest.param(
            "n1 leads 1; @10 n2 crash fault", "20 0 invoke get x: " + END, "undecided", id="a replica is down"
        ),
    ],
)
def test_reads_are_answered_while_the_primary_is_down_and_most_nodes_are_up(
    notes: str, events: str, expected: str
) -> None:
    judge = AvailableWithoutPrimary(actions=frozenset({"get"}), bound=100 * MS)
    assert outcome(judge(Evidence(history(events), trace(notes, nodes=("n1", "n2", "n3"))))) == expected


# --- shared work


@pytest.mark.parametrize(
    ("shares", "expected"),
    [
        ({"n1": 3, "n2": 3, "n3": 3, "n4": 3}, "upheld"),
        ({"n1": 7, "n2": 5}, "upheld"),
        ({"n1": 8, "n2": 4}, "one-does-it-all"),
        ({"n1": 3}, "one-does-it-all"),
        ({"n1": 2}, "undecided"),
        ({}, "undecided"),
    ],
)
def test_nobody_answers_more_than_twice_its_part_and_one(shares: dict[str, int], expected: str) -> None:
    nodes = [node for node, count in shares.items() for _ in range(count)]
    text = ";".join(f"1 0 invoke get x: node=n4 ; 2 0 ok get x: 1 node={node}" for node in nodes)
    judge = BalancedRequests(actions=frozenset({"get"}))
    assert outcome(judge(Evidence(history(text), trace("", nodes=("n1", "n2", "n3", "n4"))))) == expected


def test_a_client_that_goes_on_as_another_process_may_begin_at_the_same_node() -> None:
    text = ";".join(f"1 {each} invoke get x: session=0 ; 2 {each} ok get x: 1 node=n4" for each in (0, 2))
    evidence = Evidence(history(text), trace("", nodes=("n1", "n2", "n3", "n4", "n5")))
    assert outcome(BalancedRequests(actions=frozenset({"get"}))(evidence)) == "undecided"


# --- search and get

GET = '10 0 invoke get p1: ; 20 0 ok get p1: ["Red\\u0020Mouse",3] node=n1 ;'


@pytest.mark.parametrize(
    ("notes", "events", "expected"),
    [
        pytest.param("", GET, "undecided", id="no search"),
        pytest.param("", GET + '30 0 invoke search mouse: ; 40 0 ok search mouse: [["p1","Red\\u0020Mouse",3]] node=n1', "upheld", id="found"),
        pytest.param("", GET + "30 0 invoke search mouse: ; 40 0 ok search mouse: [] node=n1", "search-differs", id="not found"),
        pytest.param("", GET + "30 0 invoke search phone: ; 40 0 ok search phone: [] node=n1", "upheld", id="not meant"),
        pytest.param("", GET + '30 0 invoke search phone: ; 40 0 ok search phone: [["p1","Red\\u0020Mouse",3]] node=n1', "search-differs", id="found by another name"),
        pytest.param("", GET + '30 0 invoke search mouse: ; 40 0 ok search mouse: [["p1","Red\\u0020Mouse",4]] node=n1', "search-differs", id="in another state"),
        pytest.param("", GET + "30 0 invoke search mouse: ; 40 0 ok search mouse: [] node=n2", "undecided", id="at another node"),
        pytest.param("", GET + "30 1 invoke search mouse: ; 40 1 ok search mouse: [] node=n1", "undecided", id="in another session"),
        pytest.param("@25 n1 state 1 {}", GET + "30 0 invoke search mouse: ; 40 0 ok search mouse: [] node=n1", "undecided", id="changed in between"),
        pytest.param("@25 n2 state 1 {}", GET + "30 0 invoke search mouse: ; 40 0 ok search mouse: [] node=n1", "search-differs", id="another node changed"),
        pytest.param("", '10 0 invoke search a: ; 20 0 ok search a: [["p1","a",3]] node=n1 ; 30 0 invoke get p1: ; 40 0 ok get p1: null node=n1', "search-differs", id="found, and not there"),
    ],
)  # fmt: skip
def test_a_search_and_a_get_of_one_state_agree(notes: str, events: str, expected: str) -> None:
    assert outcome(SearchMatchesGet()(Evidence(history(events), trace(notes)))) == expected


# --- clients


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("nobody crashes", "n1 leads 1", "undecided"),
        ("a node crashes", "n1 crash fault", "upheld"),
        ("a client crashes", "n1 crash fault; c0 crash fault", "client-crashed"),
    ),
)
def test_no_client_crashes(text: str, expected: str) -> None:
    assert outcome(ClientsSurvive().check(trace(text, nodes=("n1",)))) == expected
