"""The suite for single-decree Paxos (Lamport, "Paxos Made Simple", section 2)."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from ...checkers.consensus.answers import AnswersAgree, AnswersProposed, ProposalsReturn
from ...checkers.runs.progress import Progress
from ...checkers.verdict import on_history
from ...harness.system import System
from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...impl.conformance.paxos import PaxosNotes, ProposerClient
from ...impl.consensus.paxos.conforming import MUTANTS, ConformingPaxos, PaxosProposerClient
from ...impl.node import MS, SECOND
from ..claim import Trials
from ..parameters import client_timeout_ns
from .acceptors import ACCEPTOR_FEATURES, BUDGET, GUIDE, PAXOS_MADE_SIMPLE, REFERENCE_BUDGET, TrialsOf, acceptor_claims
from .durations import check_durations
from .implementation import Implementation
from .paxos_plans import Proposals
from .suite import Suite, SuiteClaim, system_of

BALLOT_TIMEOUT_NS: Final = 300 * MS
"""The default of the setting `ballot_timeout_ns`: the longest that a proposer waits before it starts another ballot."""

TERMINATION_BASE_NS: Final = 10 * SECOND
"""The part of the termination bound that allows for the delays of the network and for the client's retries."""
BALLOTS_MAX: Final = 30


def is_proposal(operation: Operation, _evidence: Evidence) -> bool:
    """Return whether the operation is a proposal. Only proposals are required to terminate."""
    return operation.action == "propose"


def termination_claim(trials: TrialsOf, progress: Progress, bound: str) -> SuiteClaim:
    """Return the claim that proposals make this progress. `bound` describes its bound."""
    return SuiteClaim(
        id="paxos.terminates",
        kind="eventually",
        statement="A proposal returns the chosen value once a majority is up and connected.",
        source=f"{PAXOS_MADE_SIMPLE}, 2.4; {GUIDE}",
        by=trials(progress),
        bound=bound,
    )


def build(name: str, implementation: Implementation) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system and the claims for an implementation.

    Raises:
        UsageError: A duration in its settings is invalid.
    """
    check_durations(implementation.settings, "ballot_timeout_ns")
    ballot_ns = implementation.settings.get("ballot_timeout_ns", BALLOT_TIMEOUT_NS)
    system = system_of(
        name,
        implementation,
        client=ProposerClient,
        workloads={"proposals": Proposals(may_crash_all=(implementation.budget or BUDGET).crashed_max == "all")},
        settings={
            "ballot_timeout_ns": ballot_ns,
            "retry_ns": max(ballot_ns, BALLOT_TIMEOUT_NS),
            "client_timeout_ns": TERMINATION_BASE_NS + BALLOTS_MAX * ballot_ns,
            "recovery_ns": 2 * SECOND,
        },
        budget=BUDGET,
        sizes=(3, 4, 5),
        runs=450,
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
        *acceptor_claims("paxos", trials, features=implementation.features, has_slots=False, sparse=True),
        termination_claim(
            trials,
            ProposalsReturn(bound=client_timeout_ns, counts=is_proposal),
            f"{TERMINATION_BASE_NS // SECOND} s plus {BALLOTS_MAX} times ballot_timeout_ns",
        ),
    )


REFERENCE: Final = Implementation(
    ConformingPaxos,
    client=PaxosProposerClient,
    features=tuple(ACCEPTOR_FEATURES),
    settings={"retransmit_ns": 20 * MS, "back_off_ns": 10 * MS, "back_off_max_ns": 200 * MS},
    ranges={
        "retransmit_ns": lambda rng: rng.choice((20, 20, 4, 100)) * MS,
        "back_off_ns": lambda rng: rng.choice((100_000, MS, 3 * MS, 10 * MS)),  # the shorter, the more preemptions
    },
    budget=REFERENCE_BUDGET,
    mutants=MUTANTS,
)

SUITES: Final = (
    Suite(
        name="paxos",
        summary="single-decree Paxos, which chooses one value",
        page="consensus",
        reference=f"{__name__}:REFERENCE",
        build=build,
        notes=PaxosNotes,
        features=ACCEPTOR_FEATURES,
    ),
)
