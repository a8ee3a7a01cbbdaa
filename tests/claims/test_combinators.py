"""How checkers that are made of other checkers combine their verdicts."""

from __future__ import annotations

from typing import Any

import pytest

from upheld.checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from upheld.claims.combinators import with_further_check
from upheld.claims.registry import open_registry
from upheld.harness.exhaustive.observers import is_understood

VERDICTS: dict[str, Verdict] = {
    "upheld": Upheld(checker="first"),
    "also upheld": Upheld(checker="second"),
    "vacuous": Undecided("nothing to check", is_vacuous=True),
    "undecided": Undecided("the run is too short"),
    "refuted": Refuted(Anomaly("late", ("The response was late.",))),
}


@pytest.mark.parametrize(
    ("first", "further", "expected"),
    [
        ("upheld", "also upheld", "upheld"),
        ("upheld", "vacuous", "upheld"),
        ("upheld", "undecided", "undecided"),
        ("vacuous", "upheld", "vacuous"),
        ("vacuous", "undecided", "undecided"),
        ("undecided", "refuted", "refuted"),
        ("refuted", "undecided", "refuted"),
    ],
)
def test_a_further_check_can_only_make_a_verdict_more_severe(first: str, further: str, expected: str) -> None:
    evidence: Any = None
    checker = with_further_check(lambda _: VERDICTS[first], lambda _: VERDICTS[further])
    assert checker(evidence) is VERDICTS[expected]


@pytest.mark.parametrize("claim", ["raft.election_safety", "raft.linearizable", "raft.durable", "multipaxos.validity"])
def test_exhaustive_search_still_understands_the_claims_that_the_suites_share(claim: str) -> None:
    assert is_understood(open_registry().claim(claim).by.checker)


def test_exhaustive_search_understands_the_claim_that_adds_a_crash_to_its_counterexample():
    assert is_understood(open_registry().claim("catalog.update_missing").by.checker)
