"""Raft's rules on the sparse notes of `RaftNotes`: what is unknown never refutes, and what is known does."""

from __future__ import annotations

import pytest
from trace_tables import cases, outcome, trace

from upheld.checkers.consensus.agreement import Validity
from upheld.checkers.consensus.commits import CommitByQuorum, CommitIndexMonotone, CommitsInOwnTerm
from upheld.checkers.consensus.durability import CommittedOnMajority
from upheld.checkers.consensus.logs import LeaderAppendOnly, LeaderCompleteness, LogMatching
from upheld.checkers.consensus.raft_property import RaftProperty
from upheld.histories.trace import Note, Trace

CLUSTER = ("n1", "n2", "n3")
COMMITTED = "n1 leads 1; n1 appended 1 1 a; n2 appended 1 1 a; n1 committed 1 1;"
OLD = "n1 appended 1 1 a; n2 appended 1 1 a; n1 leads 2;"
RESTART = "n2 crash fault; n2 restart;"


def check(rule: type[RaftProperty], text: str) -> str:
    return outcome(rule(sparse=True).check(trace(text, nodes=CLUSTER)))


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("the latest leader deletes", OLD + "n1 truncated 1", "leader-deletes"),
        ("it may have been deposed", OLD + "n1 appended 2 2 b; n3 leads 3; n1 truncated 1", "upheld"),
        ("the old entry may have been gone", OLD + "n1 appended 1 2 b; n1 appended 2 2 c", "upheld"),
        ("truncations are noted", "n3 truncated 5;" + OLD + "n1 appended 1 2 b", "leader-overwrites"),
        ("it overwrites its own", OLD + "n1 appended 2 2 b; n3 leads 3; n1 appended 2 2 c", "leader-overwrites"),
        ("a note of its own is called term", OLD + "n1 term high; n1 appended 2 2 b", "upheld"),
    ),
)
def test_leader_append_only(text: str, expected: str) -> None:
    assert check(LeaderAppendOnly, text) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("a conflict deletes the later entries", "n1 appended 1 1 a; n1 appended 2 1 b; n1 appended 1 2 c", "upheld"),
        ("a gap is unknown", "n1 appended 1 1 a; n1 appended 2 3 c; n2 appended 2 3 c", "upheld"),
        ("two commands", "n1 appended 1 1 a; n2 appended 1 1 b", "two-entries"),
        (
            "different terms before it, above unknown entries",
            "n1 appended 4 1 a; n1 appended 5 3 c; n2 installed 4 2; n2 appended 5 3 c",
            "two-prefixes",
        ),
        (
            "an entry was replaced between its sync and its note",
            (
                f"n2 appended 1 1 x; {RESTART} n2 restored 2 null 1 0; n2 log_terms 1 [2]; n2 appended 2 2 b;"
                "n1 appended 1 2 a; n1 appended 2 2 b"
            ),
            "upheld",
        ),
    ),
)
def test_log_matching(text: str, expected: str) -> None:
    assert check(LogMatching, text) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("the leader lacks it", COMMITTED + "n3 leads 2", "incomplete-leader"),
        ("the leader lacks an earlier one", COMMITTED + "n3 appended 1 2 b; n3 leads 3", "incomplete-leader"),
        ("its log after a restart is unknown", COMMITTED + RESTART + "n2 leads 2", "upheld"),
        (
            "it is below two snapshots",
            COMMITTED + f"n2 appended 2 1 b; n1 appended 2 1 b; n1 appended 3 1 c; {RESTART} n2 restored 1 null 2 1;"
            "n2 installed 3 1; n2 leads 2",
            "upheld",
        ),
        ("it restored nothing", COMMITTED + RESTART + "n2 restored 1 null 0 0; n2 leads 2", "incomplete-leader"),
        ("it may have been committed in the later term", "n3 leads 2;" + COMMITTED + "n2 leads 3", "upheld"),
    ),
)
def test_leader_completeness(text: str, expected: str) -> None:
    assert check(LeaderCompleteness, text) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("on two of three", COMMITTED + "n3 committed 1 1", "upheld"),
        ("on one of three", "n1 appended 1 1 a; n1 committed 1 1", "too-few-disks"),
        (
            "a stale leader commits a lower index alone",
            (
                "n3 leads 1; n3 appended 1 1 x; n1 leads 2; n1 appended 1 2 a; n2 appended 1 2 a; n1 committed 1 2;"
                "n3 committed 1 1"
            ),
            "too-few-disks",
        ),
        ("a restart says nothing", COMMITTED + RESTART + "n2 voted 2 n1", "upheld"),
        ("a restart loses it", COMMITTED + RESTART + "n2 restored 1 null 0 0", "committed-lost"),
        ("it is in a snapshot", COMMITTED + RESTART + "n2 restored 1 null 1 1", "upheld"),
        ("it is stored again too late", COMMITTED + "n2 truncated 1; n2 appended 1 1 a", "committed-lost"),
        ("no entry is ever noted", "n1 leads 1; n1 committed 1 1", "undecided"),
    ),
)
def test_committed_on_majority(text: str, expected: str) -> None:
    assert check(CommittedOnMajority, text) == expected


