"""Claims about single-decree Paxos."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from ...checkers.consensus.agreement import Agreement, OneAnswer, Validity
from ...checkers.consensus.paxos import ChosenByQuorum, ChosenStays, OneValuePerBallot, PromisesKept, ballot_of
from ...checkers.consensus.under_faults import DecidesWithDuelingProposers
from ...checkers.runs.progress import Progress
from ...checkers.runs.timeline import Timeline
from ...checkers.verdict import on_history
from ...harness.plan import PlannedOperation
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import RARELY_TO_OFTEN, Usage, drawn, final_reads, spread
from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...histories.trace import Note
from ...impl.consensus.paxos.client import PaxosClient
from ...impl.consensus.paxos.mutants import MUTANTS
from ...impl.consensus.paxos.reference import Paxos
from ...impl.node import MS, SECOND, Invocation, Rng
from ...specs.objects import OneValue
from ..claim import Claim, Trials
from ..conformance.acceptors import FAULTS, PROMISES_KEPT
from ..parameters import client_timeout_ns, setting

SETTINGS: Final = {
    "retransmit_ns": 20 * MS,
    "back_off_ns": 10 * MS,
    "back_off_max_ns": 200 * MS,
    "retry_ns": 100 * MS,
    "recovery_ns": 4 * SECOND,
}
"""Default settings. The recovery phase is longer than every liveness bound."""


def back_off_ns(rng: Rng) -> int:
    """Draw the backoff. The shorter it is, the more often proposers preempt each other."""
    return rng.choice((1, 3, 10)) * MS


BURST_NS: Final = 20 * MS
"""The window in which all clients make their first proposal."""


def plan_proposals(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Plan a workload in which clients propose distinct values and ask which value was chosen.

    A run has only one decision, so the first proposals start at a random time in the fault phase, all within
    `BURST_NS`. Some runs have none in that phase. After the heal, all proposals go to one node, and at the end every
    node is queried. No operation is required to complete: each claim's antecedent decides whether a run counts.
    """
    weights = {"propose": 1.0, "learn": rng.choice(RARELY_TO_OFTEN)}
    proposer = rng.choice(stage.nodes)
    start_ns = stage.begin_ns + rng.below((stage.heal_ns - stage.begin_ns) * 3 // 4)
    planned: list[PlannedOperation] = []
    for client in range(stage.clients):
        requests = [(start_ns + rng.below(BURST_NS), "propose", rng.choice(stage.nodes))]
        times = spread(rng, stage.intensity, start_ns, stage.heal_ns)
        requests += [(at_ns, drawn(rng, weights), rng.choice(stage.nodes)) for at_ns in times]
        after_heal = spread(rng, 1, stage.heal_ns, stage.quiet_ns)
        requests += [(at_ns, "propose", proposer) for at_ns in after_heal]
        for at_ns, action, node in requests:
            value = len(planned) + 1 if action == "propose" else None
            planned.append(PlannedOperation(client=client, at_ns=at_ns, action=action, argument=value, node=node))
    return [*planned, *final_reads(stage, (None,), "learn")]


def plan_duel(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Plan two simultaneous proposals at two different nodes, and no other operations."""
    proposers = rng.shuffled(stage.nodes)[:2]
    return [
        PlannedOperation(client=number, at_ns=stage.begin_ns, action="propose", argument=number + 1, node=node)
        for number, node in enumerate(proposers)
    ]


BUDGET: Final = Budget(faults=FAULTS, crashed_max="all", torn=True)
"""The fault budget of Paxos and Multi-Paxos.

It excludes the loss of synced data. Wall-clock faults are omitted because no node reads a wall clock.
"""

SYSTEM: Final = System(
    name="paxos",
    variants={
        "reference": Variant(
            nodes=Paxos,
            client=PaxosClient,
            workloads={"decree": Usage(plan_proposals), "duel": Usage(plan_duel)},
            mutants=MUTANTS,
            settings=SETTINGS,
            ranges={"back_off_ns": back_off_ns},
        ),
    },
    budget=BUDGET,
    experiment=Experiment(
        write=Invocation("propose", argument="one"), read=Invocation("propose", argument="other"), model=OneValue()
    ),
)


# --- antecedents and bounds


def ballots(evidence: Evidence) -> list[Note]:
    """Return one note per ballot: the promise that its proposer made to itself."""
    return [note for note in evidence.trace.of_kind("promised") if ballot_of(note)[1] == note.node]


def competing_proposers(evidence: Evidence) -> int:
    """Count the nodes that started a ballot, other than the first."""
    return max(0, len({note.node for note in ballots(evidence)}) - 1)


def ballots_after_decision(evidence: Evidence) -> int:
    """Count the ballots started after some node learned the chosen value."""
    decided = evidence.trace.of_kind("decided")
    return sum(note.time > decided[0].time for note in ballots(evidence)) if decided else 0


def ballots_after_heal(evidence: Evidence) -> int:
    """Count the ballots started after the heal, whose proposers had not yet learned a chosen value."""
    heal_ns = Timeline(evidence).heal_ns
    return 0 if heal_ns is None else sum(note.time >= heal_ns for note in ballots(evidence))


def crashes_of_acceptors(evidence: Evidence) -> int:
    """Count the crashes of nodes that had made a promise."""
    promised: set[str] = set()
    count = 0
    for note in evidence.trace:
        if note.kind == "promised":
            promised.add(note.node)
        count += note.kind == "crash" and note.node in promised
    return count


def bound_ns(evidence: Evidence) -> int:
    """Return the termination bound: 15 maximum backoffs plus one client timeout."""
    return 15 * attempt_ns(evidence) + client_timeout_ns(evidence)


def attempt_ns(evidence: Evidence) -> int:
    """Return the maximum backoff, which is the longest that an active proposer stays idle."""
    return setting(evidence, "back_off_max_ns")


def is_proposal(operation: Operation, _evidence: Evidence) -> bool:
    """Return whether the operation is a proposal. Only proposals are required to terminate."""
    return operation.action == "propose"


trials: Final = partial(Trials, system="paxos", workload="decree", faults="storm")
"""The default trials. All Paxos claims except `paxos.duel` share their runs."""


GUIDE: Final = "guide, chapter 2, takeaways: 'both ensure safety and liveness'"
PAXOS_MADE_SIMPLE: Final = "Lamport, Paxos Made Simple"

_claim: Final = partial(Claim, chapter="consensus", variants=("reference",))

CLAIMS: Final = (
    _claim(
        id="paxos.agreement",
        statement="Agreement: no two nodes decide different values.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.1: 'only a single value is chosen'; {GUIDE}",
        by=trials(Agreement()),
        antecedent=competing_proposers,
    ),
    _claim(
        id="paxos.validity",
        statement="Validity: every decided value was proposed.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.1; {GUIDE}",
        by=trials(Validity()),
    ),
    _claim(
        id="paxos.one_answer",
        statement="All clients that learn a value learn the same one, and it was proposed.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.1 and 2.3",
        by=trials(on_history(OneAnswer())),
    ),
    _claim(
        id="paxos.promises_kept",
        statement=PROMISES_KEPT,
        source=f"{PAXOS_MADE_SIMPLE}, 2.2, P1a, and 2.5",
        by=trials(PromisesKept()),
        antecedent=crashes_of_acceptors,
    ),
    _claim(
        id="paxos.one_value_per_ballot",
        statement="At most one value is accepted per ballot.",
        source="Lamport, The Part-Time Parliament, B1; Paxos Made Simple, 2.2",
        by=trials(OneValuePerBallot()),
        antecedent=competing_proposers,
    ),
    _claim(
        id="paxos.chosen_by_quorum",
        statement="A decided value was accepted by a majority in a single ballot.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.2",
        by=trials(ChosenByQuorum()),
    ),
    _claim(
        id="paxos.chosen_stays",
        statement="Once a value is chosen, every higher ballot that is accepted has the same value.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.2, P2a and P2c",
        by=trials(ChosenStays()),
        antecedent=ballots_after_decision,
    ),
    _claim(
        id="paxos.terminates",
        kind="eventually",
        statement="Termination: with a single proposer and a majority up and connected, every client that proposes "
        "learns the chosen value.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.4; {GUIDE}",
        by=trials(Progress(bound=bound_ns, period=attempt_ns, counts=is_proposal)),
        antecedent=ballots_after_heal,
        bound="15 maximum backoffs plus one client timeout after the heal",
    ),
    _claim(
        id="paxos.duel",
        kind="sometimes",
        statement="Dueling proposers: without backoff, two proposers can preempt each other for the whole run.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.4: 'two proposers each keep issuing a sequence of proposals'",
        by=trials(
            DecidesWithDuelingProposers(),
            workload="duel",
            faults="calm",
            settings={"back_off": False, "retry_ns": 100 * SECOND},
        ),
    ),
)
