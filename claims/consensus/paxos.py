"""The built-in single-decree Paxos. Its plans and most of its claims are those of the conformance suite."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from ...checkers.consensus.agreement import Validity
from ...checkers.consensus.answers import OneAnswer
from ...checkers.consensus.paxos import ballot_of
from ...checkers.consensus.under_faults import DecidesWithDuelingProposers
from ...checkers.runs.progress import Progress
from ...checkers.runs.timeline import Timeline
from ...checkers.traces.refines import Refines
from ...checkers.verdict import on_history
from ...harness.plan import PlannedOperation
from ...harness.system import Experiment, Stage, System, Variant
from ...harness.workloads import Usage
from ...histories.evidence import Evidence
from ...histories.trace import Note
from ...impl.consensus.paxos.client import PaxosClient
from ...impl.consensus.paxos.mutants import MUTANTS
from ...impl.consensus.paxos.reference import Paxos
from ...impl.node import MS, SECOND, Invocation, Rng
from ...specs.maps.paxos import MAP as PAXOS
from ...specs.objects import OneValue
from ..claim import Claim, Trials
from ..conformance.acceptors import GUIDE, PAXOS_MADE_SIMPLE, REFERENCE_BUDGET, acceptor_claims
from ..conformance.paxos import REFERENCE, is_proposal, termination_claim
from ..conformance.paxos_plans import Proposals
from ..parameters import client_timeout_ns, setting

SETTINGS: Final = {**REFERENCE.settings, "retry_ns": 100 * MS, "recovery_ns": 4 * SECOND}


def plan_duel(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Plan two simultaneous proposals at two different nodes, and no other operations."""
    proposers = rng.shuffled(stage.nodes)[:2]
    return [
        PlannedOperation(client=number, at_ns=stage.begin_ns, action="propose", argument=number + 1, node=node)
        for number, node in enumerate(proposers)
    ]


SYSTEM: Final = System(
    name="paxos",
    variants={
        "reference": Variant(
            nodes=Paxos,
            client=PaxosClient,
            keeps_sessions=True,
            workloads={"decree": Proposals(may_crash_all=True), "duel": Usage(plan_duel)},
            mutants=MUTANTS,
            settings=SETTINGS,
            ranges=REFERENCE.ranges,
        ),
    },
    budget=REFERENCE_BUDGET,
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


trials: Final = partial(Trials, system="paxos", workload="decree", faults="storm")
"""The default trials. All Paxos claims except `paxos.duel` share their runs."""

_SHARED: Final = {
    claim.id: claim
    for claim in acceptor_claims("paxos", trials, features=REFERENCE.features, has_slots=False, sparse=False)
}

_claim: Final = partial(Claim, chapter="consensus", variants=("reference",))

CLAIMS: Final = (
    _SHARED["paxos.one_decision"].in_chapter("consensus", id="paxos.agreement", antecedent=competing_proposers),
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
    _SHARED["paxos.promises_kept"].in_chapter("consensus", antecedent=crashes_of_acceptors),
    _SHARED["paxos.one_value_per_ballot"].in_chapter("consensus", antecedent=competing_proposers),
    _SHARED["paxos.promised_by_quorum"].in_chapter("consensus"),
    _SHARED["paxos.chosen_by_quorum"].in_chapter("consensus"),
    _SHARED["paxos.chosen_stays"].in_chapter("consensus", antecedent=ballots_after_decision),
    termination_claim(
        trials,
        Progress(bound=bound_ns, period=attempt_ns, counts=is_proposal),
        "15 maximum backoffs plus one client timeout after the heal",
    ).in_chapter("consensus", antecedent=ballots_after_heal),
    _claim(
        id="paxos.duel",
        kind="sometimes",
        statement="Dueling proposers: without backoff, two proposers can preempt each other for the whole run.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.4: 'two proposers each keep issuing a sequence of proposals'",
        by=trials(
            DecidesWithDuelingProposers(),
            workload="duel",
            faults="calm",
            settings={"back_off": False, "retransmit_ns": 20 * MS, "retry_ns": 100 * SECOND},
        ),
    ),
    _claim(
        id="paxos.refines",
        statement="Refinement: the trace is a behavior of the Paxos specification.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.2",
        by=trials(Refines(PAXOS)),
        antecedent=competing_proposers,
        must_kill=("accepts-below-promise",),
    ),
)