def test_an_entry_that_the_same_step_stores_again_is_not_lost() -> None:
    step = [Note(10**9, "n2", "truncated", (1,)), Note(10**9, "n2", "appended", (1, 1, "a"))]
    notes = Trace([*trace(COMMITTED + "n3 voted 1 n1"), *step], nodes=CLUSTER)
    assert outcome(CommittedOnMajority(sparse=True).check(notes)) == "upheld"


@pytest.mark.parametrize(
    ("rule", "text", "expected"),
    [
        (CommitsInOwnTerm, OLD + "n1 committed 1 1", "old-term-by-counting"),
        (CommitsInOwnTerm, OLD + "n3 appended 1 1 a; n1 committed 1 1", "upheld"),
        (CommitsInOwnTerm, OLD + "n1 appended 2 2 b; n2 appended 2 2 b; n1 committed 1 1", "upheld"),
        (CommitsInOwnTerm, OLD + "n3 leads 3; n1 committed 1 1", "undecided"),
        (CommitByQuorum, "n1 appended 1 1 a; n1 committed 1 1", "undecided"),
        (CommitByQuorum, 'n1 configured 0 ["n1","n3"];' + COMMITTED + "n1 leads 1", "too-few-disks"),
        (CommitIndexMonotone, "n1 leads 1; n1 committed 2 1; n1 committed 1 1", "commit-went-back"),
        (CommitIndexMonotone, "n1 leads 1; n1 committed 2 1; n2 leads 2; n1 committed 1 1", "undecided"),
    ],
)
def test_commits(rule: type[RaftProperty], text: str, expected: str) -> None:
    assert check(rule, text) == expected


@pytest.mark.parametrize("is_next_noted", [False, True])
@pytest.mark.parametrize("restarts", range(4))
def test_a_log_that_is_unknown_may_have_a_later_entry_of_the_leader(restarts: int, *, is_next_noted: bool) -> None:
    """Four of five nodes have the old entry. A leader may sync its next entry after its followers have."""
    nodes = ("n1", "n2", "n3", "n4", "n5")
    text = "".join(f"{node} appended 1 1 a;" for node in nodes[:4]) + "n1 leads 2;"
    text += "n1 appended 2 2 b;" * is_next_noted
    text += "".join(f"{node} crash fault; {node} restart;" for node in nodes[1 : 1 + restarts])
    verdict = CommitsInOwnTerm(sparse=True).check(trace(text + "n1 committed 1 1", nodes=nodes))
    assert outcome(verdict) == ("upheld" if restarts + is_next_noted >= 3 else "old-term-by-counting")


@pytest.mark.parametrize(("applied", "expected"), [("a", "upheld"), ("b", "not-proposed")])
def test_a_leader_may_apply_an_entry_before_its_own_sync(applied: str, expected: str) -> None:
    assert check(Validity, f"n1 leads 1; n2 appended 1 1 a; n1 applied 1 1 {applied} c1 1") == expected


def test_a_rule_has_its_own_checker_id_for_sparse_notes() -> None:
    names = [LogMatching(sparse=sparse).check(trace("n1 appended 1 1 a")).checker for sparse in (False, True)]
    assert names == ["log-matching", "entries-match"]
