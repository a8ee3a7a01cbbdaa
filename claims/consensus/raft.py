"""The Raft key-value store, as the reference implementation and as the guide's code.

Most of its claims, and its plans, are those of the conformance suite.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from ...checkers.consensus.antecedents import elections
from ...checkers.consensus.under_faults import DecidesUnderDelays, StableLeaderInPartitions
from ...checkers.traces.refines import Refines
from ...harness.faults import FAULTS, disks, kinds_of
from ...harness.system import Budget, Experiment, System, Variant
from ...harness.workloads import GetsAndPuts
from ...histories.event import MEMBERSHIP, TRANSFER
from ...impl.consensus.client import StoreClient
from ...impl.consensus.raft.as_written import CallingClient, DistributedKVStore
from ...impl.node import MS, SECOND, Invocation
from ...specs.maps.raft_log import MAP as RAFT_LOG
from ...specs.objects.kv import KeyValue
from ..claim import Claim, Trials
from ..conformance.raft_claims import RAFT_PAPER, THESIS, raft_claims
from ..conformance.raft_plans import PartialPartitions, RaftWorkload
from ..conformance.raft_reference import REFERENCE
from ..conformance.raft_risks import SAFEGUARDS, is_write, longest_election_ns, twenty_elections_ns

SETTINGS: Final = dict(REFERENCE.settings)
"""Default settings. Timeouts are shorter than the guide's, so that a run of a few seconds has many elections."""

UNTOLERATED_FAULTS: Final = frozenset({"rot", "clock-offset", "clock-step", "clock-strobe", "service-partition"})
"""Faults outside the fault budget. Raft assumes that synced data stays intact, and no node uses a wall clock or a service."""

BUDGET: Final = Budget(
    faults=frozenset(FAULTS) - UNTOLERATED_FAULTS, crashed_max="all", torn=True, permanent_crashes=True
)

ACTIONS: Final = ("get", "put", "delete", "cas")

DISK_FAULTS: Final = frozenset({"wipe", "rollback", *(kind.name for kind in disks.KINDS)})


def _list_port_faults(profile: str) -> tuple[str, ...]:
    """Return the fault kinds for the guide's code. It has no disk, so a storm would wait in vain for disk faults."""
    kinds = kinds_of(profile)
    if profile != "storm":
        return kinds
    return tuple(kind for kind in kinds if kind not in DISK_FAULTS)


SYSTEM: Final = System(
    name="raft-kv",
    variants={
        "reference": Variant(
            nodes=REFERENCE.nodes,
            client=StoreClient,
            keeps_sessions=True,
            workloads={
                "key-value": RaftWorkload(actions=ACTIONS, budget=BUDGET, is_reference=True),
                "partial-partitions": PartialPartitions(),
                "unscaled": GetsAndPuts(actions=ACTIONS),
            },
            mutants=REFERENCE.mutants,
            masks=REFERENCE.masks,  # changes that some mutants need in order to be detectable
            settings=SETTINGS,
            ranges=REFERENCE.ranges,
            operator=REFERENCE.operator,
            operator_actions=MEMBERSHIP | {TRANSFER},
        ),
        "as-written": Variant(
            nodes=DistributedKVStore,
            client=CallingClient,
            keeps_sessions=True,
            workloads={
                "key-value": GetsAndPuts(after_heal=3),
                "partial-partitions": PartialPartitions(),
                "unscaled": GetsAndPuts(),
            },
            settings={**SETTINGS, "recovery_ns": 4 * SECOND},  # longer than every liveness bound
            ranges={"election_max_ns": REFERENCE.ranges["election_max_ns"]},
            short_recovery_ns=400 * MS,
            fault_kinds=_list_port_faults,
        ),
    },
    budget=BUDGET,
    experiment=Experiment(write=Invocation("put", "x", 1), read=Invocation("get", "x"), model=KeyValue()),
)

trials: Final = partial(Trials, system="raft-kv", workload="key-value", faults="storm")
"""The default trials. Raft claims share their runs unless they override the faults or settings."""

SHORT_TIMEOUTS: Final = {"election_min_ns": 10 * MS, "election_max_ns": 20 * MS, "heartbeat_ns": 4 * MS}
"""Election timeouts below the delay of a slow message. This models asynchrony, in which any timeout can expire."""

