"""Claims about the catalog: the reference with one primary, and the guide's code as written."""

from __future__ import annotations

from functools import partial
from typing import Final

from ...checkers.consensus.elections import EntitledAnswers
from ...checkers.consensus.logs import KeepsAcknowledged
from ...checkers.invariants.existence import RefusesUnknown
from ...checkers.runs.load_balance import BalancedRequests
from ...checkers.runs.progress import Progress
from ...checkers.traces.refines import Refines
from ...checkers.verdict import Judge, all_of, on_history
from ...harness.system import Budget, Experiment, System, Variant
from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...impl.node import MS, SECOND, Invocation
from ...impl.replication.catalog.as_written import ProductCatalog, ProductDatabase
from ...impl.replication.catalog.client import READS, CatalogClient
from ...impl.replication.catalog.messages import NOT_FOUND
from ...impl.replication.catalog.mutants import MUTANTS
from ...impl.replication.catalog.reference import Catalog
from ...specs.maps.raft_log import MAP as RAFT_LOG
from ..claim import Claim, Trials
from ..consensus.risks import consensus_bound_ns, leader_changes, leader_crashes, longest_election_ns
from ..parameters import USUAL_FAULTS, client_timeout_ns
from .checkers.primary import EndsAsPrimary, PastStates
from .checkers.reading_replicas import AnswersWithoutPrimary, ClientsSurvive, SearchMatchesGet
from .registers import ProductModel, reflects_recent_writes, reflects_writes
from .risks import behind_primary_at_heal, states_of_latecomers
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
"""Recovery outlasts every bound."""

