"""Claims about the product catalog (primary-backup), for the reference implementation and the guide's code."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Final

from ...checkers.consensus.elections import AcknowledgedByLeader
from ...checkers.consensus.logs import KeepsAcknowledged
from ...checkers.grouping import group_by
from ...checkers.invariants.existence import RefusesUnknown
from ...checkers.runs.delays import delays_of
from ...checkers.runs.load_balance import BalancedRequests
from ...checkers.runs.progress import Progress
from ...checkers.traces.refines import Refines
from ...checkers.verdict import AllOf, Refuted, RunChecker, Verdict, conclude, on_history
from ...harness.system import Budget, Experiment, System, Variant
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...impl.node import MS, SECOND, Invocation
from ...impl.replication.catalog.as_written import ProductCatalog, ProductDatabase
from ...impl.replication.catalog.client import READS, CatalogClient
from ...impl.replication.catalog.messages import NOT_FOUND
from ...impl.replication.catalog.mutants import MUTANTS
from ...impl.replication.catalog.reference import Catalog
from ...specs.maps.primary_backup import MAP as PRIMARY_BACKUP
from ...specs.maps.raft_log import MAP as RAFT_LOG
from ..cited_operations import asked_node
from ..claim import Claim, Trials
from ..clients import Refusals, refute
from ..combinators import with_further_check
from ..conformance.raft_risks import (
    consensus_bound_ns,
    leader_changes,
    leader_crashes,
    longest_election_ns,
    must_succeed,
)
from ..parameters import RAFT_RANGES, USUAL_FAULTS, client_timeout_ns, setting
from .checkers.primary import ConsistentPrefix, ConvergesToPrimary
from .checkers.replica_reads import AvailableWithoutPrimary, ClientsSurvive, SearchMatchesGet
from .registers import ProductModel, check_bounded_staleness, check_products, check_regular_reads
from .risks import behind_primary_at_heal, lagging_states
from .shopping import Shopping

SETTINGS: Final = {
    "election_min_ns": 80 * MS,
    "election_max_ns": 120 * MS,
    "heartbeat_ns": 40 * MS,
    "client_timeout_ns": 500 * MS,
    "retry_ns": 100 * MS,
    "sessions_max": 1000,
    "snapshot_every": 20,
    "synchronous": True,
    "recovery_ns": 3 * SECOND + 300 * MS,
}
"""Default settings. The recovery phase is longer than every liveness bound."""

_variant: Final = partial(Variant, settings=SETTINGS, runs=40, keeps_sessions=True)
SYSTEM: Final = System(
    name="catalog",
    variants={
        "reference": _variant(
            nodes=Catalog,
            client=CatalogClient,
            workloads={"shopping": Shopping(), "browsing": Shopping(client_chooses_node=True, minimum={})},
            mutants=MUTANTS,
            short_recovery_ns=SECOND // 2,
            ranges={
                **RAFT_RANGES,
                "max_staleness_ns": lambda rng: rng.choice((100, 300, 1000)) * MS,
            },
        ),
        "as-written": _variant(
            nodes=ProductDatabase,
            client=ProductCatalog,
            workloads={
                "shopping": Shopping(actions=("add", "update", "get", "search")),
                "browsing": Shopping(actions=("add", "update", "get", "search"), client_chooses_node=True, minimum={}),
            },
            front="both",
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", permanent_crashes=True),
    sizes=(3, 4, 5),
    experiment=Experiment(
        first=Invocation("add", "p1", ("Laptop", 999, 2)),
        write=Invocation("add", "p1", ("Laptop", 999, 1)),
        read=Invocation("get", "p1"),
        model=ProductModel(),
    ),
)


def is_write(operation: Operation, _evidence: Evidence) -> bool:
    """Return whether the operation is a write. Only writes need a primary."""
    return operation.action not in READS


def is_servable_read(operation: Operation, evidence: Evidence) -> bool:
    """Return whether the operation is a read whose staleness bound, if any, leaves time to ask the primary."""
    staleness_ns = operation.argument if isinstance(operation.argument, int) else None
    return operation.action in READS and (staleness_ns is None or staleness_ns > 4 * delays_of(evidence).round_trip_ns)


def check_round_robin(evidence: Evidence) -> Verdict:
    """Check that n consecutive reads of a reference client go to n different nodes."""
    history, nodes = evidence.history, len(evidence.trace.nodes)
    if history.header.variant != "reference":
        return conclude(checker="round-robin")
    reads = (each for each in history.operations if each.action in READS)
    for session in group_by(reads, lambda read: read.process).values():
        for first in range(len(session)):
            window = session[first : first + nodes]
            served = [each.node for each in window if _was_served_in_turn(each, evidence)]
            if len(set(served)) < len(served):
                return refute("round-robin", "skips-replica", f"These reads skip one of the {nodes} nodes:", *window)
    return conclude(checker="round-robin")


def _was_served_in_turn(read: Operation, evidence: Evidence) -> bool:
    """Return whether the client chose the node that served a read, and cannot have been redirected or have retried."""
    if read.outcome is not Kind.OK or read.argument is not None or asked_node(read, evidence.history):
        return False
    return (read.completed_ns or 0) - (read.invoked_ns or 0) < setting(evidence, "retry_ns")


CONVERGES: Final = ConvergesToPrimary(bound=consensus_bound_ns, period=longest_election_ns)
_progress: Final = partial(Progress, bound=consensus_bound_ns, period=longest_election_ns)

trials: Final = partial(Trials, system="catalog", workload="shopping", faults="storm")
"""The default trials, with synchronous replication. Most catalog claims share their runs."""


SLOW_FAILOVER: Final = {
    "election_min_ns": 800 * MS,
    "election_max_ns": SECOND,
    "heartbeat_ns": 200 * MS,
    "retry_ns": 50 * MS,
}
"""Settings that delay failover until reads issued during the outage have completed or timed out."""


def fault_free_trials(checker: RunChecker) -> Trials:
    """Return fault-free trials of the browsing workload."""
    return trials(checker, workload="browsing", faults="calm", settings=SLOW_FAILOVER)


def crash_trials(checker: RunChecker) -> Trials:
    """Return trials with crashes, asynchronous replication and slow failover."""
    settings = {**SLOW_FAILOVER, "synchronous": False, "max_staleness_ns": None}
    return trials(checker, workload="browsing", faults="crash", settings=settings)


REJECTS_UNKNOWN_PRODUCTS: Final = RefusesUnknown(
    makes=frozenset({"add"}), changes=frozenset({"update", "remove"}), refusal=NOT_FOUND
)

GUIDE: Final = "guide, chapter 3, Data Replication"
BOUND: Final = (
    "20 maximum election timeouts plus one client timeout and the delays of the network, after the heal or the last "
    "write, whichever is later"
)

_claim: Final = partial(Claim, chapter="replication")


class AllOfWithCrash(AllOf):
    """A conjunction whose counterexample also shows the crash of a client, if another checker refutes the run first.

    It is a subclass, and not a function, because the exhaustive search must see the checkers of which it consists.
    """

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict of the conjunction."""
        verdict = super().__call__(evidence)
        if not isinstance(verdict, Refuted) or verdict.checker == ClientsSurvive.name:
            return verdict
        crashed = ClientsSurvive()(evidence)
        if not isinstance(crashed, Refuted):
            return verdict
        # Each explanation ends with the rule that it violates.
        *accepted, rule = verdict.anomaly.parts
        *crash, _ = crashed.anomaly.parts
        anomaly = replace(verdict.anomaly, explanation=(*accepted, *crash, rule), facts=crashed.anomaly.facts)
        return replace(verdict, anomaly=anomaly)


