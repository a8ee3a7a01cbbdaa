"""Claims about the sharded store at snapshot isolation: it provides that level, and shows only what that allows."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Final

from ...checkers.assess import Consistent
from ...checkers.traces.refines import Refines
from ...checkers.verdict import on_history
from ...harness.system import Variant
from ...impl.node import MS
from ...impl.sharding.transactions.isolation_mutants import SNAPSHOT_MUTANTS
from ...impl.sharding.transactions.snapshot import SnapshotClient, SnapshotNode
from ...specs.maps.two_phase import MAP as TWO_PHASE
from ..claim import Claim, Trials
from ..conformance.transactions.claims import isolation_claims
from ..parameters import USUAL_FAULTS
from . import transactions
from .checkers.anomalies import NO_STALE_SNAPSHOT, NO_WRITE_SKEW
from .transactions import ADYA, BERENSON, WORKLOADS, commits_uncontended

SYSTEM: Final = replace(
    transactions.SYSTEM,
    name="txn-si",
    variants={
        "reference": Variant(
            nodes=SnapshotNode,
            client=SnapshotClient,
            workloads=WORKLOADS,
            mutants=SNAPSHOT_MUTANTS,
            settings={**transactions.SETTINGS, "versions_max": 4},
            ranges={
                **transactions.RANGES,
                "versions_max": lambda rng: rng.choice((4, 4, 4, 1)),
                "tick_ns": lambda rng: rng.choice((1, 500 * MS)),
            },
        ),
    },
    budget=replace(transactions.SYSTEM.budget, faults=USUAL_FAULTS | {"clock-offset"}),
    experiment=None,  # one write and one read would call it CP, but this level is not linearizable
)


DAUDJEE: Final = "Daudjee and Salem, 'Lazy Database Replication with Snapshot Isolation'"
ALL_MUTANTS: Final = (
    "last-committer-wins",
    "reads-past-locks",
    "commits-below-reads",
    "snapshot-per-read",
    "forgets-session",
)

trials: Final = partial(Trials, system=SYSTEM.name, workload="rw-register", faults="storm")
_claim: Final = partial(Claim, chapter="sharding", variants=("reference",))

ISOLATION: Final = isolation_claims(
    "txn.si",
    trials,
    "isolation.snapshot.strong-session",
    "Strong session snapshot isolation",
    "a transaction reads from one snapshot that includes its session's past, and concurrent transactions do not write "
    "the same key",
)

CLAIMS: Final = (
    *(claim.in_chapter("sharding", source=f"{BERENSON}; {DAUDJEE}", must_kill=ALL_MUTANTS) for claim in ISOLATION),
    _claim(
        id="txn.si.no_lost_update",
        statement="No lost update (cursor stability): a key does not change between a transaction's read and write.",
        source=f"{BERENSON}, P4; {ADYA}, PL-CS",
        by=trials(on_history(Consistent("isolation.cursor-stability"))),
        must_kill=("last-committer-wins",),
    ),
    _claim(
        id="txn.si.no_read_skew",
        statement="No read skew (consistent view): a transaction sees all writes of the transactions it depends on.",
        source=f"{BERENSON}, A5A; {ADYA}, PL-2+",
        by=trials(on_history(Consistent("isolation.consistent-view"))),
        must_kill=("snapshot-per-read", "reads-past-locks", "commits-below-reads"),
    ),
    _claim(
        id="txn.si.no_long_fork",
        statement="No long fork (prefix consistency): every transaction sees a prefix of one order of the commits.",
        source="Biswas and Enea, 'On the Complexity of Checking Transactional Consistency', PC",
        by=trials(on_history(Consistent("isolation.prefix"))),
        must_kill=("reads-past-locks",),
    ),
    commits_uncontended("txn.si", SYSTEM.name),
    _claim(
        id="txn.si.write_skew",
        kind="sometimes",
        statement="Snapshot isolation allows write skew: each of two transactions overwrites a key that the other read.",
        source=f"{BERENSON}, A5B",
        by=trials(NO_WRITE_SKEW),
    ),
    _claim(
        id="txn.si.stale_snapshot",
        kind="sometimes",
        statement="Snapshot isolation allows stale snapshots: with clock skew, a transaction misses one that another "
        "session has already completed.",
        source=DAUDJEE,
        by=trials(NO_STALE_SNAPSHOT, blames=frozenset({"clock-offset"})),
    ),
    _claim(
        id="txn.si.refines",
        statement="Refinement: the trace of each commit is a behavior of the two-phase commit specification.",
        source="Gray and Lamport, Consensus on Transaction Commit, 3",
        by=trials(Refines(TWO_PHASE)),
        must_kill=("decision-not-persisted",),
    ),
)
