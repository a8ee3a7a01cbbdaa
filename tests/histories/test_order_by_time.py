"""Real-time order told by times: what may have been at once overlaps, and what a session did one after the other does not."""

from __future__ import annotations

from itertools import combinations
from random import Random

import pytest

from upheld.histories.event import Operation
from upheld.histories.history import Header, History
from upheld.histories.notation import parse


def timed(text: str, *, error_ns: int = 0) -> History:
    return parse(text, header=Header(order="time", clocks=2, clock_error_ns=error_ns))


def random_logs(random: Random) -> History:
    """The logs of three clients, one after the other, with many equal times."""
    lines = []
    for process in range(3):
        now = random.randrange(3)
        for number in range(random.randint(1, 4)):
            lines.append(f"{process} invoke write {number} time={now}")
            now += random.choice((0, 0, 1, 2))
            lines.append(f"{process} {random.choice(('ok', 'ok', 'fail'))} write time={now}")
            now += random.choice((0, 0, 1))
    return timed("\n".join(lines), error_ns=random.choice((0, 0, 1)))


def surely_before(one: Operation, other: Operation, error_ns: int) -> bool:
    return one.completed_ns + error_ns < other.invoked_ns - error_ns


def test_a_process_that_goes_on_at_the_time_of_its_answer_had_been_answered() -> None:
    history = timed("0 invoke write 6 time=10\n0 ok write time=12\n0 invoke read time=12\n0 ok read null time=15")
    write, read = history.operations
    assert write.precedes(read)


def test_others_at_that_time_still_overlap_both() -> None:
    history = timed(
        "0 invoke write 1 time=1\n0 ok write time=5\n0 invoke read time=5\n0 ok read 1 time=9\n"
        "1 invoke write 2 time=2\n1 ok write time=5\n2 invoke read time=5\n2 ok read 1 time=8"
    )
    of_zero, of_others = (
        [each for each in history.operations if (each.process == 0) is mine] for mine in (True, False)
    )
    assert of_zero[0].precedes(of_zero[1])
    assert not any(one.precedes(two) or two.precedes(one) for one in of_zero for two in of_others)


def test_two_that_go_on_at_once_cannot_both_be_kept_and_the_history_says_so() -> None:
    goes_on = "{0} invoke write 1 time=1\n{0} ok write time=5\n{0} invoke read time=5\n{0} ok read 1 time=9\n"
    assert timed(goes_on.format(0)).keeps_own_order
    both = timed(goes_on.format(0) + goes_on.format(1))
    assert not both.keeps_own_order
    assert both.as_timed().keeps_own_order


@pytest.mark.slow
def test_nothing_of_others_is_before_anything_that_may_have_been_at_once() -> None:
    random = Random("times")
    for _ in range(300):
        history = random_logs(random)
        error = history.header.clock_error_ns
        for one, other in combinations(history.operations, 2):
            if one.process != other.process:
                assert one.precedes(other) == surely_before(one, other, error), str(list(history))
                assert other.precedes(one) == surely_before(other, one, error)
            elif history.keeps_own_order:
                assert one.precedes(other)
