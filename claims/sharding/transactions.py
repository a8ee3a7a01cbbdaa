"""Claims about cross-shard transactions with two-phase commit, under crashes and message loss."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, Final

from ...checkers.assess import Linearizable
from ...checkers.isolation.levels import STRICT
from ...checkers.traces.refines import Refines
from ...checkers.verdict import on_history
from ...harness.plan import PlannedOperation
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import Usage, places, spread
from ...histories.evidence import Evidence
from ...impl.node import MS, Invocation, Rng
from ...impl.sharding.transactions.client import TransactionClient
from ...impl.sharding.transactions.mutants import MUTANTS
from ...impl.sharding.transactions.reference import TransactionNode
from ...specs.maps.two_phase import MAP as TWO_PHASE
from ...specs.objects import MultiRegister
from ..claim import Claim, Trials
from ..conformance.implementation import Implementation
from ..conformance.transactions.blocking import NonBlocking
from ..conformance.transactions.claims import commitment_claims, crashes_while_in_doubt, isolation_claims
from ..conformance.transactions.uncontended import WORKLOAD, Pace, Uncontended, uncontended_claim
from ..conformance.transactions.workloads import CONTENTION
from ..parameters import USUAL_FAULTS, setting
from ..progress import retry_ns


def plan_transactions(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Plan transactions that read and write several keys, usually on different shards, and a final read.

    Written values are unique.
    """
    keys = range(len(stage.nodes) + rng.below(10 - len(stage.nodes)))
    values = iter(range(1, 1_000_000))
    planned: list[PlannedOperation] = []
    for client in range(stage.clients):
        next_node = places(stage, rng)
        times = spread(rng, min(12, stage.intensity), stage.begin_ns, stage.heal_ns)
        for at_ns in (*times, *spread(rng, 1, stage.heal_ns, stage.quiet_ns)):
            touched = rng.shuffled(keys)[: 1 + rng.below(4)]
            steps = tuple(("w", key, next(values)) if rng.below(2) else ("r", key, None) for key in touched)
            planned.append(PlannedOperation(client=client, at_ns=at_ns, action="txn", argument=steps, node=next_node()))
    reads = tuple(("r", key, None) for key in keys)
    return [*planned, PlannedOperation(client=0, at_ns=stage.final_ns, action="txn", argument=reads)]


def pace(settings: Mapping[str, Any]) -> Pace:
    """Return the pace of the references. An abandoned transaction is aborted, and then its participants ask."""
    vote_ns = settings["vote_ns"]
    return Pace(vote_ns, settling_ns=2 * vote_ns + 4 * settings["retry_ns"], idle_ns=0, gap_ns=100 * MS)


def commits_uncontended(prefix: str, system: str, *must_kill: str) -> Claim:
    """Return the claim `PREFIX.commits_uncontended`."""
    source = "expected of any database; not stated in the guide"
    return uncontended_claim(prefix, system, pace).in_chapter("sharding", source=source, must_kill=must_kill)


WORKLOADS: Final = {**CONTENTION, WORKLOAD: Uncontended(pace, malformed=True)}
SETTINGS: Final = {"retry_ns": 100 * MS, "vote_ns": 300 * MS}
RANGES: Final = {"vote_ns": lambda rng: rng.choice((300, 300, 300, 100)) * MS}