CLAIMS: Final = (
    _claim(
        id="replication.reads_distributed",
        statement="Catalog reads are load balanced: none of n healthy nodes serves more than 2/n of them.",
        source=f"{GUIDE}: 'Read operations can be distributed'",
        by=fault_free_trials(with_further_check(BalancedRequests(actions=READS), check_round_robin)),
        must_kill=("first-replica-only",),
    ),
    _claim(
        id="replication.no_split_brain",
        statement="No split brain: at most one node acknowledges writes as the primary of an epoch.",
        source=f"{GUIDE}: 'Network partitions: Handling split-brain scenarios'",
        by=trials(AcknowledgedByLeader()),
        antecedent=leader_changes,
        variants=("reference",),
        must_kill=("keeps-acting-as-primary",),
    ),
    _claim(
        id="catalog.single_writer",
        statement="Only the catalog's primary acknowledges writes.",
        source=f"{GUIDE}: 'Master: Handles all writes'",
        by=trials(AcknowledgedByLeader()),
        must_kill=("replica-accepts",),
    ),
    _claim(
        id="catalog.converges",
        kind="eventually",
        statement="Convergence: every catalog replica reaches the state of the primary.",
        source=f"{GUIDE}: 'Consistency: Eventually consistent'",
        by=trials(CONVERGES),
        antecedent=behind_primary_at_heal,
        bound=BOUND,
        must_kill=("no-catch-up",),
    ),
    _claim(
        id="catalog.prefix",
        statement="Consistent prefix: a replica's state is always a past state of the primary, and never moves "
        "backward.",
        source=f"{GUIDE}: 'Slaves: Handle reads and replicate from master'; not stated in the guide",
        by=trials(ConsistentPrefix()),
        antecedent=lagging_states,
        must_kill=("unordered-apply",),
    ),
    _claim(
        id="catalog.read_available",
        statement="Reads succeed while the primary is down, provided that a majority of nodes is up.",
        source=f"{GUIDE}: 'Availability: High read availability'; not stated in the guide",
        by=crash_trials(AvailableWithoutPrimary(actions=READS, bound=client_timeout_ns)),
        must_kill=("reads-ask-primary",),
    ),
    _claim(
        id="catalog.update_missing",
        statement="Updating a nonexistent product returns an error and does not crash the client.",
        source=f"{GUIDE}, `UpdateProduct`, which returns an error; the guide does not say when",
        by=trials(AllOfWithCrash((on_history(REJECTS_UNKNOWN_PRODUCTS), ClientsSurvive()))),
        must_kill=("answers-nil",),
    ),
    _claim(
        id="catalog.stale_reads",
        kind="sometimes",
        statement="Stale reads: a read can miss a write that was acknowledged before the read was invoked.",
        source=f"{GUIDE}: 'Eventually consistent'; not stated in the guide",
        by=fault_free_trials(check_regular_reads),
    ),
    _claim(
        id="catalog.search_matches_get",
        statement="A search and a get at the same replica agree if its state does not change between them.",
        source=f"{GUIDE}, `SearchProducts` and `GetProduct`; not stated in the guide",
        by=trials(SearchMatchesGet()),
        must_kill=("stale-index",),
    ),
    _claim(
        id="catalog.staleness_bound",
        statement="Bounded staleness: a read with bound t reflects every write acknowledged at least t before it.",
        source="Ongaro, Consensus: Bridging Theory and Practice, 6.4; not stated in the guide",
        by=trials(check_bounded_staleness),
        variants=("reference",),
        must_kill=("ignores-bound",),
    ),
    _claim(
        id="catalog.applies_writes",
        statement="Adds, updates and removes are linearizable, and a read with bound t returns a state of the last t.",
        source=f"{GUIDE}, `AddProduct` and `UpdateProduct`; not stated in the guide",
        by=trials(with_further_check(check_products, Refusals(must_accept=lambda _: True))),
        variants=("reference",),
        must_kill=("ignores-bound",),
    ),
    _claim(
        id="catalog.reads_recover",
        kind="eventually",
        statement="After the faults heal, reads succeed again, also those with a staleness bound.",
        source=f"{GUIDE}: 'Availability: High read availability'",
        by=trials(_progress(counts=is_servable_read)),
        bound=BOUND,
        variants=("reference",),
    ),
    _claim(
        id="catalog.async_converges",
        kind="eventually",
        statement="With asynchronous replication, replicas roll back lost writes and reach the state of the primary.",
        source=f"{GUIDE}: 'Replicate to slaves asynchronously'",
        by=crash_trials(CONVERGES),
        bound=BOUND,
        variants=("reference",),
    ),
    _claim(
        id="catalog.async_recovers",
        kind="eventually",
        statement="With asynchronous replication, requests succeed again after the faults heal.",
        source=f"{GUIDE}: 'Replicate to slaves asynchronously'",
        by=crash_trials(_progress(counts=must_succeed)),
        bound=BOUND,
        variants=("reference",),
    ),
    _claim(
        id="catalog.failover_sync",
        statement="With synchronous replication, failover loses no acknowledged write.",
        source="Liskov and Cowling, Viewstamped Replication Revisited, 4.2; not stated in the guide",
        by=trials(KeepsAcknowledged()),
        antecedent=leader_changes,
        variants=("reference",),
        must_kill=("promotes-behind",),
    ),
    _claim(
        id="catalog.refines",
        statement="Refinement: with synchronous replication, the catalog's trace is a behavior of the Raft "
        "specification.",
        source="Ongaro, Consensus: Bridging Theory and Practice, 3 and 5; not stated in the guide",
        by=trials(Refines(RAFT_LOG)),
        variants=("reference",),
        must_kill=("unordered-apply",),
    ),
    _claim(
        id="catalog.refines_primary_backup",
        statement="Refinement: with synchronous replication, the catalog's successive primaries are a behavior of the "
        "primary-backup specification.",
        source="Budhiraja, Marzullo, Schneider and Toueg, The Primary-Backup Approach; not stated in the guide",
        by=trials(Refines(PRIMARY_BACKUP)),
        antecedent=leader_changes,
        variants=("reference",),
        must_kill=("promotes-behind",),
    ),
    _claim(
        id="catalog.failover_promotes",
        kind="eventually",
        statement="After the primary fails, a replica is promoted and accepts writes.",
        source="Liskov and Cowling, Viewstamped Replication Revisited, 4.2; not stated in the guide",
        by=trials(_progress(counts=is_write)),
        antecedent=leader_crashes,
        bound=BOUND,
        variants=("reference",),
        must_kill=("never-promotes",),
    ),
    _claim(
        id="catalog.failover_async_loses",
        kind="sometimes",
        statement="With asynchronous replication, failover can lose an acknowledged write.",
        source=f"{GUIDE}: 'Replicate to slaves asynchronously'; not stated in the guide",
        by=crash_trials(KeepsAcknowledged()),
        variants=("reference",),
    ),
)
