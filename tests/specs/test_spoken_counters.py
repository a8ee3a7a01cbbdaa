"""A counter whose actions have names of their own."""

import pytest

from upheld import Refuted, Upheld, parse
from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.specs.objects.configurable_counter import ConfigurableCounter, CounterAction

WORDS = {
    "get_and_increment": CounterAction(1, "before"),
    "decrement_and_get": CounterAction(-1, "after"),
    "deposit": CounterAction(1, "nothing"),
    "value": CounterAction(0, "after"),
}


@pytest.mark.parametrize(
    ("action", "right", "wrong"),
    [("get_and_increment", 5, 6), ("decrement_and_get", 4, 5), ("value", 5, 0)],
)
def test_an_action_answers_with_the_sum_before_or_after_it(action: str, right: int, wrong: int) -> None:
    for answer, verdict in ((right, Upheld), (wrong, Refuted)):
        text = f"0 invoke deposit 5\n0 ok deposit\n0 invoke {action}\n0 ok {action} {answer}"
        assert isinstance(LinearizabilityCheck(ConfigurableCounter(WORDS)).check(parse(text)), verdict)


def test_where_it_began_is_told_by_the_first_answer() -> None:
    text = "0 invoke get_and_increment\n0 ok get_and_increment 7\n1 invoke value\n1 ok value "
    checker = LinearizabilityCheck(ConfigurableCounter(WORDS), outside="start")
    assert isinstance(checker.check(parse(f"{text}8")), Upheld)
    assert not isinstance(checker.check(parse(f"{text}7")), Upheld)
