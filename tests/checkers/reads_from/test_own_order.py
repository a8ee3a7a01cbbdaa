"""Clocks that may be far apart do not excuse a client that does not see what it wrote itself."""

from __future__ import annotations

import pytest

from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.reads_from.session_order import has_common_order
from upheld.checkers.staleness.decision import decide
from upheld.checkers.verdict import verdict_name
from upheld.histories.history import Header, History
from upheld.histories.notation import parse


def logs(*reads: str) -> History:
    """Two clients that write a register of their own and then read that of the other, with clocks that may be 9 ns apart."""
    lines = []
    for process, (mine, its, read) in enumerate(zip("xy", "yx", reads, strict=True)):
        lines += [f"{process} invoke write {mine}: 1 time=1", f"{process} ok write {mine}: time=2"]
        lines += [f"{process} invoke read {its}: time=3", f"{process} ok read {its}: {read} time=4"]
    return parse("\n".join(lines), header=Header(order="time", clocks=2, clock_error_ns=9))


@pytest.mark.parametrize(
    ("reads", "expected"), [(("1", "1"), "upheld"), (("1", "null"), "upheld"), (("null", "null"), "undecided")]
)
def test_each_client_did_one_thing_after_the_other(reads: tuple[str, str], expected: str) -> None:
    history = logs(*reads)
    assert not history.keeps_own_order
    assert verdict_name(LinearizabilityCheck("register").check(history)) == expected


def test_a_regular_register_is_not_upheld_by_what_the_clocks_lost() -> None:
    text = "".join(
        f"{process} invoke write {key}: 1 time=1\n{process} ok write {key}: time=2\n"
        f"{process} invoke read {key}: time=3\n{process} ok read {key}: null time=4\n"
        for process, key in enumerate("xy")
    )
    history = parse(text, header=Header(order="time", clocks=2, clock_error_ns=9))
    assert verdict_name(decide(history, ["register.regular"])["register.regular"]) != "upheld"


def test_orders_that_contradict_each_other_through_two_clients_do_not_fit_together() -> None:
    history = logs("null", "null")
    write_x, read_y, write_y, read_x = (
        next(each.invocation for each in history.operations if (each.action, each.key) == wanted)
        for wanted in (("write", "x"), ("read", "y"), ("write", "y"), ("read", "x"))
    )
    assert not has_common_order(history, [[read_x, write_x], [read_y, write_y]])
    assert has_common_order(history, [[write_x, read_x], [read_y, write_y]])
