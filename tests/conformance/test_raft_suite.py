"""The Raft suite upholds correct implementations, whichever notes they record, and finds the classic bugs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import paper_raft
import pytest
import rpc_raft

from upheld.checkers.verdict import Refuted, Undecided, Verdict
from upheld.claims.claim import Trials
from upheld.claims.conformance.raft import build
from upheld.claims.conformance.raft_reference import REFERENCE
from upheld.claims.conformance.suite import SuiteClaim
from upheld.conformance import (
    MS,
    Cas,
    Delete,
    Get,
    Implementation,
    Join,
    Leave,
    Put,
    RaftNotes,
    Redirect,
    Result,
    TransferLeadership,
)
from upheld.harness.campaigns.judging import EXTENSIONS_MAX
from upheld.harness.plan_edits import extend_for
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.harness.system import kebab
from upheld.histories.errors import UsageError
from upheld.histories.evidence import Evidence
from upheld.histories.trace import LIFECYCLE, Trace
from upheld.impl.consensus.messages import Answer, NotLeader, Read, Write
from upheld.impl.consensus.raft.messages import Change
from upheld.impl.consensus.raft.reference import Raft
from upheld.impl.node import RecordingOutbox
from upheld.usercode.loading import load_object

ROOT = Path(__file__).resolve().parents[2]


class TranslatingOutbox:
    def __init__(self, out: Any) -> None:
        self.out = out

    def __getattr__(self, name: str) -> Any:
        return getattr(self.out, name)

    def send(self, to: str, message: Any) -> None:
        if isinstance(message, NotLeader):
            message = Redirect(message.in_reply_to, message.leader)
        self.out.send(to, Result(message.in_reply_to, message.result) if isinstance(message, Answer) else message)


class TranslatedRaft(Raft):
    """The reference behind the public protocol, so that the suite's own client and operator drive it."""

    def on_message(self, sender: str, message: Any, out: Any) -> None:
        match message:
            case Get():
                message = Read(message.msg_id, message.key)
            case Put():
                message = Write(message.msg_id, "put", message.key, message.value)
            case Delete():
                message = Write(message.msg_id, "delete", message.key)
            case Cas():
                message = Write(message.msg_id, "cas", message.key, (message.expected, message.value))
            case Join() | Leave():
                message = Change(message.msg_id, type(message).__name__.lower(), message.node)
            case TransferLeadership():
                message = Change(message.msg_id, "leadership-transfer", message.node)
        super().on_message(sender, message, TranslatingOutbox(out))

    def on_timer(self, name: str, out: Any) -> None:
        super().on_timer(name, TranslatingOutbox(out))


TRANSLATED = replace(REFERENCE, nodes=TranslatedRaft, client=None, operator=None, mutants=(), masks=())
TRANSLATED = replace(  # the public protocol cannot open a session after others have expired
    TRANSLATED, ranges={name: draw for name, draw in REFERENCE.ranges.items() if name != "sessions_max"}
)


class ReadsBeforeOwnCommit(Raft):
    """A new leader takes its commit index as the read index before it has committed an entry of its own."""

    def on_read(self, sender: str, message: Read, out: Any) -> None:
        no_op_index, self.no_op_index = self.no_op_index, 0
        super().on_read(sender, message, out)
        self.no_op_index = no_op_index


CORRECT = {
    "paper": paper_raft.PAPER,
    "one entry per heartbeat, timeouts of seconds": paper_raft.FRUGAL,
    "notes before syncs, short timeouts": paper_raft.NOTES_EARLY,
    "duplicate detection": paper_raft.EXACTLY_ONCE,
    "followers reply with errors": paper_raft.REJECTS,
    "followers ignore clients": paper_raft.IGNORES,
    "coroutines, read index and snapshots": rpc_raft.RPC,
    "reference": REFERENCE,
    "reference behind the public protocol": TRANSLATED,
}


def only_notes(evidence: Evidence, keep: Callable[[str], bool]) -> Evidence:
    notes = (note for note in evidence.trace if note.kind in LIFECYCLE or keep(note.kind))
    return Evidence(evidence.history, Trace(notes, nodes=evidence.trace.nodes))


