"""Registers in the end: final reads agree about something that was written."""

from __future__ import annotations

from typing import Any

import pytest

from upheld.checkers.convergence.decision import decide
from upheld.checkers.convergence.registers import FinalValues
from upheld.checkers.convergence.witness import InvalidFinalState
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, verdict_name
from upheld.histories.history import Header, History
from upheld.histories.notation import parse

QUIET = "phases info heal\nphases info quiet\nphases info final\n"
WRITTEN = "0 invoke write 1 node=a\n0 ok write node=a\n1 invoke write 2 node=b\n1 ok write node=b\n"


def finals(*values: str, key: str = "") -> str:
    return "".join(
        f"{process} invoke read {key} node={node}\n{process} ok read {key} {value} node={node}\n"
        for process, (node, value) in enumerate(zip("abc", values, strict=False), start=10)
    )


def judged(history: History, **options: Any) -> Verdict:
    return decide(history, ["eventual.visibility"], **options)["eventual.visibility"]


def kind_of(verdict: Verdict) -> str:
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


CASES = {
    "any one of the writes": (WRITTEN + QUIET + finals("1", "1"), "upheld"),
    "the other one": (WRITTEN + QUIET + finals("2", "2"), "upheld"),
    "two values": (WRITTEN + QUIET + finals("1", "2"), "divergent-finals"),
    "nothing": (WRITTEN + QUIET + finals("null", "null"), "missing-update"),
    "what nobody wrote": (WRITTEN + QUIET + finals("3", "3"), "phantom"),
    "what failed": ("0 invoke write 1 node=a\n0 fail write node=a\n" + QUIET + finals("1", "1"), "phantom"),
    "what may have been written": (
        "0 invoke write 1 node=a\n0 info write node=a\n" + QUIET + finals("1", "1"),
        "upheld",
    ),
    "what may not have been written": (
        "0 invoke write 1 node=a\n0 info write node=a\n" + QUIET + finals("null", "null"),
        "undecided",
    ),
    "a replica is not read": (WRITTEN + QUIET + finals("1"), "undecided"),
    "only one replica": ("0 invoke write 1 node=a\n0 ok write node=a\n" + QUIET + finals("1"), "undecided"),
    "no phases": (WRITTEN + finals("1", "2"), "undecided"),
    "another register is not read": (
        WRITTEN + "0 invoke write x: 1 node=a\n0 ok write x: node=a\n" + QUIET + finals("1", "1"),
        "undecided",
    ),
    "nobody writes": (QUIET + finals('"x"', '"x"'), "phantom"),
    "true is not 1": (WRITTEN + QUIET + finals("true", "true"), "phantom"),
}


@pytest.mark.parametrize(("text", "expected"), CASES.values(), ids=CASES)
def test_registers(text: str, expected: str) -> None:
    assert kind_of(judged(parse(text))) == expected


def test_a_read_of_null_tells_nothing_where_the_header_says_so() -> None:
    history = parse(WRITTEN + QUIET + finals("null", "1"), header=Header(nil_read="unknown"))
    verdict = judged(history)
    assert isinstance(verdict, Undecided)
    assert verdict.reason == "no register has two final reads to compare"


def test_what_registers_hold_at_first_is_no_phantom() -> None:
    history = parse(QUIET + finals("7", "7") + "", header=Header(initial=7))
    assert kind_of(judged(history)) == "undecided"
    unknown = parse(
        "0 invoke write x: 1 node=a\n0 ok write x: node=a\n" + QUIET + finals("7", "7") + finals("1", "1", key="x:")
    )
    assert kind_of(judged(unknown)) == "phantom"
    assert kind_of(judged(unknown, outside="start")) == "upheld"


@pytest.mark.parametrize("shown", [("1", "2"), ("null", "null"), ("3", "3")])
def test_the_history_of_an_anomaly_shows_it_by_itself(shown: tuple[str, str]) -> None:
    verdict = judged(parse(WRITTEN + QUIET + finals(*shown)))
    assert isinstance(verdict, Refuted)
    part = verdict.anomaly.history
    assert part is not None
    assert len(part.operations) == len(verdict.anomaly.operations) - len(verdict.anomaly.beside)
    assert kind_of(judged(part)) == verdict.anomaly.kind


def test_the_story_of_two_replicas_that_differ() -> None:
    verdict = judged(parse(WRITTEN + QUIET + finals("1", "2")))
    assert isinstance(verdict, Refuted)
    headline, *rows, extent = verdict.anomaly.explanation
    assert headline == "The final reads at a and at b returned different values, 1 and 2:"
    assert all(each in row for each, row in zip(("write(1)", "write(2)", "-> 1", "-> 2"), rows, strict=True))
    assert extent == "1 of 1 key has final reads that disagree."


def test_the_witness_is_what_final_reads_return() -> None:
    history = parse(WRITTEN + QUIET + finals("1", "1"))
    verdict = judged(history)
    assert isinstance(verdict, Upheld)
    assert verdict.witness == FinalValues({None: 1})
    verdict.witness.recheck(history)
    with pytest.raises(InvalidFinalState):
        FinalValues({None: 2}).recheck(history)
