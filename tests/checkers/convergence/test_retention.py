"""What a place has acknowledged shows there from then on; other places may lack it."""

from __future__ import annotations

import pytest

from upheld.checkers.convergence.agreement import Lossless
from upheld.checkers.convergence.elements import Retained
from upheld.checkers.verdict import Refuted, Upheld, verdict_name
from upheld.histories.notation import parse

ADDED = "0 invoke add 1 node=n1\n0 ok add node=n1\n"


def read(shown: str, *, node: str = "n1", process: int = 1) -> str:
    return f"{process} invoke read node={node}\n{process} ok read {shown} node={node}\n"


@pytest.mark.parametrize(
    ("history", "kept", "own"),
    [
        (ADDED + read("[1]"), "upheld", "undecided"),
        (ADDED + read("[]"), "refuted", "undecided"),
        (ADDED + read("[]", process=0), "refuted", "refuted"),
        (ADDED + read("[]", node="n2"), "undecided", "undecided"),
        (ADDED + "2 invoke remove 1 node=n2\n2 info remove\n" + read("[]"), "undecided", "undecided"),
        ("1 invoke read node=n1\n" + ADDED + "1 ok read [] node=n1\n", "undecided", "undecided"),
        ("0 invoke add 1 node=n1\n0 info add\n" + read("[]"), "undecided", "undecided"),
    ],
    ids=["it shows", "it is gone", "to whoever added it", "elsewhere", "removed", "read meanwhile", "not acknowledged"],
)
def test_an_element_stays_where_it_was_acknowledged(history: str, kept: str, own: str) -> None:
    assert verdict_name(Retained().check(parse(history))) == kept
    assert verdict_name(Retained(own=True).check(parse(history))) == own


def test_the_anomaly_is_the_add_and_the_read_that_lacks_it() -> None:
    verdict = Retained().check(parse(ADDED + read("[1]") + read("[]") + read("[1]")))
    assert isinstance(verdict, Refuted)
    assert [operation.invocation for operation in verdict.anomaly.operations] == [0, 4]
    assert verdict.anomaly.history is not None
    assert len(verdict.anomaly.history.operations) == 2


def test_a_node_that_is_dead_for_ever_need_not_be_read_in_the_end() -> None:
    phases = 'phases info heal\nnemesis info forsake ["n2"]\nphases info quiet\nphases info final\n'
    elsewhere = "0 invoke add 2 node=n2\n0 ok add node=n2\n"
    assert isinstance(Lossless().check(parse(ADDED + elsewhere + phases + read("[1,2]"))), Upheld)
