"""The fault budgets and the white-box claims that Paxos and Multi-Paxos share, in the chapter and in the suites."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from typing import Final, TypeAlias

from ...checkers.consensus.agreement import Agreement
from ...checkers.consensus.paxos import ChosenByQuorum, ChosenStays, OneValuePerBallot, PromisesKept
from ...checkers.consensus.paxos_notes import OnPossibleVotes, OnSyncedNotes, PromisedByQuorum, check_acceptors_durable
from ...checkers.runs.monitor import SafetyProperty
from ...checkers.verdict import RunChecker
from ...harness.system import Budget
from ..claim import Trials
from ..parameters import SUITE_FAULTS
from .suite import SuiteClaim

TrialsOf: TypeAlias = Callable[[RunChecker], Trials]

GUIDE: Final = "guide, chapter 2, takeaways: 'both ensure safety and liveness'"
PAXOS_MADE_SIMPLE: Final = "Lamport, Paxos Made Simple"

FAULTS: Final = frozenset(
    {
        *("loss", "duplication", "delay", "reordering", "heavy-tail", "bandwidth", "queue", "partition"),
        *("crash", "crash-loop", "pause", "slow-node", "delivery-after-restart"),
        *("fsync-error", "disk-full", "disk-slow", "read-error"),
        "clock-drift",
    }
)
"""The faults that Paxos tolerates. They exclude the loss of synced data, and wall clocks, which no node reads."""

REFERENCE_BUDGET: Final = Budget(faults=FAULTS, torn=True, permanent_crashes=True)

BUDGET: Final = Budget(faults=SUITE_FAULTS | {"disk-slow"}, permanent_crashes=True)
"""The default budget. It has few kinds of fault, so that each one has an effect even in a few runs."""

ACCEPTANCE_PROMISES: Final = "acceptance-promises"
ACCEPTOR_FEATURES: Final = {ACCEPTANCE_PROMISES: "An acceptor that accepts a ballot also promises it."}


def acceptor_claims(
    prefix: str,
    trials: TrialsOf,
    *,
    features: Collection[str],
    has_slots: bool,
    sparse: bool,
    quorum_trials: TrialsOf | None = None,
) -> Iterator[SuiteClaim]:
    """Yield the claims about the notes of acceptors and learners.

    Args:
        prefix: The first part of their ids.
        trials: Returns the trials for a checker.
        features: The features of the implementation.
        has_slots: Whether the statements are about the commands of a log.
        sparse: Whether the nodes promise only the notes of `PaxosNotes`, which may precede a sync or follow a reply.
        quorum_trials: Other trials for the claims that count votes. With sparse notes, these claims are vacuous once a
            majority has crashed.
    """
    value, each_slot = ("command", " in each slot") if has_slots else ("value", "")

    def claim(name: str, statement: str, section: str, by: Trials, *notes: str) -> SuiteClaim:
        source = f"{PAXOS_MADE_SIMPLE}, {section}"
        return SuiteClaim(id=f"{prefix}.{name}", statement=statement, source=source, by=by, notes=notes)

    def on_synced_notes(checker: SafetyProperty) -> Trials:
        return trials(OnSyncedNotes(checker) if sparse else checker)

    def on_possible_votes(checker: SafetyProperty) -> Trials:
        return (quorum_trials or trials)(OnPossibleVotes(checker) if sparse else checker)

    yield claim(
        "acceptors_durable",
        "An acceptor restarts with all of its promises and acceptances.",
        "2.5",
        trials(check_acceptors_durable),
        *("acceptor_started", "promised", "accepted"),
    )
    yield claim(
        "promises_kept",
        "An acceptor never accepts a ballot below its promise, and its promise never decreases, even across restarts.",
        "2.2, P1a, and 2.5",
        on_synced_notes(PromisesKept(acceptance_promises=ACCEPTANCE_PROMISES in features)),
        *("promised", "accepted"),
    )
    yield claim(
        "one_value_per_ballot",
        f"At most one {value} is accepted per ballot{each_slot}.",
        "2.2; The Part-Time Parliament, B1",
        on_synced_notes(OneValuePerBallot()),
        "accepted",
    )
    yield claim(
        "promised_by_quorum",
        "A ballot other than the lowest is accepted only after a majority has promised it.",
        "2.2",
        on_possible_votes(PromisedByQuorum()),
        *("promised", "accepted"),
    )
    yield claim(
        "chosen_by_quorum",
        f"A node decides a {value} only after a majority has accepted it in one ballot.",
        "2.2",
        on_possible_votes(ChosenByQuorum()),
        *("accepted", "decided"),
    )
    yield claim(
        "chosen_stays",
        f"Once a {value} is chosen, every higher ballot that is accepted has that {value}{each_slot}.",
        "2.2, P2a and P2c",
        on_synced_notes(ChosenStays()),
        "accepted",
    )
    yield claim(
        "one_decision",
        f"All nodes decide the same {value}{each_slot}.",
        f"2.1: 'only a single value is chosen'; {GUIDE}",
        on_synced_notes(Agreement()),
        "decided",
    )
