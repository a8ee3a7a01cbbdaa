"""The system and the claims of the suite `partitioning`."""

from __future__ import annotations

import inspect
from collections.abc import Mapping, Sequence
from typing import Any, Final

from ....checkers.verdict import RunChecker
from ....harness.simulator.program_nodes import ProgramNodes
from ....harness.system import Budget, System, Variant, kebab
from ....histories.errors import UsageError, no_such
from ....impl.conformance.partitioning import LocateClient, Partitioner
from ....impl.sharding.cache.partitioner import MUTANTS, Rendezvous
from ....usercode.naming import source_of
from ...claim import Trials
from ..implementation import Implementation
from ..suite import Suite, SuiteClaim
from .checks import MovesLittle, SameOwners, check_balance, check_owners
from .processes import Processes, python_processes
from .workload import Changes

SETTINGS: Final = {"imbalance": 0.5, "needless_moves": 0.0, "keys": 4_000}
"""The defaults. With 100 points per node, a share has a standard deviation of 10%, so it is 6 of them from refutation."""

TOLERANCE_LIMITS: Final = {"imbalance": 4, "needless_moves": 1}
KEYS: Final = range(1_000, 100_001)
RUNS: Final = 40
NOT_TESTED: Final = "hash collisions in large rings, weights, replicas and concurrent calls"
TAKES: Final = (
    "a function of a key and the nodes, a subclass of `upheld.conformance.Partitioner`, or an `Implementation` of one"
)


def _is_partitioner(value: Any) -> bool:
    """Return whether a value is an adapter class, or a public function with two required arguments."""
    if isinstance(value, type):
        return issubclass(value, Partitioner) and value is not Partitioner
    if not (callable(value) and inspect.isfunction(function := inspect.unwrap(value))) or function.__name__[0] == "_":
        return False
    return sum(each.default is each.empty for each in inspect.signature(function).parameters.values()) == 2


def _settings(implementation: Implementation) -> Mapping[str, Any]:
    for name in sorted(implementation.settings.keys() - SETTINGS.keys()):
        raise no_such("setting", name, SETTINGS, of="the suite partitioning")
    settings = {**SETTINGS, **implementation.settings}
    if type(settings["keys"]) is not int or settings["keys"] not in KEYS:
        raise UsageError(
            f"the setting `keys` must be an integer from {KEYS[0]} to {KEYS[-1]}, got {settings['keys']!r}"
        )
    for name, limit in TOLERANCE_LIMITS.items():
        if type(settings[name]) not in {int, float} or not 0 <= settings[name] < limit:
            raise UsageError(
                f"the setting `{name}` must be at least 0 and below {limit}, such as 0.2; got {settings[name]!r}"
            )
    return settings


def _source(*candidates: Any) -> str:
    if source := next(filter(None, map(source_of, candidates)), ""):
        return source
    raise UsageError("the function or class must have a name at the top level of a module, for other processes to load")


def _processes(implementation: Implementation) -> Processes:
    target = implementation.nodes
    if isinstance(target, ProgramNodes):
        return Processes(lambda _: target.connection.origin)
    if not _is_partitioner(target):
        raise UsageError(f"the suite partitioning takes {TAKES}; {getattr(target, '__name__', target)} is not one")
    if inspect.isabstract(target):
        raise UsageError(f"{target.__name__} must define the methods `add`, `remove` and `locate`")
    mutants = {kebab(each.__name__): _source(each) for each in implementation.mutants}
    return python_processes(_source(target, implementation), mutants)


def build(name: str, target: Any) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system and the claims for a function, an adapter class, or an `Implementation` of one or of a program.

    Raises:
        UsageError: The implementation or a setting is invalid.
    """
    implementation = target if isinstance(target, Implementation) else Implementation(target)
    host = _processes(implementation)
    nodes = type("Node", (), {"__new__": lambda _, context: host.create_node(context)})
    variant = Variant(
        nodes=nodes,
        client=LocateClient,
        workloads={"changes": Changes()},
        mutants=tuple(type(each.__name__, (nodes,), {}) for each in implementation.mutants),  # the host applies them
        settings=_settings(implementation),
        runs=RUNS,
        host=host,
        records_lines=False,
    )

    def claim(claim_name: str, statement: str, checker: RunChecker) -> SuiteClaim:
        trials = Trials(checker, system=name, workload="changes", faults="calm")
        return SuiteClaim(id=f"partitioning.{claim_name}", statement=statement, by=trials)

    return System(name=name, variants={"reference": variant}, budget=Budget(), sizes=(2,)), (
        claim("valid_owners", "Every key goes to one of the current nodes.", check_owners),
        claim(
            "same_in_every_process",
            "Another process, with another hash seed, finds the same owners.",
            SameOwners(across_processes=True),
        ),
        claim(
            "same_in_any_order",
            "The owners depend on the set of nodes, not on how it came about.",
            SameOwners(across_processes=False),
        ),
        claim("balanced", "Each node gets about an equal share of the keys.", check_balance),
        claim("join_moves_little", "A join moves only the new node's share of the keys.", MovesLittle(on_join=True)),
        claim(
            "leave_moves_little", "A leave moves only the leaving node's share of the keys.", MovesLittle(on_join=False)
        ),
    )


REFERENCE: Final = Implementation(Rendezvous, mutants=MUTANTS)

SUITES: Final = (
    Suite(
        name="partitioning",
        summary="a partitioning function, such as a consistent hash ring",
        page="sharding",
        reference=f"{__name__}:REFERENCE",
        build=build,
        takes=TAKES,
        is_implementation=lambda value: isinstance(value, Implementation) or _is_partitioner(value),
        not_simulated=NOT_TESTED,
        not_tested_in_program=f"{NOT_TESTED}; joins and leaves if each request builds a new ring",
    ),
)
