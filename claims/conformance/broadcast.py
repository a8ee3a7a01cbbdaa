"""The suite for causal broadcast (Birman, Schiper and Stephenson, 1991).

The paper assumes reliable channels and no crashes, so the default fault budget only delays messages and nodes.

See docs/reference/conform.md.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

from ...checkers.broadcast.liveness import DeliveredEverywhere
from ...checkers.broadcast.notes import OnBroadcastNotes
from ...checkers.broadcast.reads import DeliveriesStay
from ...checkers.runs.timeline import Timeline
from ...checkers.verdict import RunChecker, all_of, on_history
from ...harness.system import Budget, System
from ...histories.errors import UsageError
from ...histories.evidence import Evidence
from ...histories.fault_traits import TRAITS
from ...impl.conformance.broadcast import BroadcastClient, BroadcastNotes
from ...impl.convergence.chat.conforming import ChatBroadcastClient
from ...impl.convergence.chat.mutants import MUTANTS
from ...impl.convergence.chat.reference import ChatNode
from ...impl.node import MS, SECOND
from ..claim import Trials
from ..convergence.broadcast import Broadcasts, broadcast_claims
from ..parameters import setting
from .durations import check_durations
from .implementation import Implementation
from .suite import Suite, SuiteClaim, needs_feature, system_of

FEATURES: Final = {
    "retransmission": "nodes recover lost messages and ignore duplicates; adds loss, duplication and partitions",
    "persistence": "nodes sync a message before they acknowledge, send or return it; adds crashes",
    "exactly-once": "nodes execute a repeated client request once; the client then retries broadcasts",
    "repeated-texts": "nodes do not rely on texts being unique; some runs then broadcast equal texts",
}

DEFAULT_FAULTS: Final = frozenset({"delay", "reordering", "pause"})
FEATURE_FAULTS: Final = {
    "retransmission": frozenset({"loss", "duplication", "partition"}),
    "persistence": frozenset({"crash", "crash-loop", "delivery-after-restart", "disk-slow"}),
}
"""The faults that each feature adds. A default budget has only faults that affect every correct implementation."""

LOSSES: Final = frozenset(kind for kind, traits in TRAITS.items() if traits.messages == "lost")
CRASHES: Final = frozenset({"crash", "crash-loop", "fsync-error", "disk-full", "read-error"})

SETTINGS: Final = {
    "retransmit_ns": 200 * MS,
    "retry_ns": 200 * MS,
    "client_timeout_ns": 2 * SECOND,
    "recovery_ns": 2 * SECOND,
}
"""Default settings. The client timeout exceeds the longest round trip without faults."""

DELIVERY_BASE_NS: Final = 10 * SECOND
"""The part of the delivery bound that allows for delayed messages that are still in flight at the heal."""
RETRANSMISSIONS_MAX: Final = 50
SHORT_RECOVERY_NS: Final = SECOND // 2


def delivery_bound_ns(evidence: Evidence) -> int:
    """Return the time that nodes get to deliver all messages."""
    return DELIVERY_BASE_NS + RETRANSMISSIONS_MAX * setting(evidence, "retransmit_ns")


def losses(evidence: Evidence) -> int:
    """Count the faults that lose messages."""
    return sum(fault.kind in LOSSES for fault in Timeline(evidence).faults)


def restarts(evidence: Evidence) -> int:
    """Count the restarts of nodes."""
    return len(evidence.trace.of_kind("restart"))


def _budget(implementation: Implementation) -> Budget:
    """Return the implementation's own budget, or else the one that its features imply."""
    features = implementation.features
    if "persistence" in features and "retransmission" not in features:
        raise UsageError(
            'the feature "persistence" needs "retransmission", because messages to a crashed node are lost; '
            "add it to `features`"
        )
    faults = DEFAULT_FAULTS.union(*(added for feature, added in FEATURE_FAULTS.items() if feature in features))
    return implementation.budget or Budget(faults=faults)


def _needs_faults(implementation: Implementation, faults: frozenset[str], feature: str, what: str) -> str:
    """Return the `not_applicable` text of a claim about faults that a feature enables."""
    if not faults.isdisjoint(_budget(implementation).faults):
        return ""
    remedy = "add them to `budget`" if implementation.budget else needs_feature(implementation, feature)
    return f"{what} were not tested; {remedy}"


def build(name: str, implementation: Implementation) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system and the claims for an implementation.

    Raises:
        UsageError: A duration in its settings is invalid, or it has persistence without retransmission.
    """
    check_durations(implementation.settings, "retransmit_ns")
    deduplicates = "exactly-once" in implementation.features
    system = system_of(
        name,
        implementation,
        client=partial(BroadcastClient, retries_writes=deduplicates),
        workloads={"broadcasts": Broadcasts(repeats="repeated-texts" in implementation.features)},
        settings=SETTINGS,
        budget=_budget(implementation),
        sizes=(2, 3, 4, 5),
        runs=200,
        duplicates_requests=deduplicates,
    )
    variant = replace(system.variant("reference"), drops_late=True, short_recovery_ns=SHORT_RECOVERY_NS)
    bound = f"{DELIVERY_BASE_NS // SECOND} s plus {RETRANSMISSIONS_MAX} times retransmit_ns after the recovery phase"

    def claim(claim_name: str, statement: str, checker: RunChecker, *, kind: Any, **fields: Any) -> SuiteClaim:
        return SuiteClaim(
            id=f"broadcast.{claim_name}",
            kind=kind,
            statement=statement,
            by=Trials(checker, system=name, workload="broadcasts", faults="storm"),
            bound=bound if kind == "eventually" else "",
            notes=("posted", "delivered") if isinstance(checker, OnBroadcastNotes) else (),
            **fields,
        )

    delivered = DeliveredEverywhere(bound=delivery_bound_ns)
    return replace(system, variants={"reference": variant}), (
        *broadcast_claims(claim, on_notes=OnBroadcastNotes, bound=delivery_bound_ns).values(),
        claim(
            "survives_loss",
            "Messages reach every node despite message loss and partitions.",
            delivered,
            kind="eventually",
            antecedent=losses,
            not_applicable=_needs_faults(implementation, LOSSES, "retransmission", "loss and partitions"),
        ),
        claim(
            "survives_crashes",
            "Acknowledged and delivered messages survive crashes and reach every node.",
            all_of(on_history(DeliveriesStay()), delivered),
            kind="eventually",
            antecedent=restarts,
            not_applicable=_needs_faults(implementation, CRASHES, "persistence", "crashes"),
        ),
    )


REFERENCE: Final = Implementation(
    ChatNode,
    client=ChatBroadcastClient,
    settings={"anti_entropy_ns": 100 * MS, "retransmit_ns": 100 * MS, "waiting_max": 100, "batch_max": 64},
    features=tuple(FEATURES),
    mutants=MUTANTS,
)

SUITES: Final = (
    Suite(
        name="causal-broadcast",
        summary="causal broadcast, such as a chat with vector clocks",
        page="crdts",
        reference=f"{__name__}:REFERENCE",
        build=build,
        notes=BroadcastNotes,
        features=FEATURES,
    ),
)