def verdicts(
    implementation: Implementation, seeds: Iterable[int], *, only: str = "", **options: Any
) -> Iterator[tuple[SuiteClaim, Evidence, Verdict]]:
    """Yield the verdict of each applicable claim on each seed, and extend a run as a campaign does."""
    system, claims = build("raft-test", implementation)
    for seed in seeds:
        runs = {}
        for claim in claims:
            assert isinstance(claim.by, Trials)
            if claim.not_applicable or only not in claim.id:
                continue
            if claim.by.faults not in runs:
                setup = {"workload": claim.by.workload, "profile": claim.by.faults, "settings": claim.by.settings}
                plan = generate_plan(system, seed=seed, **setup, **options)
                runs[claim.by.faults] = run_plan(plan, system)
            run = runs[claim.by.faults]
            verdict = claim.by.checker(run.evidence)
            for _ in range(EXTENSIONS_MAX):
                if isinstance(verdict, Undecided) and verdict.until_ns:
                    run = run_plan(extend_for(run.plan, verdict, is_service=False), system)
                    verdict = claim.by.checker(run.evidence)
            assert options.get("mutants") or not run.findings
            yield claim, run.evidence, verdict


def assert_no_alarm(implementation: Implementation, seeds: Iterable[int], nodes: int | None = None) -> None:
    """Assert that no claim fails, with all notes and with only those that it lists."""
    for claim, evidence, verdict in verdicts(implementation, seeds, nodes=nodes):
        assert isinstance(claim.by, Trials)
        fewer = [claim.by.checker(only_notes(evidence, claim.notes.__contains__))] if claim.notes else []
        for each in (verdict, *fewer):
            is_fine = each.is_vacuous if isinstance(each, Undecided) else not isinstance(each, Refuted)
            assert is_fine, (claim.id, evidence.history.header.seed, each)


@pytest.mark.slow
@pytest.mark.parametrize("name", CORRECT)
@pytest.mark.sampled
def test_a_correct_raft_is_not_refuted(name: str) -> None:
    assert_no_alarm(CORRECT[name], range(2, 5))


@pytest.mark.long
@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_raft_is_not_refuted_at_any_size(name: str) -> None:
    for nodes in range(1, 8):
        assert_no_alarm(CORRECT[name], range(100 * nodes, 100 * nodes + 30), nodes)


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(2), pytest.param(range(2, 60), marks=pytest.mark.long)], ids=str)
@pytest.mark.parametrize("implementation", [paper_raft.PAPER, REFERENCE], ids=["paper", "reference"])
def test_a_missing_kind_of_note_refutes_nothing(implementation: Implementation, seeds: range) -> None:
    for claim, evidence, _ in verdicts(implementation, seeds):
        assert isinstance(claim.by, Trials)
        for kind in ("restored", "log_terms", "truncated", "voted", "leads", "appended", "committed", "installed"):
            if claim.notes and kind not in claim.notes:
                assert not isinstance(claim.by.checker(only_notes(evidence, kind.__ne__)), Refuted), (claim.id, kind)


FOUND = [
    ("vote-not-persisted", "linearizable", 0),
    ("vote-not-persisted", "remembers_votes", 0),
    ("vote-not-persisted", "votes_once", 0),
    ("term-not-persisted", "durable", 0),
    ("term-not-persisted", "remembers_votes", 0),
    ("log-not-synced", "durable", 0),
    ("log-not-synced", "committed_on_majority", 0),
    ("no-up-to-date-check", "durable", 0),
    ("no-up-to-date-check", "leader_completeness", 0),
    ("longer-log-wins", "linearizable", 0),
    ("commits-old-terms", "linearizable", 16),
    ("commits-old-terms", "commits_in_own_term", 1),
    ("always-truncates", "linearizable", 20),
    ("always-truncates", "committed_on_majority", 20),
    ("no-term-check", "linearizable", 16),
    ("no-term-check", "log_matching", 4),
    ("no-term-check", "state_machine_safety", 4),
    ("commits-before-merging", "linearizable", 7),
    ("half-is-majority", "linearizable", 67),
    ("reads-locally", "linearizable", 0),
    ("replies-before-commit", "durable", 6),
    ("counts-votes-twice", "linearizable", 120),
    ("counts-votes-twice", "elected_by_majority", 67),
    ("counts-stale-votes", "linearizable", 64),
    ("counts-stale-votes", "election_safety", 9),
    ("counts-stale-replies", "linearizable", 80),
    ("needs-every-node", "available_with_majority", 3),
    ("refuses-everything", "available_with_majority", 0),
]


