"""The suite for single-decree Paxos (Lamport, "Paxos Made Simple", section 2).

A run has only one decision, which takes a few round trips. The suite therefore makes many short runs, and aims restarts
and partitions at the first proposals.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Final

from msgspec.structs import replace

from ...checkers.consensus.answers import AnswersAgree, AnswersProposed, ProposalsReturn
from ...checkers.verdict import on_history
from ...harness.plan import Fault, Occurrence, Plan, PlannedOperation
from ...harness.randomness import QUANTILES, SeededRng, delays, stream
from ...harness.system import Budget, Stage, System
from ...impl.conformance.paxos import ProposerClient
from ...impl.consensus.paxos.conforming import MUTANTS, ConformingPaxos, PaxosProposerClient
from ...impl.node import MS, SECOND, Rng
from ..claim import Trials
from ..parameters import client_timeout_ns
from .acceptors import BUDGET, FAULTS, acceptor_claims
from .implementation import Implementation
from .suite import Suite, SuiteClaim, system_of

BALLOT_TIMEOUT_NS: Final = 300 * MS
"""The default of the setting `ballot_timeout_ns`: the longest that a proposer waits before it starts another ballot."""

TERMINATION_BASE_NS: Final = 10 * SECOND
"""The part of the termination bound that allows for the delays of the network and for the client's retries."""
BALLOTS_MAX: Final = 30


@dataclass(frozen=True)
class Proposals:
    """A workload in which clients propose distinct values and ask for the chosen one.

    Each client has one operation, so that an operation that waits for a crashed node does not delay the others.

    Attributes:
        restarts: Whether the fault budget allows any number of nodes to restart.
    """

    restarts: bool
    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return a burst of competing proposals, later requests, and a proposal and a query at each node after the heal."""
        start_ns = stage.begin_ns + rng.below(stage.heal_ns * 3 // 4)
        burst_ns = rng.choice((1, 5, 20, 100)) * MS
        requests = [(start_ns + rng.below(burst_ns), "propose", node) for node in rng.shuffled(stage.nodes)]
        del requests[2 + rng.below(3) :]
        for action in ("propose", "learn", "propose", "learn"):
            requests.append((start_ns + rng.below(stage.heal_ns - start_ns), action, rng.choice(stage.nodes)))
        step_ns = (stage.quiet_ns - stage.heal_ns) // len(stage.nodes)
        for turn, node in enumerate(rng.shuffled(stage.nodes)):
            requests += [(stage.heal_ns + turn * step_ns, "propose", node), (stage.final_ns, "learn", node)]
        return [
            PlannedOperation(client, at_ns, action, argument=f"v{client}" if action == "propose" else None, node=node)
            for client, (at_ns, action, node) in enumerate(sorted(requests))
        ]

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Add faults during the first ballots to most plans."""
        rng = SeededRng(stream(plan.seed, "paxos", "faults"))
        faults = list(plan.faults)
        if "crash" in kinds and self.restarts and rng.happens(1, 2):
            faults += _early_restarts(plan, rng)
        if "partition" in kinds and plan.nodes > 1 and rng.happens(1, 2):
            faults += _short_partitions(plan, rng)
        return replace(plan, faults=tuple(sorted(faults, key=lambda fault: fault.at_ns or 0)))


def _early_restarts(plan: Plan, rng: SeededRng) -> Iterator[Fault]:
    """Yield immediate restarts of nodes right after one of their first messages, which is often a vote."""
    for _ in range(rng.between(1, 2 * plan.nodes)):
        sent = Occurrence(rng.choice(plan.node_ids), "send", rng.logarithmic(1, 4 * plan.nodes))
        yield Fault(fault="crash", on=sent, undo_after_ns=0)


def _short_partitions(plan: Plan, rng: SeededRng) -> Iterator[Fault]:
    """Yield a series of partitions from the first proposal on, so that ballots reach only some acceptors."""
    at_ns = min(operation.at_ns for operation in plan.operations)
    link_ns = delays(plan.links["*"].delay)[QUANTILES // 2] + plan.disks["*"].sync_ns
    for _ in range(rng.between(1, 6)):
        lasts_ns = link_ns * rng.logarithmic(1, 30)
        if at_ns + lasts_ns >= plan.phases.heal_ns:
            return
        side = tuple(sorted(rng.shuffled(plan.node_ids)[: rng.between(1, plan.nodes - 1)]))
        mode = rng.choice(("drop", "hold"))
        yield Fault(fault="partition", at_ns=at_ns, undo_after_ns=lasts_ns, sides=(side,), mode=mode)
        at_ns += lasts_ns


def build(name: str, implementation: Implementation) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system and the claims for an implementation."""
    ballot_ns = implementation.settings.get("ballot_timeout_ns", BALLOT_TIMEOUT_NS)
    system = system_of(
        name,
        implementation,
        client=ProposerClient,
        workloads={"proposals": Proposals(restarts=(implementation.budget or BUDGET).crashed_max == "all")},
        settings={
            "ballot_timeout_ns": ballot_ns,
            "retry_ns": max(ballot_ns, BALLOT_TIMEOUT_NS),
            "client_timeout_ns": TERMINATION_BASE_NS + BALLOTS_MAX * ballot_ns,
            "recovery_ns": 2 * SECOND,
        },
        budget=BUDGET,
        sizes=(3, 4, 5),
        runs=600,
    )
    trials = partial(Trials, system=name, workload="proposals", faults="storm")
    return system, (
        SuiteClaim(
            id="paxos.validity",
            statement="Every value that a client learns was proposed.",
            by=trials(on_history(AnswersProposed())),
        ),
        SuiteClaim(
            id="paxos.agreement",
            statement="All clients learn the same value.",
            by=trials(on_history(AnswersAgree())),
        ),
        *acceptor_claims("paxos", trials, has_slots=False),
        SuiteClaim(
            id="paxos.terminates",
            kind="eventually",
            statement="A proposal returns the chosen value once a majority is up and connected.",
            by=trials(ProposalsReturn(bound=client_timeout_ns)),
            bound=f"{TERMINATION_BASE_NS // SECOND} s plus {BALLOTS_MAX} times ballot_timeout_ns",
        ),
    )


REFERENCE: Final = Implementation(
    ConformingPaxos,
    client=PaxosProposerClient,
    settings={"retransmit_ns": 20 * MS, "back_off_ns": 10 * MS, "back_off_max_ns": 200 * MS},
    budget=Budget(faults=FAULTS, torn=True, permanent_crashes=True),
    mutants=MUTANTS,
)

SUITES: Final = (
    Suite(
        name="paxos",
        summary="single-decree Paxos, which chooses one value",
        page="paxos",
        reference=f"{__name__}:REFERENCE",
        build=build,
    ),
)
