"""What only the feed's claims say: a copy is no answer of a node, and who is dead for ever takes posts with it."""

from __future__ import annotations

from upheld.checkers.verdict import Refuted, Upheld, verdict_name
from upheld.claims.cap.feed import (
    CLAIMS,
    SYSTEM,
    PostsRetained,
    check_convergence,
    check_same_feeds,
    check_survives_node_loss,
)
from upheld.harness.system import kebab
from upheld.histories.evidence import Evidence
from upheld.histories.notation import parse
from upheld.histories.trace import Note, Trace

POSTED = '0 invoke post "a" node=n1\n0 ok post node=n1\n'
SEEN = '1 invoke read node=n1\n1 ok read ["a"] node=n1\n'
GONE = "1 invoke read node=n2\n1 ok read [] node=n2\n"
PHASES = 'phases info heal\nnemesis info forsake ["n1"]\nphases info quiet\nphases info final\n'


def evidence(text: str, *notes: Note) -> Evidence:
    return Evidence(parse(text), Trace(notes, nodes=("n1", "n2")))


def test_a_post_goes_with_the_only_node_that_had_it_if_anybody_ever_saw_it() -> None:
    lost = evidence(POSTED + SEEN + PHASES + GONE)
    assert isinstance(check_survives_node_loss(lost), Refuted)
    assert not isinstance(check_convergence(lost), Refuted)
    assert not isinstance(check_survives_node_loss(evidence(POSTED + PHASES + GONE)), Refuted)


def test_a_copy_is_no_answer_of_the_node_that_was_asked() -> None:
    read = "1 invoke read node=n1 time=5\n1 ok read [] node=n1 time=7\n"
    assert isinstance(PostsRetained()(evidence(POSTED + read)), Refuted)
    assert verdict_name(PostsRetained()(evidence(POSTED + read, Note(7, "c1", "recalled", (None,))))) == "undecided"


def test_feeds_differ_when_somebody_has_seen_more_than_another() -> None:
    assert isinstance(check_same_feeds(evidence(POSTED + SEEN + GONE)), Refuted)
    assert isinstance(check_same_feeds(evidence(POSTED + SEEN)), Upheld)
    assert verdict_name(check_same_feeds(evidence(POSTED + GONE))) == "undecided"


def test_every_mutant_has_a_claim_that_must_kill_it() -> None:
    mutants = {kebab(mutant.__name__) for mutant in SYSTEM.variants["reference"].mutants}
    assert mutants == {mutant for claim in CLAIMS for mutant in claim.must_kill}
