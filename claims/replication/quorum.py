"""The reference of the suite `quorum-store`, its validation against the quorum register, and its CAP classes."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ...checkers.traces.refines import Refines
from ...harness.system import Experiment
from ...impl.node import MS, Invocation
from ...impl.replication.quorum.mutants import MUTANTS, NeverSyncs, NoWriteBack, SmallWriteQuorum
from ...impl.replication.quorum.reference import QuorumNode
from ...specs.maps.quorum_register import MAP as QUORUM_REGISTER
from ...specs.objects import KeyValue
from ..cap.classes import CapExperiment, cap_claim
from ..claim import Claim, Trials
from ..conformance.implementation import Implementation
from ..conformance.quorum import build
from ..conformance.stores.common import RANDOM

REFERENCE: Final = Implementation(
    QuorumNode,
    settings={"timeout_ns": 200 * MS, "anti_entropy_ns": 300 * MS},
    features=("delete", "write-back", "convergence", "repeated-values"),
    mutants=MUTANTS,
)

# Without the features `delete` and `repeated-values`, a value identifies its write, as the trace mapping requires.
_SUITE_SYSTEM, _ = build("quorum", replace(REFERENCE, features=(), mutants=(SmallWriteQuorum, NoWriteBack, NeverSyncs)))
SYSTEM: Final = replace(
    _SUITE_SYSTEM,
    variants={"reference": replace(_SUITE_SYSTEM.variant("reference"), runs=20, keeps_sessions=True)},
    experiment=Experiment(write=Invocation("put", "x", 1), read=Invocation("get", "x"), model=KeyValue()),
)

CLAIMS: Final = (
    Claim(
        id="quorum.refines",
        chapter="replication",
        statement="Refinement: each version of a key in the quorum store is a behavior of the quorum register.",
        source="Attiya, Bar-Noy and Dolev, Sharing Memory Robustly in Message-Passing Systems; not stated in the guide",
        by=Trials(Refines(QUORUM_REGISTER), system="quorum", workload=RANDOM, faults="storm"),
        variants=("reference",),
        must_kill=("small-write-quorum", "no-write-back", "never-syncs"),
    ),
    # The system's own experiment has majorities, which overlap. These quorums do not, in 3 to 5 nodes.
    cap_claim("quorum-r1-w1", CapExperiment(SYSTEM, settings={"r": 1, "w": 1})),
)
