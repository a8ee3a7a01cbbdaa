"""How the claims about the directory read their evidence: who had to be answered while which nodes were down."""

from __future__ import annotations

import pytest
from trace_tables import MS, outcome, trace

from upheld.claims.sharding.directory import check_available_with_majority, check_available_without_directory
from upheld.histories.evidence import Evidence
from upheld.histories.history import Header
from upheld.histories.notation import parse
from upheld.histories.values import Map

HEADER = Header(extra=Map({"settings": Map({"span_size": 1}), "client_timeout_ns": 50 * MS}))
SILENCE = f"0 invoke get 2: time={10 * MS}\n0 info get 2: time={60 * MS}"
ANSWER = f"\n1 invoke get 3: time={70 * MS}\n1 ok get 3: null time={75 * MS}"


@pytest.mark.parametrize(
    ("history", "notes", "alone", "together"),
    [
        (SILENCE, "n1 crash fault", "unanswered", "unanswered"),
        (SILENCE + ANSWER, "n1 crash fault", "upheld", "unanswered"),
        (SILENCE + ANSWER, "n1 crash fault; @65 n1 restart", "unanswered", "unanswered"),
        (SILENCE + ANSWER, "n1 crash fault; n3 crash fault; @65 n1 restart", "unanswered", "upheld"),
        (ANSWER.strip(), "n1 crash fault", "upheld", "upheld"),
    ],
)
def test_one_answer_shows_that_a_node_can_be_spared_and_a_majority_owes_all(
    history: str, notes: str, alone: str, together: str
) -> None:
    evidence = Evidence(parse(history, header=HEADER), trace(notes, nodes=("n1", "n2", "n3")))
    assert (outcome(check_available_without_directory(evidence)), outcome(check_available_with_majority(evidence))) == (
        alone,
        together,
    )


def test_a_run_that_ends_during_a_request_is_extended() -> None:
    history = parse(f"{ANSWER.strip()}\n1 invoke get 3: time={80 * MS}", header=HEADER)
    verdict = check_available_with_majority(Evidence(history, trace("n1 crash fault", nodes=("n1", "n2", "n3"))))
    assert (outcome(verdict), verdict.until_ns >= 130 * MS) == ("undecided", True)
