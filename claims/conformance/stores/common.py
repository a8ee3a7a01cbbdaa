"""The system, the features and the claims that the store suites have in common."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final

from ....checkers.assess import Linearizable
from ....checkers.verdict import RunChecker, WithoutAction
from ....harness.plan import PlannedOperation
from ....harness.system import Budget, ClientFactory, System, Workload
from ....histories.errors import UsageError
from ....impl.node import MS
from ....specs.objects.kv import KeyValue
from ...claim import Trials
from ...parameters import LOG_SETTINGS, SUITE_FAULTS
from ..implementation import Implementation
from ..suite import SuiteClaim, system_of
from .availability import IfKeysReadable, after_heal, lasting_fault, propose_more_time
from .operations import LOCAL_READ, READS
lazy from .reads import check_durable_writes, check_valid_reads
lazy from .versions import OneValuePerVersion, VersionsFollowRealTime

BUDGET: Final = Budget(faults=SUITE_FAULTS)
MINORITY_BUDGET: Final = replace(BUDGET, permanent_crashes=True)
"""The default budget of a store that works while a minority of the nodes is down."""
RUNS: Final = 120

RAFT_SETTINGS: Final = {
    **LOG_SETTINGS,
    "election_min_ns": 150 * MS,
    "election_max_ns": 300 * MS,
    "heartbeat_ns": 75 * MS,
    "batch_max": 64,
    "window": 8,
    "pre_vote": True,
    "check_quorum": True,
}
"""The settings of the references that are built on Raft."""

RANDOM: Final = "key-value"
LASTING: Final = "lasting-fault"
"""The names of the workloads `RandomOperations` and `LastingFault`."""

DELETE_FEATURE: Final = {"delete": "The nodes serve `Delete`."}
CAS_FEATURE: Final = {"cas": "The nodes serve `Cas`."}
REPEATS: Final = "repeated-values"
REPEATS_FEATURE: Final = {REPEATS: "The nodes do not rely on written values being unique."}

BOUND: Final = "`recovery_ns`, by default 20 times the longest timeout, plus the delays that outlast the faults"


def actions_of(implementation: Implementation) -> tuple[str, ...]:
    """Return the actions of the client protocol that the implementation supports."""
    return ("get", "put", *(action for action in ("delete", "cas") if action in implementation.features))


def is_read(operation: PlannedOperation) -> bool:
    """Return whether an operation of a store suite changes nothing."""
    if operation.action == "txn":
        return all(step == "r" for step, _, _ in operation.argument)
    return operation.action in READS


def store_system(
    name: str,
    implementation: Implementation,
    *,
    client: ClientFactory,
    workloads: Mapping[str, Workload],
    sizes: tuple[int, ...],
    settings: Mapping[str, Any] | None = None,
    budget: Budget = BUDGET,
) -> System:
    """Return the system of a store. Operations that have not started by the heal are dropped.

    Raises:
        UsageError: The implementation has an operator.
    """
    if implementation.operator is not None:
        raise UsageError("the store suites do not change the membership; remove `operator` from the implementation")
    system = system_of(
        name,
        implementation,
        client=client,
        workloads=workloads,
        settings=settings or {},
        budget=budget,
        sizes=sizes,
        runs=RUNS,
        duplicates_requests=False,
    )
    variant = replace(system.variants["reference"], drops_late=True, is_read=is_read)
    return replace(system, variants={"reference": variant})


check_linearizable = WithoutAction(Linearizable(KeyValue()), LOCAL_READ)
"""Checks that the operations other than local reads are linearizable."""


@dataclass(frozen=True)
class ClaimFactory:
    """Creates the claims of a suite about one system.

    Attributes:
        prefix: The first part of the claims' ids.
        system: The system under test.
    """

    prefix: str
    system: System

    def safety(  # the fields of a claim
        self,
        name: str,
        statement: str,
        checker: RunChecker,
        *,
        notes: tuple[str, ...] = (),
        unless: str = "",
        workload: str = RANDOM,
        faults: str = "storm",
    ) -> SuiteClaim:
        """Return a safety claim. `unless` is the reason why it does not apply, if there is one."""
        hints = partial(propose_more_time, lasting_fault if workload == LASTING else after_heal)
        return SuiteClaim(
            id=f"{self.prefix}.{name}",
            statement=statement,
            by=Trials(checker, system=self.system.name, workload=workload, faults=faults, hints=hints),
            notes=notes,
            not_applicable=unless or (self.cannot_last(faults) if workload == LASTING else ""),
        )

    def liveness(self, name: str, statement: str, checker: RunChecker, **options: Any) -> SuiteClaim:
        """Return a liveness claim. The options are those of `safety`."""
        return replace(self.safety(name, statement, checker, **options), kind="eventually", bound=BOUND)

    def valid_reads(self) -> SuiteClaim:
        """Return the claim that no read invents a value."""
        return self.safety("valid_reads", "A read returns only a value that was written to its key.", check_valid_reads)

    def durable(self, unless: str = "") -> SuiteClaim:
        """Return the claim that the final reads miss no acknowledged write."""
        checker = IfKeysReadable(check_durable_writes)
        return self.safety("durable", "No acknowledged write is lost.", checker, unless=unless)

    def one_value_per_version(self, note: str, unless: str = "") -> SuiteClaim:
        """Return the claim that the notes of this kind never give one version two values."""
        statement = "All nodes agree on the value of each version of a key."
        return self.safety("one_value_per_version", statement, OneValuePerVersion(note), notes=(note,), unless=unless)

    def version_order(self, note: str, unless: str = "") -> SuiteClaim:
        """Return the claim that the versions in the notes of this kind respect real time."""
        statement = "A write gets a higher version than the writes that were acknowledged before it began."
        return self.safety("version_order", statement, VersionsFollowRealTime(note), notes=(note,), unless=unless)

    def cannot_last(self, faults: str) -> str:
        """Return why the system cannot have a lasting fault of these kinds, or "" if it can."""
        budget, kinds = self.system.budget, faults.split(",")
        if not any(kind in budget.faults and (kind != "crash" or budget.crashed_max != "none") for kind in kinds):
            return f"allow the fault {' or '.join(kinds)} in `budget`"
        return "" if max(self.system.sizes) > 1 else "add a cluster of several nodes to `sizes`"
