"""The description of an implementation as data, from which a suite builds the same claims without the user's code.

A suite's checkers depend on the features and settings of the implementation, so each run carries this description,
and so does each file that is kept of it. The claims are built again around placeholders, which are never run.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import msgspec

from ...harness.services.description.definition import Service
from ...harness.system import Budget, System
from ...histories.errors import UsageError
from ...impl.conformance.crdts.adapter import CrdtAdapter
from ...impl.conformance.log.core import LogCore
from ...impl.conformance.log.reports import Duties
from ...impl.conformance.raft import MembershipClient
from ...impl.consensus.client import StoreClient
from ...impl.consensus.raft.operator import RaftOperator
from .implementation import Implementation
from .suite import Suite, SuiteClaim, is_log_core
lazy from .crdts.kinds import KINDS, TRANSACTION
lazy from .crdts.profile import ATTRIBUTES, REPLICATION, profile_of
lazy from .partitioning.suites import REFERENCE as PARTITIONER


class SuiteDescription(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The parts of an `Implementation`, or of a CRDT adapter, that a suite's claims depend on.

    Attributes:
        name: The name of the suite.
        ranges, services: Only their names.
        budget: The fields of the `Budget`, or None for the suite's.
        client, operator: `built-in`, `own`, or "" for the suite's default.
        log: The duties of a core on the log interface, or None for other nodes.
        attributes, methods: Those of a CRDT adapter.
    """

    name: str
    features: tuple[str, ...] = ()
    settings: dict[str, Any] = {}
    ranges: tuple[str, ...] = ()
    budget: dict[str, Any] | None = None
    sizes: tuple[int, ...] = ()
    ordered_links: bool = False
    client: str = ""
    operator: str = ""
    services: tuple[str, ...] = ()
    log: Duties | None = None
    is_service: bool = False
    attributes: dict[str, Any] = {}
    methods: tuple[str, ...] = ()


class _Placeholder:
    """Stands for the user's nodes, clients and services."""


def build_described(suite: Suite, name: str, target: Any) -> tuple[System, Sequence[SuiteClaim]]:
    """Call `suite.build`, and give the system's variants the description of the target."""
    system, claims = suite.build(name, target)
    description = msgspec.to_builtins(_describe(suite, target), enc_hook=_to_builtin)
    variants = {key: replace(variant, suite=description) for key, variant in system.variants.items()}
    return replace(system, variants=variants), claims


def _to_builtin(value: Any) -> Any:
    return dict(value) if hasattr(value, "keys") else repr(value)


def _describe(suite: Suite, target: Any) -> SuiteDescription:
    if isinstance(target, type) and issubclass(target, CrdtAdapter):
        kind = next(each for each in KINDS if suite.name == f"crdt-{each.name}")
        names = [each for each in ATTRIBUTES if each != "mutants" and hasattr(kind.base, each)]
        changed = {each: getattr(target, each) for each in names if getattr(target, each) != getattr(kind.base, each)}
        return SuiteDescription(
            name=suite.name, attributes=changed, methods=(*sorted(profile_of(kind, target).methods),)
        )
    if not isinstance(target, Implementation):
        return SuiteDescription(name=suite.name)
    budget = target.budget
    duties = {each: bool(getattr(target.nodes, each, False)) for each in Duties.__struct_fields__}
    return SuiteDescription(
        name=suite.name,
        features=tuple(sorted(target.features)),
        settings=dict(target.settings),
        ranges=tuple(target.ranges),
        budget=None if budget is None else {**vars(budget), "faults": sorted(budget.faults)},
        sizes=tuple(target.sizes),
        ordered_links=bool(target.ordered_links),
        client=_describe_client(target.client, StoreClient),
        operator=_describe_client(target.operator, MembershipClient, RaftOperator),
        services=tuple(target.services),
        log=Duties(**duties) if is_log_core(target) else None,
        is_service=isinstance(target.nodes, Service),
    )


def _describe_client(client: Any, *built_in: Any) -> str:
    if client is None:
        return ""
    return "built-in" if client in built_in else "own"


def make_placeholder(description: SuiteDescription) -> Any:
    """Return an argument for `Suite.build` that has this description, and no code.

    Raises:
        UsageError: The description has an unknown attribute or method.
    """
    if kind := next((each for each in KINDS if description.name == f"crdt-{each.name}"), None):
        known = {*ATTRIBUTES, *REPLICATION, "create", "value", kind.adds, kind.removes, TRANSACTION}
        members = description.attributes | dict.fromkeys(description.methods, lambda *_: None)
        if unknown := members.keys() - known:
            raise UsageError(f"a CRDT adapter has no {min(unknown)!r}")
        return type("Placeholder", (kind.base,), members)
    if description.name == "partitioning":  # It needs real code, but its checkers read only the run's settings.
        return PARTITIONER
    placeholder: Any = _Placeholder
    nodes = placeholder
    if description.log is not None:
        nodes = type("Placeholder", (LogCore,), msgspec.structs.asdict(description.log))
    return Implementation(
        nodes,
        features=description.features,
        settings=description.settings,
        ranges=dict.fromkeys(description.ranges, placeholder),
        budget=msgspec.convert(description.budget, Budget | None),
        sizes=description.sizes,
        ordered_links=description.ordered_links,
        client={"built-in": StoreClient, "own": placeholder}.get(description.client),
        operator={"built-in": MembershipClient, "own": placeholder}.get(description.operator),
        services=dict.fromkeys(description.services, placeholder),
    )
