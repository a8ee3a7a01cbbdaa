"""Cases at the edge of a rule, which the models of Raft and Paxos do not reach or reach only rarely."""

from __future__ import annotations

import pytest
from trace_tables import MS, outcome, trace

from upheld.checkers.consensus.application import AppliesInOrder
from upheld.checkers.consensus.commits import CommitByQuorum, CommitsInOwnTerm
from upheld.checkers.consensus.duplication import AtMostOnce
from upheld.checkers.consensus.durability import Durable, SlotsDurable
from upheld.checkers.consensus.elections import AcknowledgedByLeader
from upheld.checkers.consensus.logs import KeepsAcknowledged, LeaderAppendOnly, LeaderCompleteness, LogMatching
from upheld.checkers.consensus.paxos import ChosenStays
from upheld.checkers.consensus.paxos_notes import (
    AcceptorsDurable,
    OnSyncedNotes,
    PromisedByQuorum,
    check_acceptors_durable,
)
from upheld.checkers.consensus.reported_state import CommittedStays, TermGrows
from upheld.checkers.consensus.votes import RemembersVotes
from upheld.histories.event import Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import Header, HistoryBuilder
from upheld.histories.values import freeze

NODES = ("n1", "n2", "n3")
IN_ORDER, SPARSE_IN_ORDER = AppliesInOrder(), AppliesInOrder(sparse=True)
FOUR_APPLIED = "n2 applied 1 1 a; n2 applied 2 1 b; n2 applied 3 1 c; n2 applied 4 1 d;"
OLD = "n1 appended 1 1 a; n2 appended 1 1 a; n1 leads 2;"
AFTER_TERM_1 = "n1 appended 1 1 a; n1 appended 2 3 c;"
UNKNOWN_BEFORE = "n3 restored 1 null 1 0; n3 appended 2 3 c;"
KEPT_SUFFIX = "n1 appended 1 1 a; n1 appended 2 1 b; n1 crash fault; n1 restart; n1 restored 2 null 2 1;"
QUORUM = "n1 accepted 1 1 a; n2 accepted 1 1 a; n1 acknowledged 1 0 c1 1;"
PENDING = 'n1 configured 0 ["n1","n2","n3"]; n1 configured 1 ["n1"];'

