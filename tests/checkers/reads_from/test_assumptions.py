"""What refutes a history whose start is not known: only what no start explains."""

from __future__ import annotations

import pytest

from upheld.checkers import staleness
from upheld.checkers.causality.decision import decide
from upheld.checkers.verdict import Refuted, Undecided, Upheld
from upheld.histories.notation import parse

READ_BEFORE_IT_WAS_WRITTEN = "0 invoke read\n0 ok read 1\n1 invoke write 1\n1 ok write\n"
LOST_UPDATE = "0 invoke write 1\n0 ok write\n0 invoke write 2\n0 ok write\n0 invoke read\n0 ok read {}\n"
OF_A_CAS = "0 invoke write 1\n0 ok write\n1 invoke cas [70,2]\n2 invoke read\n2 ok read 2\n2 invoke read\n2 ok read 2\n"


def verdict(text: str, outside: str, model: str = "causal.real-time") -> object:
    return decide(parse(text), [model], outside=outside)[model]


def test_a_value_that_is_written_later_may_have_been_there_before() -> None:
    assert isinstance(verdict(READ_BEFORE_IT_WAS_WRITTEN, "nothing"), Refuted)
    found = verdict(READ_BEFORE_IT_WAS_WRITTEN, "start")
    assert isinstance(found, Undecided)
    assert found.reason.startswith(
        "no order explains these operations unless the initial value of the object was also written later"
    )


@pytest.mark.parametrize(("read", "expected"), [(1, Refuted), (2, Upheld), (7, Refuted)])
def test_no_start_brings_back_what_a_session_overwrote(read: int, expected: type) -> None:
    assert isinstance(verdict(LOST_UPDATE.format(read), "start"), expected)


def test_a_cas_that_may_never_have_happened_tells_no_start() -> None:
    assert not isinstance(verdict(OF_A_CAS, "start", "causal.no-circularity"), Refuted)
    assert not isinstance(verdict("0 invoke read\n0 ok read 2\n" + OF_A_CAS, "start"), Refuted)


def test_in_an_excerpt_somebody_else_may_have_written_it_again() -> None:
    found = verdict(LOST_UPDATE.format(1), "anything")
    assert isinstance(found, Undecided)
    assert found.reason.startswith("no order explains these operations unless an external client wrote 1 again")


def test_what_was_read_first_may_have_been_there_for_a_while_later() -> None:
    text = """
        1 invoke txn [["r","x",null]]
        1 ok txn [["r","x",2]]
        1 invoke txn [["r","x",null],["w","x",2]]
        1 ok txn [["r","x",null],["w","x",2]]
        0 invoke txn [["w","x",null],["w","x",3]]
        0 ok txn [["w","x",null],["w","x",3]]
    """
    assert isinstance(verdict(text, "start", "causal.no-circularity"), Undecided)
    assert isinstance(verdict(text, "start", "causal.weak"), Refuted)


@pytest.mark.parametrize(
    ("passing", "expected"), [('["w","x",null],', Undecided), ('["w","y",null],', Refuted), ("", Refuted)]
)
def test_what_was_read_may_have_been_there_for_a_while_where_the_start_is_told(passing: str, expected: type) -> None:
    """Who reads null need not have it from session 1, which read what the reader wrote afterwards."""
    text = f"""
        0 invoke txn [["r","x",null]]
        0 ok txn [["r","x",null]]
        0 invoke txn [["w","x",1],["r","x",null]]
        0 ok txn [["w","x",1],["r","x",1]]
        1 invoke txn [["r","x",null],["w","x",null]]
        1 ok txn [["r","x",1],["w","x",null]]
        3 invoke txn [["r","x",null]]
        3 ok txn [["r","x",70]]
        2 invoke txn [{passing}["w","x",2]]
        2 ok txn [{passing}["w","x",2]]
    """
    assert isinstance(verdict(text, "start", "causal.no-circularity"), expected)


@pytest.mark.parametrize(("pending", "expected"), [("", Refuted), ("1 invoke cas [2,3]\n", Undecided)])
def test_a_read_during_a_write_of_a_safe_register_tells_no_start(pending: str, expected: type) -> None:
    """Whoever reads 70 while a cas may be writing has not seen that it was there at first; otherwise 2 was not."""
    text = (
        f"1 invoke cas [2,1]\n1 ok cas true\n1 invoke cas [1,2]\n1 ok cas true\n{pending}0 invoke read\n0 ok read 70\n"
    )
    found = staleness.decide(parse(text), ["register.safe"], outside="start")["register.safe"]
    assert isinstance(found, expected)
