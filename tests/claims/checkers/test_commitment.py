"""Checkers of atomic commitment: what nodes note of one transaction, and what it breaks."""

from __future__ import annotations

import pytest

from upheld.checkers.verdict import Refuted, RunChecker, Verdict
from upheld.claims.conformance.transactions.blocking import CommitTermination, NonBlocking
from upheld.claims.conformance.transactions.commitment import (
    CommitAgreement,
    CommitsIfAllAgree,
    CommitsUnanimously,
    IrrevocableDecision,
)
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Value

NOTES: dict[str, tuple[str, tuple[Value, ...]]] = {
    "?": ("enlisted", ("t", ("n1", "n2"))),
    "+": ("prepared", ("t", "yes")),
    "-": ("prepared", ("t", "no")),
    "c": ("concluded", ("t", "commit")),
    "a": ("concluded", ("t", "abort")),
    "#": ("crash", ("fault",)),
    "^": ("restart", ()),
}


def evidence(told: str) -> Evidence:
    """One thing after the other: `1?` n1 asks n1 and n2, `1+`, `1-` it votes, `1c`, `1a` it commits or aborts, `1#`, `1^` it
    crashes and restarts; `heal` is the heal, and `.` nothing."""
    notes, events = [], [Event(index=0, time=0, process="phases", kind=Kind.INFO, action="storm")]
    for time, each in enumerate(told.split()):
        if each == "heal" or time == len(told.split()) - 1:
            action = "heal" if each == "heal" else "final"
            events.append(Event(index=len(events), time=time, process="phases", kind=Kind.INFO, action=action))
        if each[1:] in NOTES:
            kind, facts = NOTES[each[1]]
            notes.append(Note(time, f"n{each[0]}", kind, facts))
    return Evidence(History.of_events(events), Trace(notes, nodes=("n1", "n2")))


def word(verdict: Verdict) -> str:
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else type(verdict).__name__.lower()


@pytest.mark.parametrize(
    ("judge", "told", "expected"),
    [
        (CommitAgreement(), "1c 2c", "upheld"),
        (CommitAgreement(), "1c 2a", "split-decision"),
        (CommitAgreement(), "1a 2c", "split-decision"),
        (CommitAgreement(), "1c 1a", "undecided"),
        (IrrevocableDecision(), "1c 1c 2a", "upheld"),
        (IrrevocableDecision(), "1c 1# 1^ 1a", "reversed-decision"),
        (IrrevocableDecision(), "1+ 2+", "undecided"),
        (CommitsUnanimously(), "1+ 2+ 1c 2c", "upheld"),
        (CommitsUnanimously(), "1+ 2- 1c", "commits-without-vote"),
        (CommitsUnanimously(), "1+ 1c 2-", "commits-without-vote"),
        (CommitsUnanimously(), "1+ 1c 2+", "commits-without-vote"),
        (CommitsUnanimously(), "1+ 2- 1a", "undecided"),
        (CommitsIfAllAgree(timeout_ns=5), "1? 1+ 2+ 1c", "upheld"),
        (CommitsIfAllAgree(timeout_ns=5), "1? 1+ 2+ 1a", "aborts-anyway"),
        (CommitsIfAllAgree(timeout_ns=5), "1? 1+ 2+ . . 1a", "undecided"),
        (CommitsIfAllAgree(timeout_ns=5), "1? 1+ 2+ 2# 1a", "undecided"),
        (CommitsIfAllAgree(timeout_ns=5), "1? 1+ 2- 1a", "undecided"),
        (CommitsIfAllAgree(timeout_ns=5), "1? 1+ 1a 2+", "undecided"),
        (CommitTermination(bound=3, period=1), "1+ 2+ 1c heal . 2c", "upheld"),
        (CommitTermination(bound=3, period=1), "1+ 2+ 1c heal . . . 2c", "late"),
        (CommitTermination(bound=3, period=1), "1+ 2+ 1c heal . . . .", "stuck"),
        (CommitTermination(bound=3, period=1), "1+ 2+ 1c heal . .", "undecided"),
        (CommitTermination(bound=3, period=1), "heal 1+ . 1c", "upheld"),
        (CommitTermination(bound=3, period=1), "heal 1+ . . . . 1c", "late"),
        (CommitTermination(bound=3, period=1), "1+ 1c heal . . . .", "undecided"),
        (CommitTermination(bound=3, period=1), "1+ 1c . . . .", "undecided"),
        (NonBlocking(bound=2), "1? 2+ 1# . . . 1^ 2c", "blocked"),
        (NonBlocking(bound=2), "1? 2+ 1# . . .", "blocked"),
        (NonBlocking(bound=2), "1? 2+ 1# . 2a . 1^", "upheld"),
        (NonBlocking(bound=2), "1? 2+ 1# . 1^ 2c", "undecided"),
        (NonBlocking(bound=2), "1? 2+ 1# 2# . 2^ . 1^ 2c", "undecided"),
        (NonBlocking(bound=2), "1? 1+ 1# . . . 1^ 1c", "undecided"),
    ],
)
def test_a_transaction_is_held_against_the_rules_of_commitment(judge: RunChecker, told: str, expected: str) -> None:
    assert word(judge(evidence(told))) == expected