@pytest.mark.parametrize(("bug", "claim", "seed"), FOUND)
@pytest.mark.sampled
def test_a_planted_bug_is_found(bug: str, claim: str, seed: int) -> None:
    """The seeds are among those of a default run. The black-box claims get no notes."""
    ((found, evidence, _),) = verdicts(paper_raft.PAPER, [seed], only=f"raft.{claim}", mutants=[bug])
    assert isinstance(found.by, Trials)
    assert isinstance(found.by.checker(only_notes(evidence, lambda _: bool(found.notes))), Refuted)


def test_every_planted_bug_is_found_without_notes() -> None:
    black_box = {bug for bug, claim, _ in FOUND if claim in {"linearizable", "durable", "available_with_majority"}}
    assert black_box == {kebab(bug.__name__) for bug in paper_raft.BUGS}


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("implementation", "mutants", "claim", "seed"),
    [
        (paper_raft.NOT_EXACTLY_ONCE, [], "exactly_once", 20),
        (REFERENCE, ["never-installs-snapshots"], "snapshots", 52),
        (REFERENCE, ["applies-twice"], "apply_in_order", 0),
        (REFERENCE, ["installs-old-snapshots"], "apply_in_order", 8),
        (REFERENCE, ["leader-truncates"], "leader_append_only", 0),
        (REFERENCE, ["match-index-goes-back", "recounts-commitment"], "leader_commit_grows", 1),
        (REFERENCE, ["snapshot-drops-membership"], "membership", 12),
        (REFERENCE, ["membership-without-commit", "without-check-quorum"], "membership", 52),
        (REFERENCE, ["removed-leader-counts-itself"], "membership_quorums", 20),
        (REFERENCE, ["removed-leader-never-campaigns"], "membership", 28),
        (REFERENCE, ["waits-for-slow-joiner"], "membership", 36),
        (REFERENCE, ["reuses-pre-votes"], "pre_vote", 0),
        (replace(REFERENCE, mutants=(ReadsBeforeOwnCommit,)), ["reads-before-own-commit"], "linearizable", 55),
    ],
)
def test_other_bugs_are_found(implementation: Implementation, mutants: list[str], claim: str, seed: int) -> None:
    _, _, verdict = next(verdicts(implementation, [seed], only=f"raft.{claim}", mutants=mutants))
    assert isinstance(verdict, Refuted)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"election_min_ns": 150}, "election_min_ns must be an int of nanoseconds"),
        ({"heartbeat_ns": 0.05}, "heartbeat_ns must be an int of nanoseconds"),
        ({"election_min_ns": 500 * MS}, "election_min_ns is 500 ms, election_max_ns is 300 ms"),
    ],
)
def test_invalid_timeouts_are_refused(settings: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        build("raft-test", Implementation(paper_raft.PaperRaft, settings=settings))


def test_notes_refuse_a_log_that_starts_at_zero() -> None:
    notes = RaftNotes(RecordingOutbox())
    with pytest.raises(ValueError, match="number the entries from 1"):
        notes.appended(0, 1, "x")
    with pytest.raises(ValueError, match="leave out the placeholder"):
        notes.restored(1, None, [0, 1])


@pytest.mark.slow
def test_the_skeleton_works_as_a_single_node() -> None:
    assert_no_alarm(load_object(f"{ROOT}/examples/suites/raft.py:IMPLEMENTATION"), range(3), nodes=1)


def test_the_page_lists_every_claim() -> None:
    page = (ROOT / "docs/suites/consensus.md").read_text()
    assert [
        claim.id for claim in build("raft-test", REFERENCE)[1] if f"`{claim.id.partition('.')[2]}`" not in page
    ] == []
