"""Claims about single-decree Paxos."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from ...checkers.consensus.agreement import Agreement, OneAnswer, Validity
from ...checkers.consensus.paxos import ChosenByQuorum, ChosenStays, OneValuePerBallot, PromisesKept, ballot_of
from ...checkers.consensus.under_faults import DecidesAmongRivals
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
from ..parameters import client_timeout_ns, setting

SETTINGS: Final = {
    "retransmit_ns": 20 * MS,
    "back_off_ns": 10 * MS,
    "back_off_max_ns": 200 * MS,
    "retry_ns": 100 * MS,
    "recovery_ns": 4 * SECOND,
}
"""Recovery outlasts every bound."""


def back_off_ns(rng: Rng) -> int:
    """The shorter it is, the more often proposers overtake each other."""
    return rng.choice((1, 3, 10)) * MS


RUSH_NS: Final = 20 * MS
"""How close together the clients make their first proposals."""


def decree(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Clients propose values, all of them different, and ask what was chosen.

    There is one decision in a run, so the first proposals come at any moment of the storm, when faults act, and within
    `RUSH_NS`; or, in some runs, there are none in the storm. After the heal all proposals go to one node. At the end each
    node is asked. Nothing has to be answered: what is at risk without an answer, the antecedents of claims say.
    """
    weights = {"propose": 1.0, "learn": rng.choice(RARELY_TO_OFTEN)}
    proposer = rng.choice(stage.nodes)
    opening_ns = stage.begin_ns + rng.below((stage.heal_ns - stage.begin_ns) * 3 // 4)
    planned: list[PlannedOperation] = []
    for client in range(stage.clients):
        asked = [(opening_ns + rng.below(RUSH_NS), "propose", rng.choice(stage.nodes))]
        times = spread(rng, stage.intensity, opening_ns, stage.heal_ns)
        asked += [(at_ns, drawn(rng, weights), rng.choice(stage.nodes)) for at_ns in times]
        late = spread(rng, 1, stage.heal_ns, stage.quiet_ns)
        asked += [(at_ns, "propose", proposer) for at_ns in late]
        for at_ns, action, node in asked:
            value = len(planned) + 1 if action == "propose" else None
            planned.append(PlannedOperation(client=client, at_ns=at_ns, action=action, argument=value, node=node))
    return [*planned, *final_reads(stage, (None,), "learn")]


def duel(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Two clients propose at two nodes, at the same time, and nothing else happens."""
    rivals = rng.shuffled(stage.nodes)[:2]
    return [
        PlannedOperation(client=number, at_ns=stage.begin_ns, action="propose", argument=number + 1, node=node)
        for number, node in enumerate(rivals)
    ]


BUDGET: Final = Budget(
    faults=frozenset(
        {
            *("loss", "duplication", "delay", "reordering", "heavy-tail", "bandwidth", "queue", "partition"),
            *("crash", "crash-loop", "pause", "slow-node"),
            *("fsync-error", "disk-full", "disk-slow", "read-error"),
            "clock-drift",
        }
    ),
    crashed_max="all",
    torn=True,
)
"""What Paxos survives, and Multi-Paxos: everything but a disk that loses what it has synced. No node reads a wall clock."""

SYSTEM: Final = System(
    name="paxos",
    variants={
        "reference": Variant(
            nodes=Paxos,
            client=PaxosClient,
            workloads={"decree": Usage(decree), "duel": Usage(duel)},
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
    """The promise that each proposer gave itself, ballot by ballot."""
    return [note for note in evidence.trace.of_kind("promised") if ballot_of(note)[1] == note.node]


def rivals(evidence: Evidence) -> int:
    """How many nodes began a ballot, besides one."""
    return max(0, len({note.node for note in ballots(evidence)}) - 1)


def ballots_after_decision(evidence: Evidence) -> int:
    """How many ballots were begun when somebody knew what is chosen."""
    decided = evidence.trace.of_kind("decided")
    return sum(note.time > decided[0].time for note in ballots(evidence)) if decided else 0


def ballots_after_heal(evidence: Evidence) -> int:
    """How many ballots were begun after the heal: until then nothing was chosen, or the proposer did not know what."""
    healed = Timeline(evidence).heal_ns
    return 0 if healed is None else sum(note.time >= healed for note in ballots(evidence))


def crashes_of_acceptors(evidence: Evidence) -> int:
    """How often a node crashed that had promised something."""
    bound: set[str] = set()
    count = 0
    for note in evidence.trace:
        if note.kind == "promised":
            bound.add(note.node)
        count += note.kind == "crash" and note.node in bound
    return count


def bound_ns(evidence: Evidence) -> int:
    """15 of the longest back-offs, and a client timeout."""
    return 15 * attempt_ns(evidence) + client_timeout_ns(evidence)


def attempt_ns(evidence: Evidence) -> int:
    """The longest back-off: after it, something happens at a proposer that has not given up."""
    return setting(evidence, "back_off_max_ns")


def is_proposal(operation: Operation, _evidence: Evidence) -> bool:
    """Only a proposal is owed a decision."""
    return operation.action == "propose"


trials: Final = partial(Trials, system="paxos", workload="decree", faults="storm")
"""All claims but the duel share their runs."""


GUIDE: Final = "guide, 2, takeaways: 'both ensure safety and liveness'"
SIMPLE: Final = "Lamport, Paxos Made Simple"

_claim: Final = partial(Claim, chapter="consensus", variants=("reference",))

CLAIMS: Final = (
    _claim(
        id="paxos.agreement",
        statement="No two nodes decide different values.",
        source=f"{SIMPLE}, 2.1: 'only a single value is chosen'; {GUIDE}",
        by=trials(Agreement()),
        antecedent=rivals,
    ),
    _claim(
        id="paxos.validity",
        statement="Only a value that was proposed is decided.",
        source=f"{SIMPLE}, 2.1; {GUIDE}",
        by=trials(Validity()),
    ),
    _claim(
        id="paxos.one_answer",
        statement="All clients that are told a value are told the same, and somebody proposed it.",
        source=f"{SIMPLE}, 2.1 and 2.3",
        by=trials(on_history(OneAnswer())),
    ),
    _claim(
        id="paxos.promises_kept",
        statement="An acceptor accepts nothing below what it has promised, and its promises never go back, across restarts.",
        source=f"{SIMPLE}, 2.2, P1a, and 2.5",
        by=trials(PromisesKept()),
        antecedent=crashes_of_acceptors,
    ),
    _claim(
        id="paxos.one_value_per_ballot",
        statement="At one ballot only one value is accepted.",
        source="Lamport, The Part-Time Parliament, B1; Paxos Made Simple, 2.2",
        by=trials(OneValuePerBallot()),
        antecedent=rivals,
    ),
    _claim(
        id="paxos.chosen_by_quorum",
        statement="What is decided was accepted by a majority at one ballot.",
        source=f"{SIMPLE}, 2.2",
        by=trials(ChosenByQuorum()),
    ),
    _claim(
        id="paxos.chosen_stays",
        statement="Once a value is chosen, every higher ballot that is accepted has that value.",
        source=f"{SIMPLE}, 2.2, P2a and P2c",
        by=trials(ChosenStays()),
        antecedent=ballots_after_decision,
    ),
    _claim(
        id="paxos.terminates",
        kind="eventually",
        statement="Once a majority is up and connected, whoever proposes learns what is chosen, if all propose at one node.",
        source=f"{SIMPLE}, 2.4; {GUIDE}",
        by=trials(Progress(bound=bound_ns, period=attempt_ns, counts=is_proposal)),
        antecedent=ballots_after_heal,
        bound="15 longest back-offs and a client timeout after the heal",
    ),
    _claim(
        id="paxos.duel",
        kind="sometimes",
        statement="Without a back-off, two proposers can keep each other from deciding for as long as the run lasts.",
        source=f"{SIMPLE}, 2.4: 'two proposers each keep issuing a sequence of proposals'",
        by=trials(
            DecidesAmongRivals(), workload="duel", faults="calm", settings={"back_off": False, "retry_ns": 100 * SECOND}
        ),
    ),
)
