"""The suite for a linearizable key-value store, whatever its algorithm."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ...harness.system import System, Workload
from ...impl.conformance.store import KeyValueClient
from ...impl.conformance.versions import StoreNotes
from .calm import store_settles_claim
from .implementation import Implementation
from .stores.availability import Available, IfKeysReadable, after_heal, check_gives_up_availability, lasting_fault
from .stores.common import (
    BUDGET,
    CAS_FEATURE,
    DELETE_FEATURE,
    LASTING,
    MINORITY_BUDGET,
    RANDOM,
    REPEATS,
    REPEATS_FEATURE,
    ClaimFactory,
    actions_of,
    check_linearizable,
    store_system,
)
from .stores.versions import VersionsIncrease
from .stores.workloads import LastingFault, RandomOperations
from .suite import Suite, SuiteClaim, needs_feature


def build(name: str, implementation: Implementation) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system of the implementation and the claims about it."""
    workloads: dict[str, Workload] = {
        RANDOM: RandomOperations(actions=actions_of(implementation), repeats=REPEATS in implementation.features),
        LASTING: LastingFault(),
    }
    budget = MINORITY_BUDGET if "majority-available" in implementation.features else BUDGET
    system = store_system(
        name, implementation, client=KeyValueClient, workloads=workloads, sizes=(3, 4, 5), budget=budget
    )
    claims = ClaimFactory("store", system)
    return system, (
        claims.valid_reads(),
        claims.durable(),
        claims.safety("linearizable", "The store is linearizable under partitions and crashes.", check_linearizable),
        claims.safety(
            "gives_up_availability",
            "During a partition, the store gives up availability rather than return a wrong result.",
            check_gives_up_availability,
            workload=LASTING,
            faults="partition",
        ),
        claims.liveness(
            "available_after_heal",
            "After the heal, the store serves writes and reads.",
            IfKeysReadable(Available(period=after_heal)),
        ),
        claims.liveness(
            "available_with_majority",
            "During a partition, the side with a majority of the nodes serves writes and reads.",
            Available(period=lasting_fault),
            workload=LASTING,
            faults="partition",
            unless=needs_feature(implementation, "majority-available")
            or ("" if max(system.sizes) > 2 else "add a cluster of at least 3 nodes to `sizes`"),
        ),
        store_settles_claim(claims.prefix, name, implementation),
        claims.one_value_per_version("versioned"),
        claims.safety(
            "versions_increase",
            "The version of a key never decreases on a running node.",
            VersionsIncrease(),
            notes=("versioned",),
        ),
        claims.version_order("versioned"),
    )


SUITES: Final = (
    Suite(
        name="linearizable-store",
        summary="a linearizable key-value store under partitions and crashes",
        page="stores",
        reference="upheld.claims.cap.linearizable_store:REFERENCE",
        build=build,
        notes=StoreNotes,
        features={
            **REPEATS_FEATURE,
            **DELETE_FEATURE,
            **CAS_FEATURE,
            "majority-available": "A connected majority of the nodes keeps serving during a partition.",
        },
    ),
)
