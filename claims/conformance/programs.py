"""Builds a suite around a program, from the description in its answer to `hello`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Annotated, Any, Final, Literal

import msgspec

from ...harness.faults import FAULTS
from ...harness.programs.bridge.connection import Connection
from ...harness.simulator.program_nodes import ProgramNodes
from ...harness.system import Budget, System
from ...histories.errors import UsageError, no_such
from ...impl import conformance
from ...impl.conformance.log.reports import Duties
from ...impl.node import Error, Reply, Rng
from .description import build_described
from .implementation import Implementation
from .labs.suite import build_for_lab
from .raft_log_programs import core_class
from .suite import Suite, SuiteClaim

PROTOCOLS: Final = f"{conformance.__name__}."
"""The prefix of the modules that define the client protocols."""


class _Budget(msgspec.Struct, forbid_unknown_fields=True):
    faults: frozenset[str]
    crashed_max: Literal["none", "minority", "all"] = "all"
    torn: bool = False
    permanent_crashes: bool = False


class _Description(msgspec.Struct, forbid_unknown_fields=True):
    """The fields of an `Implementation` that are data. Null stands for the default."""

    settings: dict[str, Any] = {}
    ranges: dict[str, Annotated[list[Any], msgspec.Meta(min_length=1)]] = {}
    features: tuple[str, ...] = ()
    budget: _Budget | None = None
    sizes: tuple[Annotated[int, msgspec.Meta(ge=1)], ...] = ()
    ordered_links: bool = False
    remarks: tuple[str, ...] = ()
    log: Duties | None = None


def build_for_program(suite: Suite, name: str, connection: Connection) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system and the claims of a suite for a program.

    Raises:
        UsageError: The program's description is invalid.
    """
    if suite.from_program:
        if connection.executable.has_goroutines:
            raise UsageError(
                f"`{connection.name}` is a node with goroutines, and the suite {suite.name} does not test nodes; "
                "use the host in examples/hosts/go (docs/languages.md)"
            )
        return build_described(suite, name, suite.from_program(connection))
    nodes = ProgramNodes(connection, (*_replies(Reply), Error), suite.notes)
    build = partial(_build_hosted, suite, name, nodes)
    if connection.executable.lab_folder:
        return build_for_lab(build, _describe(nodes), connection.executable)
    return build(_describe(nodes))


def _build_hosted(
    suite: Suite, name: str, nodes: ProgramNodes, implementation: Implementation
) -> tuple[System, Sequence[SuiteClaim]]:
    system, claims = build_described(suite, name, suite.prepare(implementation))
    return replace(
        system, variants={key: replace(each, host=each.host or nodes) for key, each in system.variants.items()}
    ), claims


def _describe(nodes: ProgramNodes) -> Implementation:
    fields = {key: value for key, value in nodes.connection.description.items() if value is not None}
    try:
        described = msgspec.convert(fields, _Description)
    except msgspec.ValidationError as error:
        raise UsageError(
            f"`{nodes.connection.name}` gave an invalid answer to `hello`: {error}; for a suite of nodes, its keys are "
            f"protocol, timeout_s, {', '.join(_Description.__struct_fields__)}"
        ) from None
    for fault in sorted(described.budget.faults - FAULTS.keys()) if described.budget else ():
        raise no_such("fault", fault, FAULTS)
    return Implementation(
        nodes if described.log is None else core_class(nodes, described.log),
        settings=described.settings,
        ranges={name: partial(_choose, values) for name, values in described.ranges.items()},
        features=described.features,
        budget=Budget(**msgspec.structs.asdict(described.budget)) if described.budget else None,
        sizes=described.sizes,
        ordered_links=described.ordered_links,
        remarks=described.remarks,
    )


def _choose(values: Sequence[Any], rng: Rng) -> Any:
    return rng.choice(values)


def _replies(base: type[Reply]) -> Iterator[type[Reply]]:
    """Yield the replies of all client protocols. The client of a suite rejects those of the others."""
    for subclass in base.__subclasses__():
        if subclass.__module__.startswith(PROTOCOLS):
            yield subclass
            yield from _replies(subclass)
