"""The claims about a sharded store that the chapter on sharding and the suite share."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Mapping

from msgspec.structs import replace

from ....checkers.assess import Linearizable
from ....checkers.runs.timeline import Timeline
from ....checkers.verdict import RunChecker, Undecided, Verdict
from ....histories.evidence import Evidence
from ....histories.history import History
from ....specs.objects import KeyValue
from ...availability import check_availability
from ...claim import Antecedent, Trials
from ...parameters import client_timeout_ns
from ..suite import SuiteClaim


def check_registers(evidence: Evidence) -> Verdict:
    """Check that each key is a linearizable register, ignoring moves and lookups."""
    return Linearizable(KeyValue()).check(evidence.history.filter(lambda event: event.action not in {"move", "locate"}))


def moves_claim(prefix: str, trials: Callable[..., Trials], migrations: Antecedent) -> SuiteClaim:
    """Return the claim that moves lose nothing. `migrations` counts the evidence that a key has moved."""
    return SuiteClaim(
        id=f"{prefix}.move_loses_nothing",
        statement="Gets and puts are linearizable while keys migrate between shards.",
        by=trials(check_registers, faults="storm"),
        antecedent=migrations,
    )


@dataclasses.dataclass(frozen=True)
class FaultIsolation:
    """Checks that requests for a key on a live shard succeed within the client timeout, even if other shards are down.

    A run that ends while a request is pending is extended.

    Attributes:
        owners: Returns the node that must serve each operation, by invocation. Other operations are not checked.
    """

    owners: Callable[[Evidence], Mapping[int, str]]

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict on a run."""
        owners, history = self.owners(evidence), evidence.history
        operations = [each for each in history.operations if each.invocation in owners]
        nodes = {at: owners[each.invocation] for each in operations for at in (each.invocation, each.completion)}
        events = (
            replace(event, node=nodes[event.index]) if event.index in nodes else event
            for event in history
            if event.index in nodes or not event.is_client
        )
        verdict = check_availability(Evidence(History.of_events(events, header=history.header), evidence.trace))
        if isinstance(verdict, Undecided) and any(each.completion is None for each in operations):
            return dataclasses.replace(verdict, until_ns=Timeline(evidence).ended_ns + client_timeout_ns(evidence))
        return verdict


def requests_during_outage(evidence: Evidence) -> int:
    """Count the operations invoked while some node was down."""
    outages = [interval for intervals in Timeline(evidence).down.values() for interval in intervals]
    return sum(
        any(outage.begin_ns <= (operation.invoked_ns or 0) < outage.end_ns for outage in outages)
        for operation in evidence.history.operations
    )


def fault_isolation_claim(store: str, trials: Callable[..., Trials], checker: RunChecker) -> SuiteClaim:
    """Return the claim that the shards of a store fail independently."""
    return SuiteClaim(
        id="sharding.fault_isolation",
        statement=f"Fault isolation: while one shard of the {store} is down, operations on the others complete within "
        "the client timeout.",
        by=trials(checker, faults="crash"),
        antecedent=requests_during_outage,
    )
