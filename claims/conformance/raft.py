"""The conformance suite for a key-value store on Raft."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

from ...harness.faults import FAULTS
from ...harness.system import Budget, System, Workload
from ...histories.errors import UsageError
from ...histories.event import MEMBERSHIP, TRANSFER
from ...impl.conformance.raft import MembershipClient, RaftNotes
from ...impl.conformance.store import KeyValueClient
from ...impl.consensus.client import StoreClient
from ...impl.consensus.raft.operator import RaftOperator
from ...impl.node import MS
from ..parameters import SUITE_FAULTS
from .durations import check_durations
from .implementation import Implementation
from .raft_claims import NEEDED_FEATURES, raft_claims
from .raft_log import describe_store, log_claims, with_log_layer
from .raft_plans import PartialPartitions, RaftWorkload
from .raft_risks import MEMBERSHIP_CHANGES, SAFEGUARDS
from .stores.common import actions_of
from .suite import Suite, SuiteClaim, is_log_core, needs_feature, system_of

FEATURES: Final = {
    "cas": "the nodes execute `Cas`",
    "delete": "the nodes execute `Delete`",
    "exactly-once": "the nodes detect duplicate requests, so the client retries writes",
    "snapshots": "the nodes compact their logs after `snapshot_every` entries, and send snapshots",
    "membership": "the nodes execute `Join` and `Leave`",
    TRANSFER: "the nodes execute `TransferLeadership`",
    "partial-partitions": "the nodes make progress during a partial partition, as with PreVote and CheckQuorum",
    "pre-vote": "a node starts each term only after a majority has granted pre-votes for it",
}

SETTINGS: Final = {"election_min_ns": 150 * MS, "election_max_ns": 300 * MS, "heartbeat_ns": 50 * MS}
"""The default timeouts. The election timeouts are those that the paper recommends."""

TOLERATED_FAULTS: Final = SUITE_FAULTS | {"disk-slow"}
"""The faults that Raft tolerates as the paper describes it: without checksums, and possibly with leases."""

NEEDED_FAULTS: Final = {
    "raft.reelection": "crash",
    "raft.available_in_partial_partition": "partition",
    "raft.pre_vote": "partition",
    "raft.leadership_transfer": TRANSFER,
}
"""The kind of fault without which a claim is never at risk."""

SIZES: Final = (3, 4, 5)

RUNS: Final = 150
MEMBERSHIP_RUNS: Final = 100
"""The conclusive runs that a claim needs. With membership, fewer take longer, because only half of the runs count."""


def retries_writes(implementation: Implementation) -> bool:
    """Return whether the client is known to retry each write until it gets a reply. A user's client may give up."""
    client = implementation.client
    return "exactly-once" in implementation.features and (client is None or client is StoreClient)


def log_system(
    name: str,
    implementation: Implementation,
    workloads: Mapping[str, Workload],
    *,
    budget: Budget,
    runs: int,
    sizes: tuple[int, ...] = SIZES,
) -> System:
    """Return the system of a store on a replicated log. Writes are repeated only if it detects duplicates."""
    detects_duplicates = "exactly-once" in implementation.features
    return system_of(
        name,
        implementation,
        client=partial(KeyValueClient, retries_writes=True) if detects_duplicates else KeyValueClient,
        workloads=workloads,
        settings=SETTINGS,
        budget=budget,
        sizes=sizes,
        runs=runs,
        duplicates_requests=detects_duplicates,
    )


def _claims(name: str, implementation: Implementation, budget: Budget) -> Iterator[SuiteClaim]:
    features = implementation.features
    kinds = budget.faults if "membership" in features else budget.faults - MEMBERSHIP_CHANGES
    kinds = kinds if TRANSFER in features else kinds - {TRANSFER}
    faults = ",".join(kind for kind in FAULTS if kind in kinds) or "calm"
    safeguards = {setting: True for setting in SAFEGUARDS if setting in implementation.ranges}
    has_own_operator = implementation.operator not in {MembershipClient, RaftOperator}
    claims = raft_claims(
        name,
        faults,
        features=features,
        safeguards=safeguards,
        sparse=True,
        retries_writes=retries_writes(implementation),
        has_own_operator=has_own_operator,
    )
    for claim in claims:
        reason = needs_feature(implementation, NEEDED_FEATURES[claim.id]) if claim.id in NEEDED_FEATURES else ""
        if claim.id in NEEDED_FAULTS and NEEDED_FAULTS[claim.id] not in kinds:
            reason = reason or f'add "{NEEDED_FAULTS[claim.id]}" to the faults of `budget` if the nodes tolerate it'
        yield replace(claim, not_applicable=reason)


def _check_timeouts(settings: Mapping[str, Any]) -> None:
    """Raise a UsageError unless the timeouts are nanoseconds in ascending order."""
    check_durations(settings, *SETTINGS)
    if not settings["heartbeat_ns"] < settings["election_min_ns"] <= settings["election_max_ns"]:
        values = ", ".join(f"{name} is {settings[name] / MS:g} ms" for name in SETTINGS)
        raise UsageError(f"Raft needs heartbeat_ns < election_min_ns <= election_max_ns, but {values}; set all three")


def build(name: str, implementation: Implementation) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system and the claims for an implementation.

    Raises:
        UsageError: The timeouts in its settings are invalid.
    """
    if not is_log_core(implementation):
        return _build_store(name, implementation)
    system, claims = _build_store(name, describe_store(implementation))
    return with_log_layer(system, implementation), tuple(log_claims(claims, implementation))


def _build_store(name: str, implementation: Implementation) -> tuple[System, Sequence[SuiteClaim]]:
    features = implementation.features
    _check_timeouts({**SETTINGS, **implementation.settings})
    changes = MEMBERSHIP if "membership" in features else frozenset[str]()
    requests = changes | ({TRANSFER} if TRANSFER in features else set())
    budget = implementation.budget or Budget(faults=TOLERATED_FAULTS | requests, permanent_crashes=True)
    if requests and implementation.operator is None:
        implementation = replace(implementation, operator=MembershipClient)
    if "snapshots" in features and "snapshot_every" not in implementation.settings:
        ranges = {"snapshot_every": lambda rng: rng.choice((1, 2, 3, 5, 10, 20)), **implementation.ranges}
        implementation = replace(implementation, ranges=ranges)
    workloads: dict[str, Workload] = {
        "key-value": RaftWorkload(actions=actions_of(implementation), budget=budget),
        "partial-partitions": PartialPartitions(),
    }
    runs, sizes = (MEMBERSHIP_RUNS, (1, *SIZES)) if changes else (RUNS, SIZES)
    system = log_system(name, implementation, workloads, budget=budget, runs=runs, sizes=sizes)
    if TRANSFER in features:
        variants = {label: replace(each, operator_actions=requests) for label, each in system.variants.items()}
        system = replace(system, variants=variants)
    return system, tuple(_claims(name, implementation, system.budget))


SUITES: Final = (
    Suite(
        name="raft",
        summary="a key-value store on Raft",
        page="consensus",
        reference=f"{__package__}.raft_reference:REFERENCE",
        build=build,
        notes=RaftNotes,
        features=FEATURES,
        takes_log=True,
    ),
)