_variant: Final = partial(Variant, settings=SETTINGS, runs=40)
SYSTEM: Final = System(
    name="catalog",
    variants={
        "reference": _variant(
            nodes=Catalog,
            client=CatalogClient,
            workloads={"shopping": Shopping(), "browsing": Shopping(roams=True, minimum={})},
            mutants=MUTANTS,
            ranges={
                "snapshot_every": lambda rng: rng.choice((0, 20, 5)),
                "max_staleness_ns": lambda rng: rng.choice((100, 300, 1000)) * MS,
            },
        ),
        "as-written": _variant(
            nodes=ProductDatabase,
            client=ProductCatalog,
            workloads={
                "shopping": Shopping(actions=("add", "update", "get", "search")),
                "browsing": Shopping(actions=("add", "update", "get", "search"), roams=True, minimum={}),
            },
            front="both",
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", forsaken=True),
    sizes=(3, 4, 5),
    experiment=Experiment(
        first=Invocation("add", "p1", ("Laptop", 999, 2)),
        write=Invocation("add", "p1", ("Laptop", 999, 1)),
        read=Invocation("get", "p1"),
        model=ProductModel(),
    ),
)


def is_write(operation: Operation, _evidence: Evidence) -> bool:
    """Only a write needs a primary."""
    return operation.action not in READS


trials: Final = partial(Trials, system="catalog", workload="shopping", faults="storm")
"""Most claims share the runs with synchronous replication."""


SLOW: Final = {
    "election_min_ns": 800 * MS,
    "election_max_ns": SECOND,
    "heartbeat_ns": 200 * MS,
    "retry_ns": 50 * MS,
}
"""A replica is promoted only when reads have long been answered, or not."""


def calm(judge: Judge) -> Trials:
    """What readers get while nothing happens to anybody."""
    return trials(judge, workload="browsing", faults="calm", settings=SLOW)


def crashes(judge: Judge) -> Trials:
    """What becomes of reads and writes when the primary answers alone, and is missed for a while when it is down."""
    settings = {**SLOW, "synchronous": False, "max_staleness_ns": None}
    return trials(judge, workload="browsing", faults="crash", settings=settings)


MISSING_REFUSED: Final = RefusesUnknown(
    makes=frozenset({"add"}), changes=frozenset({"update", "remove"}), refusal=NOT_FOUND
)

GUIDE: Final = "guide, 3, Data Replication"
BOUND: Final = "20 largest election timeouts and a client timeout after the heal, or after the last write"

_claim: Final = partial(Claim, chapter="replication")

CLAIMS: Final = (
    _claim(
        id="replication.reads_distributed",
        statement="Reads are distributed: of n healthy nodes none answers more than 2/n of them.",
        source=f"{GUIDE}: 'Read operations can be distributed'",
        by=calm(BalancedRequests(actions=READS)),
        killers=("first-replica-only",),
    ),
    _claim(
        id="replication.no_split_brain",
        statement="No two nodes acknowledge writes as primary of the same epoch.",
        source=f"{GUIDE}: 'Network partitions: Handling split-brain scenarios'",
        by=trials(EntitledAnswers()),
        antecedent=leader_changes,
        variants=("reference",),
        killers=("keeps-acting-as-primary",),
    ),
    _claim(
        id="catalog.single_writer",
        statement="Only the primary takes writes.",
        source=f"{GUIDE}: 'Master: Handles all writes'",
        by=trials(EntitledAnswers()),
        killers=("replica-accepts",),
    ),
    _claim(
        id="catalog.converges",
        kind="eventually",
        statement="Every replica comes to the state of the primary.",
        source=f"{GUIDE}: 'Consistency: Eventually consistent'",
        by=trials(EndsAsPrimary(bound=consensus_bound_ns, period=longest_election_ns)),
        antecedent=behind_primary_at_heal,
        bound=BOUND,
        killers=("no-catch-up",),
    ),
    _claim(
        id="catalog.prefix",
        statement="A replica shows a past state of the primary, and never goes back to an earlier one.",
        source=f"{GUIDE}: 'Slaves: Handle reads and replicate from master'",
        by=trials(PastStates()),
        antecedent=states_of_latecomers,
        killers=("unordered-apply",),
    ),
    _claim(
        id="catalog.read_available",
        statement="Reads are answered while the primary is down, as long as most nodes are up.",
        source=f"{GUIDE}: 'Availability: High read availability'",
        by=crashes(AnswersWithoutPrimary(actions=READS, bound=client_timeout_ns)),
        killers=("reads-ask-primary",),
    ),
    _claim(
        id="catalog.update_missing",
        statement="Updating a product that does not exist is an error, and nothing crashes.",
        source=f"{GUIDE}, `UpdateProduct`, which returns an error; the guide does not say when",
        by=trials(all_of(on_history(MISSING_REFUSED), ClientsSurvive())),
        killers=("answers-nil",),
    ),
    _claim(
        id="catalog.stale_reads",
        kind="sometimes",
        statement="A read misses a write that was acknowledged before it began.",
        source=f"{GUIDE}: 'Eventually consistent'; the guide does not say it",
        by=calm(reflects_writes),
    ),
    _claim(
        id="catalog.search_matches_get",
        statement="A search and a get at one replica whose state does not change in between agree.",
        source=f"{GUIDE}, `SearchProducts` and `GetProduct`; the guide does not say it",
        by=trials(SearchMatchesGet()),
        killers=("stale-index",),
    ),
    _claim(
        id="catalog.staleness_bound",
        statement="A read that says how stale it may be reflects every write that was acknowledged so long before it.",
        source="Ongaro, Consensus: Bridging Theory and Practice, 6.4; the guide does not say it",
        by=trials(reflects_recent_writes),
        variants=("reference",),
        killers=("ignores-bound",),
    ),
    _claim(
        id="catalog.failover_sync",
        statement="With synchronous replication a promotion loses no acknowledged write.",
        source="Liskov and Cowling, Viewstamped Replication Revisited, 4.2; the guide does not say it",
        by=trials(KeepsAcknowledged()),
        antecedent=leader_changes,
        variants=("reference",),
        killers=("promotes-behind",),
    ),
    _claim(
        id="catalog.refines",
        statement="With synchronous replication, what primary and replicas do is a run of Raft, as it is specified.",
        source="Ongaro, Consensus: Bridging Theory and Practice, 3 and 5; the guide does not say it",
        by=trials(Refines(RAFT_LOG)),
        variants=("reference",),
    ),
    _claim(
        id="catalog.failover_promotes",
        kind="eventually",
        statement="After the loss of the primary a replica takes writes.",
        source="Liskov and Cowling, Viewstamped Replication Revisited, 4.2; the guide does not say it",
        by=trials(Progress(bound=consensus_bound_ns, period=longest_election_ns, counts=is_write)),
        antecedent=leader_crashes,
        bound=BOUND,
        variants=("reference",),
        killers=("never-promotes",),
    ),
    _claim(
        id="catalog.failover_async_loses",
        kind="sometimes",
        statement="With asynchronous replication a promotion loses an acknowledged write.",
        source=f"{GUIDE}: 'Replicate to slaves asynchronously'; the guide does not say it",
        by=crashes(KeepsAcknowledged()),
        variants=("reference",),
    ),
)
