"""What a history does not hold: how its objects began, and what others wrote."""

from __future__ import annotations

from typing import Any, Literal

import pytest

from upheld import native
from upheld.checkers.linearizability import LinearizabilityCheck, find_witness_error
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict
from upheld.histories.notation import parse
from upheld.specs.objects import model_named

Outside = Literal["start", "anything"]
OUTSIDE: tuple[Outside, ...] = ("start", "anything")

READ_WHAT_IS_WRITTEN_LATER = "0 invoke read\n0 ok read 5\n1 invoke write 5\n1 ok write"
OVERWRITTEN = "0 invoke write 1\n0 ok write\n0 invoke write 2\n0 ok write\n1 invoke read\n1 ok read 1"
FOREIGN = "0 invoke write 1\n0 ok write\n1 invoke read\n1 ok read 8\n1 invoke read\n1 ok read 9"


def judged(text: str, outside: Outside, model: str = "register", engine: Any = None) -> Verdict:
    return LinearizabilityCheck(model, outside=outside, engine=engine).check(parse(text))


@pytest.mark.parametrize("engine", ["native", "pure"] if native.core else ["pure"])
@pytest.mark.parametrize(
    ("text", "start", "anything"),
    [
        (READ_WHAT_IS_WRITTEN_LATER, Upheld, Upheld),
        (OVERWRITTEN, Refuted, Undecided),
        (FOREIGN, Refuted, Upheld),
        ("0 invoke read\n0 ok read 5\n1 invoke read\n1 ok read 6", Refuted, Upheld),
        ("0 invoke write 5\n1 invoke read\n1 ok read 5\n0 fail write", Upheld, Upheld),
    ],
    ids=["there before and written later", "overwritten", "from others", "two starts", "of a write that failed"],
)
def test_a_verdict_says_what_can_explain_the_history(text: str, start: type, anything: type, engine: str) -> None:
    assert isinstance(judged(text, "start", engine=engine), start)
    assert isinstance(judged(text, "anything", engine=engine), anything)


def test_each_key_has_a_start_of_its_own_and_it_is_told() -> None:
    verdict = judged("0 invoke get x:\n0 ok get x: 3\n0 invoke get y:\n0 ok get y: 4", "start", "kv")
    assert isinstance(verdict, Upheld)
    assert verdict.notes == (
        'the initial value of key "x" is assumed to be 3; the initial value of key "y" is assumed to be 4',
    )


def test_what_others_wrote_is_counted() -> None:
    assert judged(FOREIGN, "anything").notes == ("2 of the values read are assumed to come from external writes",)


def test_what_only_a_second_write_from_outside_explains_is_open() -> None:
    verdict = judged(OVERWRITTEN, "anything")
    assert isinstance(verdict, Undecided)
    assert not verdict.is_vacuous
    assert verdict.reason == ("unless a client outside this history wrote 1 again, no order explains these operations")


def test_a_refutation_holds_for_every_start() -> None:
    verdict = judged("0 invoke cas [5,6]\n0 ok cas false\n1 invoke read\n1 ok read 5", "start", "cas-register")
    assert isinstance(verdict, Refuted)
    assert str(verdict.anomaly).splitlines()[0] == (
        "After cas([5,6]) returned false, read() must return null, 6 or another value; it returned 5, which no operation had written."
    )


@pytest.mark.parametrize(
    ("model", "text", "start"),
    [
        ("queue", "0 invoke dequeue\n0 ok dequeue 3\n0 invoke enqueue 5\n0 ok enqueue\n0 invoke dequeue\n0 ok dequeue 4", "[3,4]"),
        ("stack", "0 invoke pop\n0 ok pop 3\n0 invoke pop\n0 ok pop 4", "[4,3]"),
        ("counter", "0 invoke add 2\n0 ok add\n0 invoke read\n0 ok read 9\n0 invoke add 1\n0 ok add\n0 invoke read\n0 ok read 10", "7"),
        ("mutex", "0 invoke release\n0 ok release\n1 invoke acquire\n1 ok acquire", ""),
        ("multi-register", '0 invoke txn [["r","x",null],["w","x",2],["r","x",null]]\n0 ok txn [["r","x",1],["w","x",2],["r","x",2]]', ""),
    ],
)  # fmt: skip
def test_an_object_that_is_no_cell_begins_with_what_its_answers_suggest(model: str, text: str, start: str) -> None:
    assert isinstance(LinearizabilityCheck(model).check(parse(text)), Refuted)
    for outside in OUTSIDE:
        verdict = judged(text, outside, model)
        assert isinstance(verdict, Upheld)
        assert find_witness_error(verdict.witness, parse(text), model_named(model)) is None
        assert not start or verdict.notes == (f"the initial value is assumed to be {start}",)


def test_what_the_suggested_start_does_not_explain_is_open() -> None:
    verdict = judged("0 invoke enqueue 3\n0 ok enqueue\n0 invoke dequeue\n0 ok dequeue null", "start", "queue")
    assert isinstance(verdict, Undecided)
    assert "cannot determine whether another initial state would explain it" in verdict.reason
