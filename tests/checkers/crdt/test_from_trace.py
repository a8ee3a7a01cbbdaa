"""What replicas note of their states, held against the laws and a specification."""

from __future__ import annotations

from typing import NamedTuple, Self

import pytest

from upheld.checkers.crdt.from_trace import MatchesSpecification, SemilatticeLaws
from upheld.checkers.crdt.sets import AddWins
from upheld.checkers.verdict import Refuted, Verdict, verdict_name
from upheld.histories.errors import MalformedHistory
from upheld.histories.evidence import Evidence
from upheld.histories.notation import parse
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Map


class Largest(NamedTuple):
    number: int

    def join(self, other: Self) -> Self:
        return max(self, other)


class Sum(Largest):
    def join(self, other: Self) -> Self:
        return self._replace(number=self.number + other.number)


def state(time: int, number: int, **fields: int) -> Note:
    return Note(time, "a", "state", ((number,), Map(fields)))


def evidence(*notes: Note) -> Evidence:
    return Evidence(parse(""), Trace(notes, nodes=("a",)))


def kind_of(verdict: Verdict) -> str:
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


def test_the_join_and_what_follows_what_are_held_against_the_laws() -> None:
    growing = evidence(state(1, 1), state(2, 2))
    assert kind_of(SemilatticeLaws(lambda _: Largest)(growing)) == "upheld"
    assert kind_of(SemilatticeLaws(lambda _: Sum)(growing)) == "not-idempotent"
    assert kind_of(SemilatticeLaws(lambda _: Largest)(evidence(state(1, 2), state(2, 1)))) == "not-inflationary-update"


def test_a_crash_may_take_a_replica_back() -> None:
    notes = (state(1, 2), Note(2, "a", "crash", ("fault",)), Note(3, "a", "restart", ()), state(4, 1), state(5, 3))
    assert kind_of(SemilatticeLaws(lambda _: Largest)(evidence(*notes))) == "upheld"


def test_what_a_reader_is_told_is_held_against_a_specification() -> None:
    made = (Note(1, "a", "updated", ("u", "add", None, 7, (1, "a"))), Note(2, "a", "merged", (("u",),)))
    for value, expected in (((7,), "upheld"), ((), "missing-element")):
        told = Note(3, "a", "state", ((1,), Map({"value": value})))
        assert kind_of(MatchesSpecification(AddWins())(evidence(*made, told))) == expected
    with pytest.raises(MalformedHistory, match="has no read value"):
        MatchesSpecification(AddWins())(evidence(*made, state(3, 1)))
