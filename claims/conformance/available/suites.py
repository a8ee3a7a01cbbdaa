"""The system and the claims of the suite `available-store`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ....checkers.verdict import all_of
from ....harness.system import System, Workload
from ....histories.errors import UsageError
from ....histories.evidence import Evidence
from ....impl.conformance.available import PinnedClient
from ...claim import Trials
from ..calm import store_settles_claim
from ..durations import check_durations
from ..implementation import Implementation
from ..recovery import WithRecovery, recovers_claim, recovery_bound_ns
from ..stores.availability import IfKeysReadable, lasting_fault
from ..stores.common import BOUND, LASTING, RANDOM, ClaimFactory, store_system
from ..stores.workloads import LastingFault
from ..suite import Suite, SuiteClaim
from .claims import availability_claim, convergence_claim, local_claim
from .final_reads import OnceConverged, check_no_lost_writes, check_overwrites
from .guarantees import GUARANTEES, guarantee_claims
from .workload import Sessions

PREFIX: Final = "ap"


def requests_during_fault(evidence: Evidence) -> int:
    """Count the requests during the run's lasting partition or crash."""
    period = lasting_fault(evidence)
    return sum(len(period.operations(node, evidence)) for node in evidence.trace.nodes) if period else 0


def build(name: str, implementation: Implementation) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system of the implementation and the claims about it.

    Raises:
        UsageError: A duration is invalid, the features cannot be tested, or a cluster has only one node.
    """
    check_durations(implementation.settings)
    if 1 in implementation.sizes:
        raise UsageError("a single node has no other side of a partition; remove 1 from `sizes`")
    workloads: dict[str, Workload] = {RANDOM: WithRecovery(Sessions()), LASTING: LastingFault(crashes="any")}
    system = store_system(name, implementation, client=PinnedClient, workloads=workloads, sizes=(2, 3, 4, 5))
    # Only the session guarantees assume that a client stays at its node.
    system = replace(system, clients_pinned=bool(implementation.features))
    claims, trials = ClaimFactory(PREFIX, system), partial(Trials, system=name, workload=RANDOM, faults="storm")
    available = availability_claim(PREFIX, partial(trials, workload=LASTING, faults="partition,crash"))
    return system, (
        claims.valid_reads(),
        local_claim(PREFIX, trials, "store", ("put", "get")),
        replace(available, antecedent=requests_during_fault, not_applicable=claims.cannot_last("partition,crash")),
        *guarantee_claims(PREFIX, trials, implementation),
        convergence_claim(PREFIX, trials, recovery_bound_ns, BOUND),
        claims.liveness(
            "durable",
            "A key that was written keeps a value, and not the earlier of two that one replica accepted from clients.",
            IfKeysReadable(OnceConverged(all_of(check_no_lost_writes, check_overwrites), recovery_bound_ns)),
        ),
        recovers_claim(PREFIX, trials),
        store_settles_claim(PREFIX, name, implementation, at_every_node=True),
    )


SUITES: Final = (
    Suite(
        name="available-store",
        summary="a key-value store that stays available during a partition, with session guarantees",
        page="stores",
        reference="upheld.claims.replication.profiles:REFERENCE",
        build=build,
        features=GUARANTEES,
    ),
)