RULES = {
    "a no-op is no skip": (IN_ORDER, "n1 applied 2 1 null; n2 applied 1 1 null; n2 applied 2 1 b", "upheld"),
    "nor is one before a skip": (IN_ORDER, "n1 applied 1 1 null; n1 applied 3 1 c; n2 applied 1 1 a", "upheld"),
    "a skip after the last effect": (IN_ORDER, "n1 applied 1 1 a; n1 applied 3 1 null", "upheld"),
    "a snapshot is loaded": (SPARSE_IN_ORDER, FOUR_APPLIED + "n1 installed 2 1; n1 applied 3 1 c", "upheld"),
    "a matching snapshot is not loaded": (SPARSE_IN_ORDER, "n1 applied 1 1 a; n1 installed 3 1; n1 applied 2 1 b", "upheld"),
    "an old snapshot is loaded": (SPARSE_IN_ORDER, FOUR_APPLIED + "n2 installed 3 1; n2 applied 4 1 d", "out-of-order"),
    "an earlier one of two snapshots is loaded":
        (SPARSE_IN_ORDER, FOUR_APPLIED + "n1 installed 2 1; n1 installed 4 1; n1 applied 3 1 c", "upheld"),
    "a gap without a snapshot": (SPARSE_IN_ORDER, FOUR_APPLIED + "n1 applied 1 1 a; n1 applied 3 1 c", "gap"),
    "an unused snapshot excuses no skip":
        (SPARSE_IN_ORDER, "n1 applied 1 1 a; n1 installed 1 1; n1 applied 2 1 b; n1 applied 2 1 b", "applied-twice"),
    "all have the old entry": (CommitsInOwnTerm(), OLD + "n3 appended 1 1 a; n1 committed 1 1", "old-term-by-counting"),
    "an unknown entry is no later one": (
        CommitsInOwnTerm(sparse=True),
        "n2 restored 1 null 1 0; n3 appended 1 2 b; n1 appended 1 1 a; n1 leads 2; n1 committed 1 1",
        "old-term-by-counting",
    ),
    "a deposed leader may learn of a commit under other members": (
        CommitByQuorum(sparse=True),
        'n1 leads 1; n1 appended 1 1 a; n2 appended 1 1 a; n2 committed 1 1; n1 configured 2 ["n1","n3"]; n1 committed 1 1',
        "undecided",
    ),
    "a state machine is loaded again": (AtMostOnce(), "n1 applied 1 1 a c1 1; n1 log_store_loaded 0; n1 applied 1 1 a c1 1", "upheld"),
    "an answer without an entry": (AtMostOnce(), "n1 applied 1 1 a c1 1; n1 acknowledged null null c1 2", "upheld"),
    "an answer without a client": (AtMostOnce(), "n1 applied 1 1 a c1 1; n1 acknowledged 1 1 null null", "upheld"),
    "a later copy may still take effect":
        (AtMostOnce(), "n1 acknowledged 1 1 c1 2; n1 acknowledged 2 1 c1 2; n1 applied 1 1 a c1 1", "upheld"),
    "a duplicate with its client": (AtMostOnce(), "n1 applied 1 1 a c1 1; n1 applied 2 1 null c1 1", "upheld"),
    "a snapshot replaces a log that is unknown since a restart": (
        Durable(sparse=True),
        "n2 appended 1 2 b; n2 restart; n1 appended 1 1 a; n1 acknowledged 1 1 c1 1; n2 installed 1 2",
        "acknowledged-lost",
    ),
    "a leader is elected after its successor":
        (LeaderAppendOnly(sparse=True), "n1 leads 3; n2 leads 2; n2 appended 1 2 a; n2 truncated 1", "undecided"),
    "a pending configuration counts": (Durable(), PENDING + "n1 appended 2 1 a; n1 acknowledged 2 1 c1 1", "upheld"),
    "a leader is reelected in its term":
        (AcknowledgedByLeader(), "n1 leads 1; n1 acknowledged 1 1 c1 1; n1 crash fault; n1 leads 1", "upheld"),
    "the second copy shows the term before it":
        (LogMatching(), UNKNOWN_BEFORE + "n1 installed 1 1; n1 appended 2 3 c; n2 installed 1 2; n2 appended 2 3 c", "two-prefixes"),
    "a later copy with less is not kept": (
        LogMatching(),
        "n1 installed 1 1; n1 appended 2 3 c;" + UNKNOWN_BEFORE + "n2 installed 1 2; n2 appended 2 3 c",
        "two-prefixes",
    ),
    "a gap is part of the prefix": (LogMatching(), "n3 restored 1 null 1 0; n3 appended 2 3 c; n2 appended 2 3 c;" + AFTER_TERM_1, "two-prefixes"),
    "a restored entry conflicts with the snapshot":
        (LogMatching(), "n2 appended 1 2 x; n2 committed 1 2;" + KEPT_SUFFIX, "two-prefixes"),
    "the snapshot may end in either committed entry":
        (LogMatching(), "n3 appended 1 1 a; n3 committed 1 1; n2 appended 1 2 x; n2 committed 1 2;" + KEPT_SUFFIX, "upheld"),
    "no commit shows the snapshot's term": (LogMatching(), KEPT_SUFFIX, "upheld"),
    "a stale node shows that the commit was earlier": (
        LeaderCompleteness(),
        "n1 leads 1; n1 appended 1 1 a; n3 leads 2; n2 term 2; n2 appended 1 1 a; n2 committed 1 1; n1 committed 1 1",
        "incomplete-leader",
    ),
    "an answer for an unknown entry": (KeepsAcknowledged(), "n1 acknowledged 1 1 c1 1; n2 leads 2", "undecided"),
    "an answer for no entry": (KeepsAcknowledged(), "n1 acknowledged null null c1 1; n2 leads 2", "undecided"),
    "a term falls": (TermGrows(), "n1 term 2; n1 term 1", "term-fell"),
    "a crash undoes a term": (TermGrows(), "n1 acted_in_term 1; n1 term 2; n1 crash fault; n1 term 1", "upheld"),
    "a crash undoes a vote": (TermGrows(), "n1 acted_in_term 2; n1 crash fault; n1 term 1", "term-forgotten"),
    "a commit index falls": (CommittedStays(), "n1 committed 2 1; n1 committed 1 1; n1 truncated 2", "committed-entry-changed"),
    "snapshots alone hold a slot":
        (SlotsDurable(), QUORUM + "n1 compacted 1 0; n2 compacted 1 0; n3 crash fault; n3 restored 0 null 0 0", "upheld"),
    "an acceptance replaces a lost snapshot": (
        SlotsDurable(),
        "n1 installed 1 0; n2 installed 1 0; n1 acknowledged 1 0 c1 1; n3 accepted 1 1 a; n2 crash fault; n2 promised 2",
        "upheld",
    ),
    "a disk counts once": (SlotsDurable(), "n1 installed 1 0; n1 accepted 1 1 a; n1 acknowledged 1 0 c1 1", "too-few-disks"),
    "a value is chosen again at a lower ballot": (
        ChosenStays(),
        "n1 accepted 1 3 a; n2 accepted 1 3 a; n3 accepted 1 2 b; n1 accepted 1 1 a; n2 accepted 1 1 a",
        "chosen-overruled",
    ),
    "the promises come after the first acceptance": (
        PromisedByQuorum(),
        "n1 promised 2; n1 accepted 1 2 a; n2 promised 2; n2 accepted 1 2 a; n3 promised 1",
        "no-promises",
    ),
    "a compacted slot": (AcceptorsDurable(), "n1 accepted 1 5 a; n1 promised 5; n1 acceptor_started 5 [] 1", "upheld"),
    "the slot after it": (AcceptorsDurable(), "n1 accepted 2 5 a; n1 acceptor_started 5 [] 1", "acceptance-lost"),
    "an acceptance stands for a promise": (AcceptorsDurable(), "n1 promised 5; n1 acceptor_started null [[1,5]]", "upheld"),
}  # fmt: skip


