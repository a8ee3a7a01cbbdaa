"""Claims about the Raft key-value store, for the reference implementation and the guide's code."""

from __future__ import annotations

from functools import partial
from typing import Final

from ...checkers.consensus.agreement import Agreement, Validity
from ...checkers.consensus.application import AppliesInOrder, StateMachineSafety
from ...checkers.consensus.duplication import AtMostOnce
from ...checkers.consensus.durability import Durable
from ...checkers.consensus.elections import (
    AcknowledgedByLeader,
    CommitByQuorum,
    CommitIndexMonotone,
    ElectionSafety,
    TermMonotone,
    VotesOnce,
)
from ...checkers.consensus.liveness import CatchesUp, Decides, Reelection, behind_at_heal
from ...checkers.consensus.logs import LeaderAppendOnly, LeaderCompleteness, LogMatching
from ...checkers.consensus.under_faults import DecidesUnderDelays, StableLeaderInPartitions
from ...checkers.linearizability import Linearizable
from ...checkers.runs.progress import Progress
from ...checkers.traces.refines import Refines
from ...checkers.verdict import all_of, on_history
from ...harness.faults import FAULTS
from ...harness.system import Budget, Experiment, System, Variant
from ...harness.workloads import GetsAndPuts
from ...histories.event import Operation
from ...impl.consensus.client import StoreClient
from ...impl.consensus.raft.as_written import CallingClient, DistributedKVStore
from ...impl.consensus.raft.mutants import MASKS, MUTANTS
from ...impl.consensus.raft.operator import RaftOperator
from ...impl.consensus.raft.reference import Raft
from ...impl.node import MS, SECOND, Invocation, Rng
from ...specs.maps.raft_log import MAP as RAFT_LOG
from ...specs.objects.kv import KeyValue
from ..claim import Claim, Trials
from ..conformance.raft import RULES
from ..parameters import LOG_SETTINGS
from .risks import (
    WRITES,
    changes_under_faults,
    consensus_bound_ns,
    crashes_after_acknowledgement,
    elections,
    elections_after_commit,
    installed_snapshots,
    leader_changes,
    leader_crashes,
    longest_election_ns,
    must_succeed,
    retried_writes,
    twenty_elections_ns,
    writes_to_followers,
)

SETTINGS: Final = {
    **LOG_SETTINGS,
    "batch_max": 64,
    "window": 8,
    "pre_vote": True,
    "check_quorum": True,
    "recovery_ns": 4 * SECOND,
}
"""Default settings. Timeouts are a third of the guide's, so that a run of a few seconds has many elections.

The recovery phase is longer than every liveness bound.
"""


UNTOLERATED_FAULTS: Final = frozenset({"rot", "clock-offset", "clock-step", "clock-strobe"})
"""Faults outside the fault budget. Raft assumes that synced data stays intact, and no node reads a wall clock."""


def election_max_ns(rng: Rng) -> int:
    """Draw the maximum election timeout. A narrow timeout range causes repeated split votes."""
    return rng.choice((70, 85, 100)) * MS


SYSTEM: Final = System(
    name="raft-kv",
    variants={
        "reference": Variant(
            nodes=Raft,
            client=StoreClient,
            workloads={"key-value": GetsAndPuts(actions=("get", "put", "delete", "cas"), after_heal=3)},
            mutants=MUTANTS,
            masks=MASKS,  # changes that some mutants need in order to be detectable
            settings=SETTINGS,
            ranges={
                "election_max_ns": election_max_ns,
                "sessions_max": lambda rng: rng.choice((1000, 1000, 1000, 4)),
                "snapshot_every": lambda rng: rng.choice((0, 0, 40, 20, 10, 5)),
                "batch_max": lambda rng: rng.choice((64, 64, 64, 1)),
            },
            operator=RaftOperator,
        ),
        "as-written": Variant(
            nodes=DistributedKVStore,
            client=CallingClient,
            workloads={"key-value": GetsAndPuts(after_heal=3)},
            settings=SETTINGS,
            ranges={"election_max_ns": election_max_ns},
        ),
    },
    budget=Budget(faults=frozenset(FAULTS) - UNTOLERATED_FAULTS, crashed_max="all", torn=True),
    experiment=Experiment(write=Invocation("put", "x", 1), read=Invocation("get", "x"), model=KeyValue()),
)


trials: Final = partial(Trials, system="raft-kv", workload="key-value", faults="storm")
"""The default trials. Raft claims share their runs unless they override the faults or settings."""


