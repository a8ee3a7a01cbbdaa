"""Builds the black-box tier of a conformance suite around a service."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import msgspec

from ...checkers.coverage import add_entries
from ...checkers.verdict import RunChecker, Verdict
from ...harness.campaigns.hints import ProposeHints
from ...harness.faults.crash_causes import POWER_LOSS
from ...harness.faults.nodes import RESTART
from ...harness.modules import resolve_model
from ...harness.platform_support import Feature, require_platform
from ...harness.services.campaign.tactics import ServiceTactics
from ...harness.services.description.definition import Service
from ...harness.services.description.properties import refuse_properties
from ...harness.services.machines.clients import ServiceClient
from ...harness.services.plans.faults import BASIC_FAULTS, ROT, fault_kinds, list_named
from ...harness.services.plans.suites import SuitePlanner, SuiteWorkload
from ...harness.system import Budget, Experiment, System
from ...histories.coverage import CoverageEntry
from ...histories.errors import UsageError
from ...histories.event import TRANSFER, Kind
from ...histories.evidence import Evidence
from ...histories.history import History
from ...impl.node import Invocation
from ...specs.objects import KeyValue
from ..availability import check_availability
from ..claim import Trials
from ..services.checker import with_service_coverage
from ..services.exceptions import check_no_mistakes
from ..services.hints import hints_for
from ..services.recovery import unless_unsent
from .description import build_described
from .exceptions import check_no_exceptions, with_exception_claim
from .implementation import Implementation
from .stores.operations import LOCAL_READ
from .stores.timing import settings_of
from .suite import SERVICE_SUITES, Suite, SuiteClaim

CAP_SUITES: Final = ("linearizable-store", "available-store")
EXPERIMENT: Final = Experiment(
    write=Invocation(action="put", key="x", argument=1), read=Invocation(action="get", key="x"), model=KeyValue()
)

NO_POWER_LOSS: Final = CoverageEntry(kind="caveat", name=f"faults not tried: {POWER_LOSS}, torn", treatment="ignored")

NO_MISTAKES: Final = "No assertion fails, and no node raises a programming error."

NEEDS_NOTES: Final = "a service records no notes; write a node for the white-box tier"
NOT_APPLICABLE: Final = {
    "any_primary_writes": "a service's client cannot tell a refusal from a node that is down; see ap.available",
    "settles": "the timeouts of a service's connections and libraries are unknown",
}
"""Why a black-box claim does not apply to services, by the last part of its id."""


def build_for_service(
    suite: Suite, name: str, implementation: Implementation, reference: str
) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system and the claims of a suite for the service in `implementation.nodes`, found at `reference`.

    Raises:
        UsageError: The suite takes no service, or cannot respect an option of this one.
    """
    require_platform(Feature.SERVICES)
    service = implementation.nodes
    assert isinstance(service, Service)
    if suite.name not in SERVICE_SUITES:
        raise UsageError(f"the suite {suite.name} takes no Service; those that do are {', '.join(SERVICE_SUITES)}")
    refuse_properties(service, "a suite")
    _reject(service, "targets", "never_crash", "infrastructure", why="it uses and crashes every node")
    _reject(service, "initial", why="its keys start absent")
    _reject(implementation, "client", "operator", "services", "mutants", "masks", why="they are for simulated nodes")
    if "membership" in implementation.features:
        raise UsageError('the nodes of a service are fixed; remove "membership" from `features`')
    if TRANSFER in implementation.features:
        raise UsageError(f'a service has no operator; remove "{TRANSFER}" from `features`')
    implementation = _with_defaults(suite, implementation, service)
    if implementation.budget is None:
        implementation = replace(implementation, budget=_budget(service, suite.build(name, implementation)[0].budget))
    system, claims = build_described(suite, name, implementation)
    variant = system.variants["reference"]
    declared = {*implementation.settings, *implementation.ranges}
    if timeouts := [each for each in variant.settings if each.endswith("_ns") and each not in declared]:
        raise UsageError(
            f"the suite {suite.name} times its faults by the service's timeouts; "
            f"give {', '.join(timeouts)} in nanoseconds, as in Implementation(SERVICE, settings={{...}})"
        )
    planner = SuitePlanner(
        replace(service, settings=variant.settings, nodes=system.sizes[0], workload=None),
        ServiceTactics,
        variant,
        name=name,
        reference=reference,
        model=resolve_model("list-append" if suite.name == "transactions" else "kv"),
        actions=frozenset(service.actions or (*resolve_model(service.model or "kv").actions, LOCAL_READ)),
    )
    variant = replace(
        planner.system.variants["reference"],
        workloads={key: SuiteWorkload(each) for key, each in variant.workloads.items()},
        ranges=variant.ranges,
        drops_late=variant.drops_late,
        is_read=variant.is_read,
        ordered_links=variant.ordered_links,
        records_lines=False,
        suite=variant.suite,
    )
    has_experiment = suite.name in CAP_SUITES and "partition" in system.budget.faults and max(system.sizes) > 1
    system = replace(system, variants={"reference": variant}, experiment=EXPERIMENT if has_experiment else None)
    planner.measurer.tested_system = system
    planner.measurer.has_pinned_clients = suite.name == "available-store"
    return system, claims_for_service(claims, hints_for(service))


