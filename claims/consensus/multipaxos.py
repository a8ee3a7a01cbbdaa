"""The built-in key-value store on Multi-Paxos. Its plans and most of its claims are those of the conformance suite."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from ...checkers.traces.refines import Refines
from ...harness.plan import Delay, Link, Phases, Plan, PlannedOperation
from ...harness.swarm import ROUNDS
from ...harness.system import Experiment, System, Variant
from ...impl.consensus.client import StoreClient
from ...impl.consensus.paxos.multi import MultiPaxos
from ...impl.consensus.paxos.multi_mutants import MUTANTS
from ...impl.node import Invocation
from ...specs.maps.multi_paxos import MAP as MULTI_PAXOS
from ...specs.objects.kv import KeyValue
from ..claim import Claim, Trials
from ..conformance.acceptors import PAXOS_MADE_SIMPLE, REFERENCE_BUDGET
from ..conformance.multi_paxos import REFERENCE, multi_paxos_claims, proposer_restarts
from ..conformance.raft_claims import SNAPSHOTS
from ..conformance.raft_plans import RaftWorkload
from ..conformance.raft_risks import leader_changes
from .paxos import crashes_of_acceptors

BACKLOG_EVERY: Final = 16
BACKLOG_CLIENTS: Final = 6
BACKLOG_WRITES: Final = 6
"""One in this many runs with a window of one slot has a backlog. Its clients, and the writes of each."""


class WithBacklogs(RaftWorkload):
    """Adds runs without faults in which patient clients retry faster than the leader decides slots."""

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Return the plan of a backlog, or else the usual one."""
        has_turn = plan.seed % BACKLOG_EVERY == BACKLOG_EVERY - 1
        if not has_turn or plan.settings["window"] > 1 or plan.style == ROUNDS:
            return super().adjust(plan, kinds)
        hop_ns = 2 * plan.settings["election_min_ns"] // 5
        timeout_ns = 100 * plan.settings["election_max_ns"]
        writes = tuple(
            PlannedOperation(value % BACKLOG_CLIENTS, 1, "put", "x", value, timeout_ns=timeout_ns)
            for value in range(BACKLOG_CLIENTS * BACKLOG_WRITES)
        )
        links = {"*": Link(delay=Delay(shape="constant", min_ns=hop_ns, max_ns=hop_ns))}
        phases = Phases(0, 0, 0, 2 * timeout_ns)
        return replace(plan, style="", faults=(), forsaken=(), operations=writes, links=links, disks={}, phases=phases)


WORKLOAD: Final = WithBacklogs(
    actions=("get", "put", "delete", "cas"), budget=REFERENCE_BUDGET, opening=proposer_restarts, is_reference=True
)

SYSTEM: Final = System(
    name="multipaxos",
    variants={
        "reference": Variant(
            nodes=MultiPaxos,
            client=StoreClient,
            keeps_sessions=True,
            workloads={"key-value": WORKLOAD},
            mutants=MUTANTS,
            settings=REFERENCE.settings,
            ranges=REFERENCE.ranges,
        ),
    },
    budget=REFERENCE_BUDGET,
    experiment=Experiment(write=Invocation("put", "x", 1), read=Invocation("get", "x"), model=KeyValue()),
)

_SHARED: Final = {
    claim.id.partition(".")[2]: claim
    for claim in multi_paxos_claims("multipaxos", features=REFERENCE.features, sparse=False)
}

CLAIMS: Final = (
    _SHARED["one_decision"].in_chapter("consensus", id="multipaxos.agreement", antecedent=leader_changes),
    _SHARED["validity"].in_chapter("consensus"),
    _SHARED["promises_kept"].in_chapter("consensus", antecedent=crashes_of_acceptors),
    _SHARED["one_value_per_ballot"].in_chapter("consensus", antecedent=leader_changes),
    _SHARED["promised_by_quorum"].in_chapter("consensus"),
    _SHARED["chosen_by_quorum"].in_chapter("consensus"),
    _SHARED["chosen_stays"].in_chapter("consensus", antecedent=leader_changes),
    Claim(
        id="multipaxos.refines",
        chapter="consensus",
        statement="Refinement: the trace of promises, accepts, decisions and applied commands is a behavior of the "
        "Multi-Paxos specification.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.2 and 3",
        by=Trials(Refines(MULTI_PAXOS), system="multipaxos", workload="key-value", faults="storm"),
        variants=("reference",),
        must_kill=("accepts-below-promise",),
    ),
    _SHARED["linearizable"].in_chapter("consensus", antecedent=leader_changes, features=(SNAPSHOTS,)),
    _SHARED["durable"].in_chapter("consensus"),
    _SHARED["at_most_once"].in_chapter("consensus"),
    _SHARED["available_with_majority"].in_chapter("consensus", must_kill=("queues-retries",)),
)