ALL_SAFETY_CHECKS: Final = all_of(
    ElectionSafety(),
    VotesOnce(),
    TermMonotone(),
    LeaderAppendOnly(),
    LogMatching(),
    LeaderCompleteness(),
    CommitByQuorum(),
    CommitIndexMonotone(),
    StateMachineSafety(),
    AppliesInOrder(),
    Durable(),
    AtMostOnce(),
    on_history(Linearizable(KeyValue())),
)
"""All safety properties and linearizability, which must hold under any faults."""

MEMBERSHIP_FAULTS: Final = "loss,delay,partition,crash,join,leave,wipe,rollback"
"""Membership changes, combined with the faults that make them difficult."""

SHORT_TIMEOUTS: Final = {"election_min_ns": 10 * MS, "election_max_ns": 20 * MS, "heartbeat_ns": 4 * MS}
"""Election timeouts below the delay of a slow message. This models asynchrony, in which any timeout can expire."""


def is_write(operation: Operation) -> bool:
    """Return whether the operation is a write. Only writes need a decision."""
    return operation.action in WRITES


GUIDE: Final = "guide, chapter 2, Consensus Algorithms"
RAFT_PAPER: Final = "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (extended version)"
BOUND: Final = "20 maximum election timeouts, one client timeout and the delays of the network, after the heal"

_claim: Final = partial(Claim, chapter="consensus")

