"""The Paxos suites uphold correct implementations, whenever they record their notes, and find the classic bugs."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import naive_multi_paxos
import naive_paxos
import pytest
from suite_checks import assert_upheld, claims_of, refutes
from trace_tables import outcome, trace

from upheld.checkers.consensus.paxos import ChosenByQuorum, PromisesKept
from upheld.checkers.consensus.paxos_notes import (
    AcceptorsDurable,
    OnPossibleVotes,
    OnSyncedNotes,
    PromisedByQuorum,
    check_acceptors_durable,
)
from upheld.checkers.verdict import Refuted, verdict_name
from upheld.claims.conformance import multi_paxos, paxos
from upheld.conformance import Implementation, MultiPaxosNotes, PaxosNotes, Put
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.histories.evidence import Evidence
from upheld.histories.history import Header, HistoryBuilder
from upheld.histories.trace import Note, Trace
from upheld.histories.values import freeze
from upheld.impl.node import RecordingOutbox
from upheld.usercode.loading import load_object

ROOT = Path(__file__).resolve().parents[2]
CORRECT = {
    "synod": ("paxos", naive_paxos.SYNOD),
    "rounds": ("paxos", naive_paxos.ROUNDS),
    "reference": ("paxos", paxos.REFERENCE),
    "leader": ("multi-paxos", naive_multi_paxos.LEADER),
    "leaderless": ("multi-paxos", naive_multi_paxos.Leaderless),
    "multi-reference": ("multi-paxos", multi_paxos.REFERENCE),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", CORRECT)
@pytest.mark.sampled
def test_a_correct_implementation_is_upheld(name: str) -> None:
    suite, target = CORRECT[name]
    assert_upheld(suite, target, range(8 if suite == "paxos" else 1), drops_notes=True)


@pytest.mark.long
@pytest.mark.parametrize("nodes", [1, 2, 3, 4, 5, 7])
@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_implementation_is_upheld_at_every_size(name: str, nodes: int) -> None:
    suite, target = CORRECT[name]
    assert_upheld(suite, target, range(5000, 5200 if suite == "paxos" else 5020), nodes=nodes)


BUGS = [
    ("synod", "accepts-anything", "promises_kept"),
    ("synod", "picks-own-value", "agreement"),
    ("synod", "picks-first-value", "chosen_stays"),
    ("synod", "takes-empty-for-no-value", "agreement"),
    ("synod", "never-syncs", "acceptors_durable"),
    ("synod", "forgets-promise", "acceptors_durable"),
    ("synod", "learns-accepted", "agreement"),
    ("synod", "proposes-on-each-promise", "one_value_per_ballot"),
    ("synod", "waits-for-all", "terminates"),
    ("synod", "silent", "terminates"),
    ("synod", "forgets-ballot", "one_value_per_ballot"),
    ("synod", "takes-ballot-from-promise", "one_value_per_ballot"),
    ("leader", "forgets-ballot", "one_value_per_ballot"),
    ("reference", "minority-decides", "chosen_by_quorum"),
    ("leader", "recovers-nothing", "linearizable"),
    ("leader", "forgets-promise", "acceptors_durable"),
    ("leader", "decides-no-ops", "validity"),
    ("leader", "silent", "available_with_majority"),
]
RARE_BUGS = [
    ("synod", "accepts-without-promising", "acceptors_durable"),
    ("synod", "counts-duplicates", "agreement"),
    ("synod", "counts-stale-replies", "promised_by_quorum"),
    ("synod", "half-is-majority", "agreement"),
    ("reference", "counts-a-stale-promise", "promised_by_quorum"),
    ("leader", "accepts-anything", "linearizable"),
    ("leader", "recovers-last-reply", "linearizable"),
    ("leader", "minority-chooses", "chosen_by_quorum"),
    ("leader", "never-syncs", "durable"),
    ("leader", "reads-locally", "linearizable"),
]


@pytest.mark.parametrize(
    ("name", "mutant", "claim"), [*BUGS, *(pytest.param(*bug, marks=pytest.mark.long) for bug in RARE_BUGS)]
)
@pytest.mark.sampled
def test_a_bug_is_found(name: str, mutant: str, claim: str) -> None:
    suite, target = CORRECT[name]
    assert refutes(suite, target, mutant, claim, range(600 if suite == "paxos" else 80))


@pytest.mark.slow
@pytest.mark.parametrize(("mutant", "is_found"), [("", False), ("executes-duplicates", True)])
def test_applied_notes_show_a_duplicate_effect(mutant: str, *, is_found: bool) -> None:
    retrying = replace(naive_multi_paxos.LEADER, features=["exactly-once"])
    assert refutes("multi-paxos", retrying, mutant, "at_most_once", range(4)) == is_found


@pytest.mark.parametrize(("suite", "name"), [("paxos", "PAXOS"), ("multi-paxos", "MULTI_PAXOS")])
def test_the_skeleton_works_as_one_node(suite: str, name: str) -> None:
    assert_upheld(suite, load_object(f"{ROOT / 'examples/suites/paxos.py'}:{name}"), range(2), nodes=1)


@pytest.mark.parametrize(
    ("suite", "settings", "message"),
    [("paxos", {"ballot_timeout_ns": 300}, "nanoseconds"), ("multi-paxos", {"election_min_ns": 10**9}, "set both")],
)
def test_invalid_settings_are_refused(suite: str, settings: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        claims_of(suite, Implementation(naive_paxos.Synod, settings=settings))


def test_the_page_lists_every_claim() -> None:
    page = (ROOT / "docs/suites/consensus.md").read_text()
    assert all(f"`{name}`" in page for name in claims_of("paxos", paxos.REFERENCE))
    assert all(f"{name}`" in page for name in claims_of("multi-paxos", multi_paxos.REFERENCE))


def test_notes_take_dataclasses_and_messages() -> None:
    out = RecordingOutbox()
    MultiPaxosNotes(out).accepted(0, naive_multi_paxos.Ballot(2, "n1"), Put(7, "x", 1))
    command = {"type": "put", "msg_id": 7, "key": "x", "value": 1}
    assert out.effects[0].arguments == ("accepted", 0, (2, "n1"), command)


def verdict_of(checker: Any, *steps: tuple[Any, ...]) -> Any:
    """Check steps of a time, a node, and `crash` or a method of `PaxosNotes` with its arguments. A sync takes 10 ns."""
    notes = []
    for time, node, method, *arguments in steps:
        out = RecordingOutbox()
        out.note("crash", "") if method == "crash" else getattr(PaxosNotes(out), method)(*arguments)
        kind, *facts = out.effects[0].arguments
        notes.append(Note(time, node, kind, freeze(facts)))
    history = HistoryBuilder().build(header=Header(extra=freeze({"delays": {"sync_ns": 10}})))
    return checker(Evidence(history, Trace(notes, nodes=("n1", "n2", "n3"))))


def check(checker: Any, *steps: tuple[Any, ...]) -> str:
    verdict = verdict_of(checker, *steps)
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


@pytest.mark.parametrize(
    ("vote", "crash_ns", "state", "expected"),
    [
        pytest.param(("promised", 5), 100, (5, None), "upheld", id="kept"),
        pytest.param(("promised", 5), 100, (None, 5), "upheld", id="implied by an acceptance"),
        pytest.param(("promised", 5), 100, (4, 4), "promise-lost", id="older"),
        pytest.param(("promised", 5), 5, (4, 4), "undecided", id="noted before its sync"),
        pytest.param(("promised", (1, "n1")), 100, ((0, None), None), "promise-lost", id="initial tuple"),
        pytest.param(("promised", (0, "n1")), 100, ((0, 0), None), "promise-lost", id="initial tuple of numbers"),
        pytest.param(("accepted", 0, "a"), 100, (0, 0), "upheld", id="ballot zero"),
        pytest.param(("accepted", 5, "a"), 100, (5, None), "acceptance-lost", id="acceptance"),
    ],
)
def test_restarts(vote: tuple[Any, ...], crash_ns: int, state: tuple[Any, ...], expected: str) -> None:
    steps = (0, "n1", *vote), (crash_ns, "n1", "crash"), (200, "n1", "acceptor_started", *state)
    assert check(OnSyncedNotes(AcceptorsDurable()), *steps) == expected


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        pytest.param([], "no-quorum", id="one vote"),
        pytest.param([(2, "n2", "accepted", 1, "a")], "upheld", id="noted after the decision"),
        pytest.param([(1, "n3", "crash")], "upheld", id="lost in a crash"),
        pytest.param([(3, "n3", "crash")], "no-quorum", id="a later crash"),
    ],
)
def test_a_decision_needs_a_possible_majority(steps: list[tuple[Any, ...]], expected: str) -> None:
    first = (0, "n1", "accepted", 1, "a"), (2, "n2", "decided", "a")
    assert check(OnPossibleVotes(ChosenByQuorum()), *first, *steps) == expected


@pytest.mark.parametrize(("promising", "expected"), [(["n1", "n2"], "upheld"), (["n1", "n1"], "no-promises")])
def test_only_the_lowest_ballot_needs_no_promises(promising: list[str], expected: str) -> None:
    promises = [(1, node, "promised", 2) for node in promising]
    steps = (0, "n3", "accepted", 0, "a"), *promises, (2, "n1", "accepted", 2, "b")
    assert check(OnPossibleVotes(PromisedByQuorum()), *steps) == expected


@pytest.mark.parametrize(
    ("kept", "expected", "advice"), [(1, "acceptance-overwritten", "raise its promise"), (0, "acceptance-lost", "sync")]
)
@pytest.mark.parametrize("lower_ns", [1, 99])
def test_the_advice_fits_the_cause_of_a_missing_vote(lower_ns: int, kept: int, expected: str, advice: str) -> None:
    votes = (0, "n1", "accepted", 2, "a"), (lower_ns, "n1", "accepted", 1, "b")
    steps = *votes, (100, "n1", "crash"), (200, "n1", "acceptor_started", 1, kept)
    anomaly = verdict_of(check_acceptors_durable, *steps).anomaly
    assert anomaly.kind == expected
    assert advice in anomaly.explanation[-1]
    assert anomaly.explanation[-2].endswith(f"acceptor_started (promised 1, accepted {kept})")


@pytest.mark.parametrize("claim", ["one_value_per_ballot", "chosen_by_quorum", "chosen_stays", "one_decision"])
def test_single_decree_explanations_have_no_slots(claim: str) -> None:
    votes = [(0, "n1", "accepted", 1, "a"), (0, "n2", "accepted", 1, "a"), (1, "n3", "accepted", 1, "b")]
    steps = *votes, (2, "n3", "accepted", 2, "b"), (3, "n1", "decided", "a"), (4, "n3", "decided", "b")
    trials: Any = claims_of("paxos", naive_paxos.SYNOD)[claim].by
    assert "slot" not in " ".join(verdict_of(trials.checker, *steps).anomaly.explanation)


@pytest.mark.parametrize(("restored", "expected"), [("2 n1", "upheld"), ("1 n1", "no-promises")])
def test_a_restored_promise_counts(restored: str, expected: str) -> None:
    text = f'n3 promised [1,"n1"]; n1 promised [2,"n1"]; n2 restored {restored} 0 0; n1 accepted 1 [2,"n1"] a'
    assert outcome(PromisedByQuorum().check(trace(text, nodes=("n1", "n2", "n3")))) == expected


def test_a_final_decree_needs_no_votes() -> None:
    out = RecordingOutbox()
    PaxosNotes(out).accepted(1, "a")
    PaxosNotes(out).acceptor_started(None, None, is_final=True)
    notes = [Note(0, "n1", effect.arguments[0], freeze(effect.arguments[1:])) for effect in out.effects]
    assert not isinstance(AcceptorsDurable().check(Trace(notes, nodes=("n1",))), Refuted)


def test_ballots_of_different_types_are_explained() -> None:
    with pytest.raises(MalformedHistory, match="cannot be compared"):
        check(OnSyncedNotes(PromisesKept()), (0, "n1", "promised", (1, "n1")), (1, "n1", "promised", (1, 2)))