@pytest.mark.parametrize(("checker", "text", "expected"), RULES.values(), ids=RULES)
def test_rule(checker, text: str, expected: str) -> None:
    assert outcome(checker.check(trace(text, nodes=NODES))) == expected


@pytest.mark.parametrize(
    ("checker", "text", "expected"),
    [
        (SlotsDurable(), "n3 start;" + QUORUM, "upheld"),
        (SlotsDurable(), "n3 start; n4 start;" + QUORUM, "too-few-disks"),
        (SlotsDurable(), "c1 timer retry; c2 timer retry;" + QUORUM, "upheld"),
        (ChosenStays(), "n1 accepted 2 1 c; n2 accepted 2 1 c; n1 accepted 1 2 a; n2 accepted 1 3 b", "upheld"),
    ],
)
def test_without_a_list_of_nodes_the_cluster_is_those_that_have_noted(checker, text: str, expected: str) -> None:
    assert outcome(checker.check(trace(text, nodes=()))) == expected


def run(text, *faults):
    """Return the evidence of a run in which a sync takes 1 ms. A fault is a kind, a target and two times in ms."""
    builder = HistoryBuilder()
    for kind, target, begin_ms, end_ms in faults:
        builder.add("nemesis", Kind.INFO, kind, value=target, time=begin_ms * MS)
        builder.add("nemesis", Kind.INFO, f"undo-{kind}", value=target, time=end_ms * MS)
    history = builder.build(header=Header(extra=freeze({"delays": {"sync_ns": MS}})))
    return Evidence(history, trace(text, nodes=NODES))


@pytest.mark.parametrize(
    ("crash_ms", "faults", "expected"),
    [
        pytest.param(10, [], "undecided", id="at once"),
        pytest.param(14, [], "undecided", id="during the last sync of the step"),
        pytest.param(15, [], "vote-forgotten", id="after the step"),
        pytest.param(50, [("pause", ("n1",), 11, 49)], "undecided", id="after a pause in the step"),
        pytest.param(50, [("pause", ("n1",), 20, 49)], "vote-forgotten", id="after a later pause"),
        pytest.param(50, [("pause", ("n2",), 11, 49)], "vote-forgotten", id="after a pause of another node"),
    ],
)
def test_a_crash_may_undo_a_vote_of_raft_that_was_noted_before_its_sync(crash_ms, faults, expected) -> None:
    text = f"@10 n1 voted 1 n2; @{crash_ms} n1 crash fault; @60 n1 restart; n1 restored 1 null 0 0; n1 crash fault"
    assert outcome(RemembersVotes(sparse=True)(run(text, *faults))) == expected


@pytest.mark.parametrize(
    ("text", "faults", "expected"),
    [
        pytest.param("@12 n1 crash fault", [], "undecided", id="during the last sync of the step"),
        pytest.param("@13 n1 crash fault", [], "promise-lost", id="after the step"),
        pytest.param("@10 n1 accepted null 5 a; n1 crash fault", [], "undecided", id="after two notes of one step"),
        pytest.param("@11 n1 promised 6; n1 crash fault", [], "promise-lost", id="in the next step"),
        pytest.param("@50 n1 crash fault", [("pause", ("n1",), 11, 49)], "undecided", id="after a pause in the step"),
        pytest.param("@50 n1 crash fault", [("pause", None, 11, 49)], "undecided", id="after a pause of unnamed nodes"),
        pytest.param("@50 n1 crash fault", [("pause", ("n1",), 20, 49)], "promise-lost", id="after a later pause"),
    ],
)
def test_a_crash_may_undo_a_vote_of_paxos_that_was_noted_before_its_sync(text, faults, expected) -> None:
    evidence = run(f"@10 n1 promised 5; {text}; @60 n1 acceptor_started null null", *faults)
    assert outcome(OnSyncedNotes(AcceptorsDurable())(evidence)) == expected


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        pytest.param("n1 accepted 1 3 b", "acceptance-overwritten", id="the acceptor has replaced it"),
        pytest.param("n2 accepted 1 3 b", "acceptance-lost", id="another acceptor"),
        pytest.param("n1 accepted 2 3 b", "acceptance-lost", id="another slot"),
        pytest.param("n1 accepted 1 4 b", "acceptance-lost", id="another ballot"),
    ],
)
def test_an_overwritten_vote_is_told_from_a_lost_one(later: str, expected: str) -> None:
    evidence = run(f"n1 accepted 1 5 a; {later}; @50 n1 crash fault; n1 acceptor_started null [[1,3],[2,3]]")
    assert outcome(check_acceptors_durable(evidence)) == expected
