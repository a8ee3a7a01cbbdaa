"""The fault budget and the white-box claims that the suites for Paxos and Multi-Paxos share."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeAlias

from ...checkers.consensus.agreement import Agreement
from ...checkers.consensus.paxos import ChosenByQuorum, ChosenStays, OneValuePerBallot, PromisesKept
from ...checkers.consensus.paxos_notes import OnPossibleVotes, OnSyncedNotes, PromisedByQuorum, check_acceptors_durable
from ...checkers.verdict import RunChecker
from ...harness.system import Budget
from ..claim import Trials
from .suite import SuiteClaim

TrialsOf: TypeAlias = Callable[[RunChecker], Trials]

FAULTS: Final = frozenset(
    {
        *("loss", "duplication", "delay", "reordering", "heavy-tail", "bandwidth", "queue", "partition"),
        *("crash", "crash-loop", "pause", "slow-node"),
        *("fsync-error", "disk-full", "disk-slow", "read-error"),
        "clock-drift",
    }
)
"""The faults that Paxos tolerates. They exclude the loss of synced data."""

BUDGET: Final = Budget(
    faults=frozenset(
        {"loss", "duplication", "delay", "reordering", "partition", "crash", "crash-loop", "pause", "disk-slow"}
    ),
    permanent_crashes=True,
)
"""The default budget. It has few kinds of fault, so that each one has an effect even in a few runs."""

PROMISES_KEPT: Final = (
    "An acceptor never accepts a ballot below its promise, and its promise never decreases, even across restarts."
)


def acceptor_claims(
    prefix: str, trials: TrialsOf, quorum_trials: TrialsOf, *, has_slots: bool
) -> tuple[SuiteClaim, ...]:
    """Return the claims about the notes of acceptors and learners.

    Args:
        prefix: The first part of their ids.
        trials: Returns the trials for a checker.
        quorum_trials: The same for the claims that count votes, which are vacuous once a majority has crashed.
        has_slots: Whether the statements are about the commands of a log.
    """
    value, each_slot = ("command", " in each slot") if has_slots else ("value", "")
    return (
        SuiteClaim(
            id=f"{prefix}.acceptors_durable",
            statement="An acceptor restarts with all of its promises and acceptances.",
            by=trials(check_acceptors_durable),
            notes=("acceptor_started", "promised", "accepted"),
        ),
        SuiteClaim(
            id=f"{prefix}.promises_kept",
            statement=PROMISES_KEPT,
            by=trials(OnSyncedNotes(PromisesKept())),
            notes=("promised", "accepted"),
        ),
        SuiteClaim(
            id=f"{prefix}.one_value_per_ballot",
            statement=f"At most one {value} is accepted per ballot{each_slot}.",
            by=trials(OnSyncedNotes(OneValuePerBallot())),
            notes=("accepted",),
        ),
        SuiteClaim(
            id=f"{prefix}.promised_by_quorum",
            statement="A ballot other than the lowest is accepted only after a majority has promised it.",
            by=quorum_trials(OnPossibleVotes(PromisedByQuorum())),
            notes=("promised", "accepted"),
        ),
        SuiteClaim(
            id=f"{prefix}.chosen_by_quorum",
            statement=f"A node decides a {value} only after a majority has accepted it in one ballot.",
            by=quorum_trials(OnPossibleVotes(ChosenByQuorum())),
            notes=("accepted", "decided"),
        ),
        SuiteClaim(
            id=f"{prefix}.chosen_stays",
            statement=f"Once a {value} is chosen, every higher ballot that is accepted has that {value}{each_slot}.",
            by=trials(OnSyncedNotes(ChosenStays())),
            notes=("accepted",),
        ),
        SuiteClaim(
            id=f"{prefix}.one_decision",
            statement=f"All nodes decide the same {value}{each_slot}.",
            by=trials(OnSyncedNotes(Agreement())),
            notes=("decided",),
        ),
    )
