"""Claims about the sharded store at read committed: it provides that level, and shows the anomalies that it allows."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Final

from ...checkers.traces.refines import Refines
from ...harness.system import Variant
from ...impl.sharding.transactions.isolation_mutants import READ_COMMITTED_MUTANTS
from ...impl.sharding.transactions.read_committed import BufferingClient, ReadCommittedNode
from ...specs.maps.two_phase import MAP as TWO_PHASE
from ..claim import Claim, Trials
from ..conformance.transactions.claims import isolation_claims
from . import transactions
from .checkers.anomalies import NO_LOST_UPDATE, NO_READ_SKEW, NO_WRITE_SKEW
from .transactions import ADYA, BERENSON, WORKLOADS, commits_uncontended

SYSTEM: Final = replace(
    transactions.SYSTEM,
    name="txn-rc",
    variants={
        "reference": Variant(
            nodes=ReadCommittedNode,
            client=BufferingClient,
            keeps_sessions=True,
            workloads=WORKLOADS,
            mutants=READ_COMMITTED_MUTANTS,
            settings=transactions.SETTINGS,
            ranges=transactions.RANGES,
            runs=40,
        ),
    },
    experiment=None,  # one write and one read would call it CP, but this level is not linearizable
)

trials: Final = partial(Trials, system=SYSTEM.name, workload="rw-register", faults="storm")
_claim: Final = partial(Claim, chapter="sharding", variants=("reference",))

ON_REGISTERS, ON_LISTS = isolation_claims(
    "txn.rc",
    trials,
    "isolation.read-committed",
    "Read committed",
    "no transaction reads an aborted or intermediate write, and information does not flow in a cycle",
)

CLAIMS: Final = (
    ON_REGISTERS.in_chapter("sharding", source=f"{ADYA}, PL-2", must_kill=("reads-uncommitted", "misses-own-writes")),
    ON_LISTS.in_chapter(
        "sharding", source=f"{ADYA}, PL-2", must_kill=("reads-uncommitted", "misses-own-writes", "takes-no-write-locks")
    ),
    commits_uncontended("txn.rc", SYSTEM.name, "keeps-aborted-locks"),
    _claim(
        id="txn.rc.lost_update",
        kind="sometimes",
        statement="Read committed allows lost updates: two transactions read the same version of a key, and both "
        "overwrite it.",
        source=f"{BERENSON}, P4",
        by=trials(NO_LOST_UPDATE),
    ),
    _claim(
        id="txn.rc.read_skew",
        kind="sometimes",
        statement="Read committed allows read skew: a transaction sees another's write of one key, and misses its "
        "write of a second key.",
        source=f"{BERENSON}, A5A",
        by=trials(NO_READ_SKEW),
    ),
    _claim(
        id="txn.rc.write_skew",
        kind="sometimes",
        statement="Read committed allows write skew: each of two transactions overwrites a key that the other read.",
        source=f"{BERENSON}, A5B",
        by=trials(NO_WRITE_SKEW),
    ),
    _claim(
        id="txn.rc.refines",
        statement="Refinement: the trace of each commit is a behavior of the two-phase commit specification.",
        source="Gray and Lamport, Consensus on Transaction Commit, 3",
        by=trials(Refines(TWO_PHASE)),
        must_kill=("aborts-while-prepared",),
    ),
)