def claims_for_service(claims: Sequence[SuiteClaim], hints: ProposeHints | None = None) -> tuple[SuiteClaim, ...]:
    """Return the claims of a suite as they apply to a service. `hints` is for those that have none."""
    return tuple(_for_service(claim, hints) for claim in with_exception_claim(claims))


def _reject(described: Service | Implementation, *options: str, why: str) -> None:
    for option in options:
        if getattr(described, option) not in (None, (), {}):
            raise UsageError(f"remove `{option}` from the {type(described).__name__} to run a suite on it: {why}")


def _with_defaults(suite: Suite, implementation: Implementation, service: Service) -> Implementation:
    """Return the implementation with the settings, features and size that the service itself declares."""
    isolation = {"isolation": service.consistency} if suite.name == "transactions" and service.consistency else {}
    client: Any = ServiceClient  # the suite must not assume the retries of its own client
    return replace(
        implementation,
        client=client,
        settings={**isolation, **service.settings, **implementation.settings},
        features={*implementation.features, *(suite.features.keys() & service.actions)},
        sizes=implementation.sizes or (service.nodes,),
    )


def _budget(service: Service, default: Budget) -> Budget:
    """Return the suite's budget, with the service's faults if it has chosen any.

    Leaving out `power-loss` or `restart` is no such choice, because neither is part of a budget.
    """
    kinds = default.faults
    if set(service.faults) - {POWER_LOSS, RESTART} != BASIC_FAULTS:
        profile = ",".join(service.faults) or "calm"
        kinds = frozenset(fault_kinds(service, profile))
        # The claims of a suite would refute a node that stops on damage, or that is still shutting down after the heal.
        for kind in (ROT, RESTART):
            if kind in list_named(profile):
                advice = "remove it from `faults`, or use `upheld run`"
                raise UsageError(f"a suite cannot inject {kind} into a service; {advice}")
    kinds -= {"delivery-after-restart", RESTART}
    return replace(default, faults=kinds, torn="torn" in kinds, crashed_max=service.crashed_max)


def _for_service(claim: SuiteClaim, hints: ProposeHints | None) -> SuiteClaim:
    assert isinstance(claim.by, Trials)
    if reason := NEEDS_NOTES if claim.notes else NOT_APPLICABLE.get(claim.id.rpartition(".")[2]):
        return replace(claim, not_applicable=reason)
    if claim.by.checker is check_no_exceptions:
        return replace(
            claim, statement=NO_MISTAKES, by=replace(claim.by, checker=check_no_mistakes), forbids_only_mistakes=True
        )
    checker = _check_no_errors if claim.by.checker is check_availability else claim.by.checker
    return replace(claim, by=replace(claim.by, checker=WithCoverage(checker), hints=claim.by.hints or hints))


def _check_no_errors(evidence: Evidence) -> Verdict:
    """Check availability. An exception in `perform` is a failed request, even if its effect is unknown."""
    events = (
        msgspec.structs.replace(event, kind=Kind.FAIL)
        if event.is_client and event.kind is Kind.INFO and event.error != "timeout"
        else event
        for event in evidence.history
    )
    return check_availability(Evidence(History.of_events(events, header=evidence.history.header), evidence.trace))


@dataclass(frozen=True)
class WithCoverage:
    """A checker whose verdicts list what a run of a service approximated or left out."""

    checker: RunChecker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        verdict = with_service_coverage(unless_unsent(self.checker(evidence), evidence), evidence)
        return verdict if settings_of(evidence).get("power_loss") else add_entries(verdict, [NO_POWER_LOSS])