SYSTEM: Final = System(
    name="transactions",
    variants={
        "reference": Variant(
            nodes=TransactionNode,
            client=TransactionClient,
            keeps_sessions=True,
            workloads={"transactions": Usage(plan_transactions, {"txn": 2}), **WORKLOADS},
            mutants=MUTANTS,
            settings=SETTINGS,
            ranges=RANGES,
            runs=40,
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all"),
    sizes=(2, 3, 4, 5),
    experiment=Experiment(
        write=Invocation("txn", argument=(("w", 0, 1), ("w", 1, 2))),
        read=Invocation("txn", argument=(("r", 0, None), ("r", 1, None))),
        model=MultiRegister(),
    ),
)

REFERENCE: Final = Implementation(
    TransactionNode, client=TransactionClient, settings=SETTINGS, ranges=RANGES, mutants=MUTANTS
)
"""The reference of the suite `transactions`."""


# --- checkers


def round_trip_ns(evidence: Evidence) -> int:
    """Return one retry interval plus the longest round trip."""
    return retry_ns(evidence) + 2 * DELAY_MAX_NS


def decision_ns(evidence: Evidence) -> int:
    """Return the decision bound: the coordinator's vote timeout, two retry intervals and one round trip."""
    return setting(evidence, "vote_ns") + retry_ns(evidence) + round_trip_ns(evidence)


trials: Final = partial(Trials, system="transactions", workload="transactions", faults="storm")
"""The default trials. Most claims share their runs."""


GUIDE: Final = "guide, chapter 4, Sharding: 'maintaining ACID across shards'"
BERNSTEIN_BOOK: Final = "Bernstein, Hadzilacos and Goodman, 'Concurrency Control and Recovery in Database Systems', 7.3"
ADYA: Final = "Adya, 'Weak Consistency'"
BERENSON: Final = "Berenson et al., 'A Critique of ANSI SQL Isolation Levels'"

ISOLATION: Final = isolation_claims(
    "txn",
    trials,
    STRICT,
    "Strict serializability",
    "the dependencies between the transactions and their real-time order form no cycle",
)
COMMITMENT: Final = commitment_claims(
    trials,
    bound=decision_ns,
    period=retry_ns,
    wording="the coordinator's vote timeout, two retry intervals and one round trip",
)
COMMITMENT_KILLS: Final = (
    ("decision-not-persisted", "aborts-while-prepared"),
    ("decision-not-persisted", "acknowledges-before-sync", "votes-on-copies"),
    ("ignores-one-vote",),
    ("aborts-anyway",),
    ("never-asks", "vote-not-persisted"),
)
"""The mutants that AC1 to AC5 must refute."""

_claim: Final = partial(Claim, chapter="sharding", variants=("reference",))

CLAIMS: Final = (
    _claim(
        id="txn.strictly_serializable",
        statement="Strict serializability: all reads are explained by one serial order of the transactions that "
        "respects real time.",
        source=f"{GUIDE}; Papadimitriou, 'The Serializability of Concurrent Database Updates'",
        by=trials(on_history(Linearizable(MultiRegister()))),
        must_kill=("takes-no-locks",),
    ),
    *(
        claim.in_chapter("sharding", source=f"{GUIDE}; {ADYA}", must_kill=("takes-no-locks", "takes-no-read-locks"))
        for claim in ISOLATION
    ),
    *(
        claim.in_chapter("sharding", source=f"{GUIDE}; {BERNSTEIN_BOOK}, AC{number}", must_kill=must_kill)
        for number, (claim, must_kill) in enumerate(zip(COMMITMENT, COMMITMENT_KILLS, strict=True), 1)
    ),
    commits_uncontended("txn", SYSTEM.name, "compares-ids-as-text"),
    _claim(
        id="txn.refines",
        statement="Refinement: the trace of each transaction is a behavior of the two-phase commit specification.",
        source="Gray and Lamport, Consensus on Transaction Commit, 3",
        by=trials(Refines(TWO_PHASE)),
        antecedent=crashes_while_in_doubt,
        must_kill=("ignores-one-vote",),
    ),
    _claim(
        id="txn.blocking",
        kind="sometimes",
        statement="Two-phase commit is blocking: after a coordinator crash, prepared participants can be left waiting "
        "with their locks held.",
        source=f"{BERNSTEIN_BOOK} and 7.4; not stated in the guide",
        by=trials(NonBlocking(bound=round_trip_ns), faults="crash", blames=frozenset({"crash"})),
    ),
)