_SUITE_CLAIMS: Final = {
    claim.id: claim
    for claim in raft_claims(
        "raft-kv", "storm", features=REFERENCE.features, safeguards=dict.fromkeys(SAFEGUARDS, True), sparse=False
    )
}


def _of_both(name: str, *must_kill: str, variants: tuple[str, ...] = ("reference", "as-written")) -> Claim:
    """Return a claim of the suite for both variants, with the mutants that it must kill."""
    return _SUITE_CLAIMS[name].in_chapter("consensus", variants=variants, must_kill=must_kill)


_of_reference: Final = partial(_of_both, variants=("reference",))

CLAIMS: Final = (
    _of_both("consensus.agreement"),
    _of_both("consensus.validity"),
    _of_both("consensus.decides"),
    Claim(
        id="consensus.may_not_decide",
        chapter="consensus",
        kind="sometimes",
        statement="Message delays alone can prevent a decision, with no message lost and at most one node down (FLP).",
        source="Fischer, Lynch and Paterson, Impossibility of Distributed Consensus with One Faulty Process; "
        "not stated in the guide",
        by=trials(
            DecidesUnderDelays(bound=twenty_elections_ns, asks=is_write),
            workload="unscaled",
            faults="delay",
            blames=frozenset({"delay"}),
            settings=SHORT_TIMEOUTS,
        ),
    ),
    _of_both("raft.election_safety", "vote-not-persisted", "votes-twice"),
    Claim(
        id="raft.refines",
        chapter="consensus",
        statement="Refinement: the trace of votes, log changes, snapshots and membership changes is a behavior of the "
        "Raft specification.",
        source=f"{RAFT_PAPER}, sections 5 to 7",
        by=trials(Refines(RAFT_LOG)),
        antecedent=elections,
        variants=("reference",),
        must_kill=("votes-twice",),
    ),
    _of_both("raft.leader_append_only", "leader-truncates"),
    _of_both("raft.log_matching", "no-consistency-check", "restores-conflicting-entries"),
    _of_both("raft.leader_completeness", "no-log-freshness-check"),
    _of_both("raft.state_machine_safety", "applies-before-commit"),
    _of_both("raft.apply_in_order", "applies-twice"),
    _of_both(
        "raft.linearizable",
        "reads-local-state",
        "answers-before-commit",
        "leader-reads-without-quorum",
        "old-reply-confirms-read",
    ),
    _of_both("raft.durable", "log-not-persisted"),
    _of_both("raft.leader_only_writes", "follower-accepts"),
    _of_both("raft.reelection", "never-times-out"),
    _of_both("raft.available_with_majority", "no-retransmission", "pre-vote-ignores-higher-term"),
    _of_reference("raft.catches_up", "never-installs-snapshots"),
    _of_both("raft.at_most_once", "no-duplicate-detection"),
    Claim(
        id="raft.partial_connectivity",
        chapter="consensus",
        kind="sometimes",
        statement="Without PreVote and CheckQuorum, a partial partition can prevent a stable leader.",
        source=f"{THESIS}, 4.2.3 and 9.6; not stated in the guide",
        by=trials(
            StableLeaderInPartitions(timeout=longest_election_ns),
            workload="partial-partitions",
            faults="partition",
            blames=frozenset({"partition"}),
            settings=dict.fromkeys(SAFEGUARDS, False),
        ),
    ),
    _of_reference("raft.available_in_partial_partition", "leader-never-steps-down"),
    _of_reference("raft.pre_vote", "reuses-pre-votes"),
    _of_reference(
        "raft.membership",
        "membership-without-commit",
        "removed-leader-never-campaigns",
        "waits-for-slow-joiner",
        "last-voter-never-wins",
        "removed-leader-reads-alone",
    ),
    _of_reference(
        "raft.leadership_transfer", "never-abandons-transfer", "ignores-timeout-now", "keeps-lease-in-transfer"
    ),
    _of_reference("raft.snapshots", "snapshot-drops-sessions"),
    _of_reference("raft.exactly_once"),
    _of_reference("raft.remembers_votes"),
    _of_reference("raft.votes_once"),
    _of_reference("raft.elected_by_majority", "successor-skips-election"),
    _of_reference("raft.commits_in_own_term"),
    _of_reference("raft.leader_commit_grows"),
    _of_reference("raft.committed_on_majority"),
    _of_reference("raft.membership_quorums"),
)
