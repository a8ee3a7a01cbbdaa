"""Strict, durable and local linearizability, and queues that wait or keep their order only roughly."""

from __future__ import annotations

from itertools import product
from random import Random

import pytest
from msgspec.structs import replace

from upheld import check_linearizability
from upheld.checkers.verdict import word
from upheld.histories.errors import UsageError
from upheld.histories.event import Kind
from upheld.histories.history import Header, History
from upheld.histories.notation import parse
from upheld.specs.model import Call
from upheld.specs.objects import Register
from upheld.testing.execution import Execution, Use


def history(text: str, **header) -> History:
    """`0 write 1` is acknowledged, `0 read -> 1` answered, and `0 write 1 -> ?` is not; one after the other."""
    lines = []
    for asked, _, told in (each.partition(" -> ") for each in text.split("; ")):
        process, action, *argument = asked.split()
        end = f"info {action}" if told == "?" else f"ok {action} {told}"
        lines += [f"{process} invoke {action} {' '.join(argument)}", f"{process} {end}"]
    return parse("\n".join(lines), header=Header(**header))


@pytest.mark.parametrize(
    ("text", "strict", "durable"),
    [
        ("0 write 1 -> ?; 1 read -> 1", "upheld", "upheld"),
        ("0 write 1 -> ?; 1 read -> null", "upheld", "upheld"),
        ("0 write 1 -> ?; 1 read -> null; 1 read -> 1", "refuted", "upheld"),
        ("0 write 1 -> ?; 1 write 2; 1 read -> 1", "refuted", "upheld"),
        ("0 write 1; 0 write 2 -> ?; 1 read -> null", "refuted", "refuted"),
    ],
)
def test_what_a_crash_cut_off_may_take_effect_later_unless_that_is_strict(text, strict, durable) -> None:
    assert word(check_linearizability(history(text), condition="strict")) == strict
    assert word(check_linearizability(history(text), condition="durable")) == durable


def test_strict_is_linearizable_with_each_crash_taken_for_a_success_or_for_a_failure() -> None:
    met = set()
    for dice in map(Random, range(60)):
        calls = [Call("write", None, at) if dice.random() < 0.5 else Call("read") for at in range(7)]
        ends = [dice.choice((Kind.OK, Kind.INFO)) if call.action == "write" else Kind.OK for call in calls]
        uses = [Use(call, dice.randrange(3), 0, dice.randrange(2), end) for call, end in zip(calls, ends, strict=True)]
        execution = Execution(Register(), uses, 3)
        told = execution.mutated(dice.randrange(99)) if execution.lies() else execution.history()
        ways = (
            [replace(each, kind=kind) for kind in (Kind.OK, Kind.FAIL)] if each.kind is Kind.INFO else [each]
            for each in told
        )
        is_wrong = all(word(check_linearizability(History.of_events(way))) == "refuted" for way in product(*ways))
        assert (word(check_linearizability(told, condition="strict")) == "refuted") == is_wrong
        met.add(is_wrong)
    assert met == {True, False}


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        ("0 enqueue 1; 1 enqueue 2; 2 dequeue -> 2; 2 dequeue -> 1", "upheld"),
        ("0 enqueue 1; 0 enqueue 2; 2 dequeue -> 2; 2 dequeue -> 1", "refuted"),
        ("0 enqueue 1; 1 enqueue 2; 2 dequeue -> 1; 2 dequeue -> null", "refuted"),
        ("0 enqueue 1; 2 dequeue -> 9", "refuted"),
        ("0 enqueue 1; 1 enqueue 1; 2 dequeue -> 1", "undecided"),
        ("0 enqueue 1; 1 enqueue 2; 2 dequeue -> ?; 3 dequeue -> null", "undecided"),
    ],
)
def test_a_local_queue_keeps_the_order_of_each_producer_and_loses_nothing(text, verdict) -> None:
    assert word(check_linearizability(history(text), "queue", condition="local")) == verdict


@pytest.mark.parametrize(
    ("model", "text", "verdict"),
    [
        ("relaxed-queue", "0 enqueue 1; 0 enqueue 2; 0 enqueue 3; 1 dequeue -> 2; 1 dequeue -> 3", "upheld"),
        ("relaxed-queue", "0 enqueue 1; 0 enqueue 2; 0 enqueue 3; 1 dequeue -> 3", "refuted"),
        ("blocking-queue", "0 enqueue 1; 0 enqueue 2; 1 dequeue -> 1; 0 enqueue 3", "upheld"),
        ("blocking-queue", "0 enqueue 1; 0 enqueue 2; 0 enqueue 3; 1 dequeue -> 1", "refuted"),
        ("blocking-queue", "1 dequeue -> null", "refuted"),
    ],
)
def test_queues_of_two(model, text, verdict) -> None:
    assert word(check_linearizability(history(text, initial=2), model)) == verdict


def test_a_condition_that_there_is_not() -> None:
    with pytest.raises(UsageError, match="did you mean strict"):
        check_linearizability(history("0 write 1"), condition="strikt")