CLAIMS: Final = (
    _claim(
        id="consensus.agreement",
        statement="Agreement: no two nodes of the Raft store decide different values for the same log index.",
        source=f"{GUIDE}: 'Safety: all nodes agree on the same value'",
        by=trials(Agreement()),
    ),
    _claim(
        id="consensus.validity",
        statement="Validity: every value that the Raft store decides was proposed.",
        source="part of every definition of consensus; not stated in the guide",
        by=trials(Validity()),
    ),
    _claim(
        id="consensus.decides",
        kind="eventually",
        statement="Termination: the Raft store decides a value once a majority is up and connected.",
        source=f"{GUIDE}: 'Liveness: eventually, a decision is made'",
        by=trials(Decides(bound=consensus_bound_ns, period=longest_election_ns, asks=is_write)),
        bound="20 maximum election timeouts, one client timeout and the delays of the network, after the first write "
        "that follows the heal",
    ),
    _claim(
        id="consensus.may_not_decide",
        kind="sometimes",
        statement="Message delays alone can prevent a decision, with no message lost and at most one node down (FLP).",
        source="Fischer, Lynch and Paterson, Impossibility of Distributed Consensus with One Faulty Process; "
        "not stated in the guide",
        by=trials(
            DecidesUnderDelays(bound=twenty_elections_ns, asks=is_write),
            faults="delay",
            blames=frozenset({"delay"}),
            settings=SHORT_TIMEOUTS,
        ),
    ),
    _claim(
        id="raft.election_safety",
        statement=RULES["election_safety"].statement,
        source=f"{RAFT_PAPER}, figure 3 and 5.2",
        by=trials(ElectionSafety()),
        antecedent=elections,
        must_kill=(
            "vote-not-persisted",
            "votes-twice",
        ),
    ),
    _claim(
        id="raft.refines",
        statement="Refinement: the trace of votes, log changes, snapshots and membership changes is a behavior of the "
        "Raft specification.",
        source=f"{RAFT_PAPER}, sections 5 to 7",
        by=trials(Refines(RAFT_LOG)),
        antecedent=elections,
        variants=("reference",),
    ),
    _claim(
        id="raft.leader_append_only",
        statement=RULES["leader_append_only"].statement,
        source=f"{RAFT_PAPER}, figure 3 and 5.3",
        by=trials(LeaderAppendOnly()),
        antecedent=leader_changes,
        must_kill=("leader-truncates",),
    ),
    _claim(
        id="raft.log_matching",
        statement=RULES["log_matching"].statement,
        source=f"{RAFT_PAPER}, figure 3 and 5.3",
        by=trials(LogMatching()),
        antecedent=leader_changes,
        must_kill=("no-consistency-check",),
    ),
    _claim(
        id="raft.leader_completeness",
        statement=RULES["leader_completeness"].statement,
        source=f"{RAFT_PAPER}, figure 3 and 5.4",
        by=trials(LeaderCompleteness()),
        antecedent=elections_after_commit,
        must_kill=("no-log-freshness-check",),
    ),
    _claim(
        id="raft.state_machine_safety",
        statement=RULES["state_machine_safety"].statement,
        source=f"{RAFT_PAPER}, figure 3 and 5.4.3",
        by=trials(StateMachineSafety()),
        must_kill=("applies-before-commit",),
    ),
    _claim(
        id="raft.apply_in_order",
        statement=RULES["apply_in_order"].statement,
        source=f"{RAFT_PAPER}, figure 2 and 5.3; not stated in the guide",
        by=trials(AppliesInOrder()),
        must_kill=("applies-twice",),
    ),
    _claim(
        id="raft.linearizable",
        statement="The Raft key-value store is linearizable.",
        source=f"{GUIDE}: 'getting all nodes to agree on a single value'; {RAFT_PAPER}, 8",
        by=trials(on_history(Linearizable(KeyValue()))),
        must_kill=(
            "reads-local-state",
            "answers-before-commit",
            "leader-reads-without-quorum",
        ),
    ),
    _claim(
        id="raft.durable",
        statement="Durability: every acknowledged entry is synced to disk on a majority and survives restarts.",
        source=f"{RAFT_PAPER}, figure 2 and 5.3",
        by=trials(Durable()),
        antecedent=crashes_after_acknowledgement,
        must_kill=("log-not-persisted",),
    ),
    _claim(
        id="raft.leader_only_writes",
        statement="A write is acknowledged only by the unique leader of its entry's term.",
        source=f"{GUIDE}, `Set`: 'Only leader can accept writes'",
        by=trials(AcknowledgedByLeader()),
        antecedent=writes_to_followers,
        must_kill=("follower-accepts",),
    ),
    _claim(
        id="raft.reelection",
        kind="eventually",
        statement="After the leader fails, a new leader is elected.",
        source=f"{GUIDE}: 'Leader Election: Select a leader when current leader fails'",
        by=trials(Reelection(bound=consensus_bound_ns, period=longest_election_ns)),
        antecedent=leader_crashes,
        bound=BOUND,
        must_kill=("never-times-out",),
    ),
    _claim(
        id="raft.available_with_majority",
        kind="eventually",
        statement="Liveness: operations complete if a majority is fully connected and every other node is connected "
        "to all of that majority or to none of it.",
        source=f"{GUIDE}: 'even in the presence of failures'; {RAFT_PAPER}, 5.6",
        by=trials(Progress(bound=consensus_bound_ns, period=longest_election_ns, counts=must_succeed)),
        bound=BOUND,
        must_kill=("no-retransmission",),
    ),
    _claim(
        id="raft.catches_up",
        kind="eventually",
        statement="After the heal, every live member learns all committed entries.",
        source=f"{RAFT_PAPER}, 5.3 and 7; not stated in the guide",
        by=trials(CatchesUp(bound=consensus_bound_ns, period=longest_election_ns)),
        antecedent=behind_at_heal,
        bound=BOUND,
        variants=("reference",),
        must_kill=("never-installs-snapshots",),
    ),
    _claim(
        id="raft.at_most_once",
        statement="Each command takes effect at most once, and an acknowledged one exactly once.",
        source=f"{RAFT_PAPER}, 8; not stated in the guide",
        by=trials(AtMostOnce()),
        antecedent=retried_writes,
        must_kill=("no-duplicate-detection",),
    ),
    _claim(
        id="raft.partial_connectivity",
        kind="sometimes",
        statement="Without PreVote and CheckQuorum, a partial partition can prevent a stable leader.",
        source="Ongaro, Consensus: Bridging Theory and Practice, 4.2.3 and 9.6; not stated in the guide",
        by=trials(
            StableLeaderInPartitions(timeout=longest_election_ns),
            faults="partition",
            blames=frozenset({"partition"}),
            settings={"pre_vote": False, "check_quorum": False},
        ),
    ),
    _claim(
        id="raft.membership",
        statement="Safety and linearizability hold under single-server membership changes.",
        source="Ongaro, Consensus: Bridging Theory and Practice, 4.1; not stated in the guide",
        by=trials(ALL_SAFETY_CHECKS, faults=MEMBERSHIP_FAULTS),
        antecedent=changes_under_faults,
        variants=("reference",),
        must_kill=("membership-without-commit",),
    ),
    _claim(
        id="raft.snapshots",
        statement="Safety and linearizability hold under snapshots and log compaction.",
        source=f"{RAFT_PAPER}, 7; not stated in the guide",
        by=trials(ALL_SAFETY_CHECKS, faults="loss,duplication,delay,partition,crash", settings={"snapshot_every": 8}),
        antecedent=installed_snapshots,
        variants=("reference",),
        must_kill=("snapshot-drops-sessions",),
    ),
)
