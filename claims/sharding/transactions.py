"""Claims about transactions across shards: two-phase commit, while nodes crash and messages are lost."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from ...checkers.linearizability import Linearizable
from ...checkers.traces.refines import Refines
from ...checkers.verdict import Verdict, on_history, on_trace
from ...harness.plan import PlannedOperation
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Stage, System, Variant
from ...harness.workloads import Usage, places, spread
from ...histories.evidence import Evidence
from ...impl.node import MS, Rng
from ...impl.sharding.transactions.client import TransactionClient
from ...impl.sharding.transactions.mutants import MUTANTS
from ...impl.sharding.transactions.reference import TransactionNode
from ...specs.maps.two_phase import MAP as TWO_PHASE
from ...specs.objects import MultiRegister
from ..claim import Claim, Trials
from ..parameters import USUAL_FAULTS, setting
from .checkers.blocking import DecidesInTheEnd, DecidesWithoutCoordinator
from .checkers.commitment import CommitsIfAllAgree, CommitsUnanimously, DecidesAlike, DecidesForGood
from .risks import crashes_amid_votes, refusals


def transactions(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Clients read and write several keys at once, most of which live on different shards.

    Every value that is written is unique.
    """
    keys = range(len(stage.nodes) + rng.below(10 - len(stage.nodes)))
    values = iter(range(1, 1_000_000))
    planned: list[PlannedOperation] = []
    for client in range(stage.clients):
        place = places(stage, rng)
        times = spread(rng, min(12, stage.intensity), stage.begin_ns, stage.heal_ns)
        for at_ns in (*times, *spread(rng, 1, stage.heal_ns, stage.quiet_ns)):
            touched = rng.shuffled(keys)[: 1 + rng.below(4)]
            steps = tuple(("w", key, next(values)) if rng.below(2) else ("r", key, None) for key in touched)
            planned.append(PlannedOperation(client=client, at_ns=at_ns, action="txn", argument=steps, node=place()))
    return planned


SETTINGS: Final = {"retry_ns": 100 * MS, "vote_ns": 300 * MS}

SYSTEM: Final = System(
    name="transactions",
    variants={
        "reference": Variant(
            nodes=TransactionNode,
            client=TransactionClient,
            workloads={"transactions": Usage(transactions, {"txn": 2})},
            mutants=MUTANTS,
            settings=SETTINGS,
            runs=40,
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all"),
    sizes=(2, 3, 4, 5),
)


# --- checkers


def commits_if_all_agree(evidence: Evidence) -> Verdict:
    """Whether nothing but a vote, a crash or the end of its patience makes a coordinator abort."""
    return CommitsIfAllAgree(patience_ns=setting(evidence, "vote_ns"))(evidence)


def retry_ns(evidence: Evidence) -> int:
    """How often whoever waits does something about it."""
    return setting(evidence, "retry_ns")


def round_trip_ns(evidence: Evidence) -> int:
    """A period, a question and its answer."""
    return retry_ns(evidence) + 2 * DELAY_MAX_NS


def decision_ns(evidence: Evidence) -> int:
    """The patience of a coordinator, and what it takes to ask it then."""
    return setting(evidence, "vote_ns") + retry_ns(evidence) + round_trip_ns(evidence)


trials: Final = partial(Trials, system="transactions", workload="transactions", faults="storm")
"""All claims but that about blocking share their runs."""


GUIDE: Final = "guide, 4, Sharding: 'maintaining ACID across shards'"
BOOK: Final = "Bernstein, Hadzilacos and Goodman, 'Concurrency Control and Recovery in Database Systems', 7.3"

_claim: Final = partial(Claim, chapter="sharding", variants=("reference",))

CLAIMS: Final = (
    _claim(
        id="txn.strictly_serializable",
        statement="Transactions are strictly serializable: one order in real time, one after the other, explains all that they read.",
        source=f"{GUIDE}; Papadimitriou, 'The Serializability of Concurrent Database Updates'",
        by=trials(on_history(Linearizable(MultiRegister()))),
        killers=("takes-no-locks",),
    ),
    _claim(
        id="txn.ac1",
        statement="All shards that reach a decision on a transaction reach the same one.",
        source=f"{GUIDE}; {BOOK}, AC1",
        by=trials(on_trace(DecidesAlike())),
        antecedent=crashes_amid_votes,
        killers=("decision-not-persisted", "aborts-while-prepared"),
    ),
    _claim(
        id="txn.ac2",
        statement="No shard reverses its decision on a transaction.",
        source=f"{GUIDE}; {BOOK}, AC2",
        by=trials(on_trace(DecidesForGood())),
        antecedent=crashes_amid_votes,
        killers=("decision-not-persisted", "acknowledges-before-sync", "votes-on-copies"),
    ),
    _claim(
        id="txn.ac3",
        statement="A transaction is committed only if all its shards have voted for it.",
        source=f"{GUIDE}; {BOOK}, AC3",
        by=trials(on_trace(CommitsUnanimously())),
        antecedent=refusals,
        killers=("ignores-one-vote",),
    ),
    _claim(
        id="txn.ac4",
        statement="If all shards vote for a transaction, nothing fails and no time is up, it is committed.",
        source=f"{GUIDE}; {BOOK}, AC4",
        by=trials(commits_if_all_agree),
        killers=("aborts-anyway",),
    ),
    _claim(
        id="txn.ac5",
        kind="eventually",
        statement="Once all failures are repaired, every shard that has voted for a transaction comes to know the decision.",
        source=f"{GUIDE}; {BOOK}, AC5",
        by=trials(DecidesInTheEnd(bound=decision_ns, period=retry_ns)),
        bound="the coordinator's patience, two periods, a question and its answer",
        killers=("never-asks", "vote-not-persisted"),
    ),
    _claim(
        id="txn.refines",
        statement="What the nodes do for a transaction is a run of two-phase commit, as it is specified.",
        source="Gray and Lamport, Consensus on Transaction Commit, 3",
        by=trials(Refines(TWO_PHASE)),
        antecedent=crashes_amid_votes,
    ),
    _claim(
        id="txn.blocking",
        kind="sometimes",
        statement="Because a coordinator has crashed, shards that have voted for a transaction wait, and keep its keys locked.",
        source=f"{BOOK} and 7.4; the guide does not say it",
        by=trials(DecidesWithoutCoordinator(bound=round_trip_ns), faults="crash", blames=frozenset({"crash"})),
    ),
)
