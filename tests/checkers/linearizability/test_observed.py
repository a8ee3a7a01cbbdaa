"""Nothing is upheld that could not have been refuted."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.verdict import Undecided, Upheld
from upheld.histories.notation import parse
from upheld.specs.model import Call


@pytest.mark.parametrize(
    ("text", "missing"),
    [
        ("", "there is no operation"),
        ("0 invoke write 1\n0 ok write", "no operation read a value, so no result could have been wrong"),
        ("0 invoke write 1\n0 ok write\n1 invoke read\n1 info read", "no operation read a value, so no result could have been wrong"),
        ("0 invoke read\n0 fail read", "the only operation failed"),
        ("0 invoke read\n0 fail read\n1 invoke write 1", "none of the 2 operations succeeded"),
        ("0 invoke read\n0 info read", "the only operation got no response"),
        ("0 invoke read\n1 invoke read", "none of the 2 operations got a response"),
    ],
)  # fmt: skip
def test_where_no_answer_could_have_been_wrong_nothing_is_proven(text: str, missing: str) -> None:
    verdict = LinearizabilityCheck("register").check(parse(text))
    assert isinstance(verdict, Undecided)
    assert verdict.is_vacuous
    assert verdict.reason == f"nothing was proven: {missing}"


@pytest.mark.parametrize(
    ("model", "text"),
    [
        ("register", "0 invoke read\n0 ok read null"),
        ("cas-register", "0 invoke write 2\n0 ok write\n0 invoke cas [2,1]\n0 ok cas"),
        ("queue", "0 invoke dequeue\n0 ok dequeue null"),
        ("counter", "0 invoke read\n0 ok read 0"),
    ],
)
def test_one_answer_that_could_have_been_wrong_is_enough(model: str, text: str) -> None:
    verdict = LinearizabilityCheck(model).check(parse(text))
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["observed"] == 1


def test_keys_that_nobody_read_are_counted() -> None:
    puts = "".join(f"0 invoke put k{key}: 1\n0 ok put k{key}:\n" for key in range(20))
    verdict = LinearizabilityCheck("kv").check(parse(puts + "0 invoke get k7:\n0 ok get k7: 1"))
    assert isinstance(verdict, Upheld)
    assert verdict.notes[1:] == ("19 of 20 keys were never read: nothing is proven about them",)


class Tickets:
    """A counter of one's own, whose model says nothing about its actions."""

    actions = frozenset({"take", "reset"})

    def initial(self) -> int:
        return 0

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Any]]:
        if call.action == "take":
            yield state + 1, state
        else:
            yield 0, "done"


def test_what_an_action_tells_is_found_out_where_the_model_does_not_say_it() -> None:
    reset = "0 invoke take\n0 info take\n1 invoke reset\n1 ok reset done\n"
    nothing = LinearizabilityCheck(Tickets()).check(parse(reset))
    assert isinstance(nothing, Undecided)
    assert nothing.is_vacuous
    assert isinstance(LinearizabilityCheck(Tickets()).check(parse(reset + "1 invoke take\n1 ok take 0")), Upheld)
