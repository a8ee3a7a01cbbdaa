"""A story has all that it takes to check it by hand, and little else."""

from __future__ import annotations

import pytest

from upheld import check_linearizability
from upheld.histories.history import Header
from upheld.histories.notation import parse
from upheld.histories.values import Map


def story(model: str, *steps: str, initial=None, **asked) -> list[str]:
    """`0 write 1` is acknowledged at once, `0 read -> 1` answered, and `0 write 1 -> ?` is not; `0 invoke read` is as it stands."""
    lines = []
    for call, _, told in (each.partition(" -> ") for step in steps for each in step.split("; ")):
        process, action, *_ = call.split()
        end = f"info {action}" if told == "?" else f"ok {action} {told}"
        lines += [call] if action in {"invoke", "ok"} else [call.replace(" ", " invoke ", 1), f"{process} {end}"]
    header = Header() if initial is None else Header(initial=initial)
    return [*check_linearizability(parse("\n".join(lines), header=header), model, **asked).anomaly.explanation]


def test_it_says_who_overlapped_whom() -> None:
    writes = "0 invoke write 1; 1 invoke write 2; 0 ok write; 1 ok write"
    assert story("register", writes, "2 read -> 1; 2 read -> 2")[1:] == [
        "  1. process 0  write(1) -> ok  events 0-2",
        "  2. process 1  write(2) -> ok  events 1-3  (overlaps 1)",
        "  3. process 2  read() -> 1     events 4-5",
        "  4. process 2  read() -> 2     events 6-7",
        "Operation 3 read 1 after operation 2 wrote 2, and completed before operation 4 was invoked.",
        "Showing 4 of 4 operations (4 ok, 0 fail, 0 info).",
    ]


def test_it_says_what_an_operation_must_have_done_that_nobody_answered() -> None:
    told = story("queue", "0 dequeue -> ?; 1 enqueue 1; 1 enqueue 2; 2 dequeue -> 2; 2 dequeue -> 1")
    assert told[1] == "  1. process 0  dequeue() -> ?    events 0-1  (it must have taken effect, and returned 1)"


def test_or_may_have_done() -> None:
    told = story("cas-register", "0 write 1; 1 cas [5,6] -> ?; 2 read -> 6")
    assert told[2] == "  2. process 1  cas([5,6]) -> ?  events 2-3  (it may have taken effect, and returned false)"


def test_whoever_was_refused_when_it_wrote_what_was_found_is_named() -> None:
    assert story("cas-register", "0 write 1; 1 cas [2,3] -> false; 2 read -> 3")[2:5] == [
        "  2. process 1  cas([2,3]) -> false  events 2-3",
        "  3. process 2  read() -> 3          events 4-5",
        "Operation 2 tried to write that value, but was rejected.",
    ]


def test_of_a_long_transaction_it_names_the_read() -> None:
    before = (f'0 txn [["w","x",{each}]] -> [["w","x",{each}]]' for each in range(300))
    reads = '1 txn [["r","x",null],["r","y",null],["r","z",null]] -> [["r","x",7],["r","y",null],["r","z",null]]'
    told = story("multi-register", *before, reads)
    assert 'the txn of process 1 must return [["r","x",299]' in told[0]
    assert 'it returned [["r","x",7]' in told[0]


@pytest.mark.parametrize("model", ["mutex", "owned-mutex", "reentrant-mutex"])
def test_of_a_lock_that_went_round_for_long_only_the_end_is_told(model) -> None:
    rounds = (f"{each % 5} acquire; {each % 5} release" for each in range(400))
    told = story(model, *rounds, "0 acquire; 1 acquire")
    assert [line for line in told if line.startswith(" ")] == [
        "  1. process 0  acquire() -> true  events 1600-1601",
        "  2. process 1  acquire() -> true  events 1602-1603",
    ]


def test_a_sum_is_told_from_the_read_before() -> None:
    assert story("counter", *["0 add 2"] * 300, "1 read -> 600; 0 add 5; 2 add -1 -> ?; 1 read -> 602") == [
        "The counter was 600 for process 1, so after that process 1 must find at least 604; it found 602.",
        "  1. process 1  read() -> 600  events 600-601",
        "  2. process 0  add(5) -> ok   events 602-603",
        "  3. process 2  add(-1) -> ?   events 604-605",
        "  4. process 1  read() -> 602  events 606-607",
        "In between, 5 were certainly added, and at most 1 can have been subtracted.",
        "Showing 4 of 304 operations (303 ok, 0 fail, 1 info).",
    ]


def test_so_is_a_balance_that_a_transfer_was_refused_for() -> None:
    there, back = (f'0 transfer {{"from":"{one}","to":"{other}","amount":4}}' for one, other in ("ab", "ba"))
    steps = *[there, back] * 150, '1 read -> {"a":9,"b":0}', f"{there} -> false"
    assert story("bank", *steps, initial=Map({"a": 9, "b": 0}))[0] == (
        'The balance of "a" was 9 for process 1, so after that process 0 must find at least 9; '
        "the result of its transfer shows that it found at most 3."
    )


def test_many_operations_of_a_few_kinds_are_counted() -> None:
    assert story("semaphore", *["0 acquire"] * 51, initial=50)[1] == "  48 times: acquire() -> true"


def test_a_count_is_not_said_to_be_an_element() -> None:
    assert (
        story("multiset", "0 add 1; 1 count 1 -> 0")[0]
        == "After add(1) returned, count(1) must return 1; it returned 0."
    )


def test_what_is_not_even_set_linearizable_is_told_without_what_came_and_went() -> None:
    rounds = (f"0 enqueue {each}; 1 dequeue -> {each}" for each in range(50))
    assert story("queue", *rounds, "1 dequeue -> 49", condition="set")[1:] == [
        "  1. process 0  enqueue(49) -> ok  events 196-197",
        "  2. process 1  dequeue() -> 49    events 198-199",
        "  3. process 1  dequeue() -> 49    events 200-201",
        "Showing 3 of 101 operations (101 ok, 0 fail, 0 info).",
    ]
