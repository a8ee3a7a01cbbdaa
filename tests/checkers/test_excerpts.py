"""What checkers of workloads find is no refutation where the history does not hold all that happened."""

import pytest

from upheld import Refuted, Undecided, Upheld, parse
from upheld.checkers.assess import assess

SET = "0 invoke add 1\n0 ok add\n1 invoke read\n1 ok read "
QUEUE = "0 invoke enqueue 1\n0 ok enqueue\n1 invoke dequeue\n1 ok dequeue "
COUNTER = "0 invoke increment\n0 ok increment\n1 invoke value\n1 ok value "


@pytest.mark.parametrize("outside", ["start", "anything"])
@pytest.mark.parametrize("text", [f"{SET}[1,2]", f"{QUEUE}2"])
def test_what_nobody_put_there_may_have_been_there_before(text, outside):
    assert isinstance(assess(parse(text)).verdict, Refuted)
    found = assess(parse(text), outside=outside).verdict
    assert isinstance(found, Undecided)
    assert "may explain" in found.reason


def test_what_was_put_there_and_is_lacking_refutes_all_the_same():
    assert isinstance(assess(parse(f"{SET}[]"), outside="start").verdict, Refuted)


def test_a_counter_may_have_begun_with_any_sum():
    history = parse(f"{COUNTER}101")
    assert isinstance(assess(history, outside="start").verdict, Upheld)
    refuted = assess(history).verdict
    assert isinstance(refuted, Refuted)
    assert "this depends on the initial value: with --initial 100 the verdict would be upheld" in refuted.notes
