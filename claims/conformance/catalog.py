"""The list of conformance suites."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from importlib import import_module
from typing import Final

from ...histories.errors import UsageError, no_such
from .suite import Suite

MODULES: Final = {
    "raft": "raft",
    "paxos": "paxos",
    "multi-paxos": "multi_paxos",
    "linearizable-store": "linearizable_store",
    "primary-backup": "primary_backup",
    "quorum-store": "quorum",
    "available-store": "available",
    "sharded-store": "sharding",
    "partitioning": "partitioning.suites",
    "transactions": "transactions",
    "causal-broadcast": "broadcast",
    "crdt-": "crdts",
}
"""The modules of this package that export `SUITES`, a sequence of suites, by how the names of their suites begin."""


def _import_suites(module: str) -> Mapping[str, Suite]:
    return {suite.name: suite for suite in import_module(f".{module}", __package__).SUITES}


@cache
def all_suites() -> Mapping[str, Suite]:
    """Return the suites by name."""
    return {name: suite for module in MODULES.values() for name, suite in _import_suites(module).items()}


def suite_named(name: str) -> Suite:
    """Return the suite with this name, without importing the other suites.

    Raises:
        UsageError: There is no such suite. The message suggests similar names.
    """
    if name.endswith(".py") or ".py:" in name:
        raise UsageError(
            f"name a suite before the file, as in `upheld conform raft {name}`; the suites are {', '.join(all_suites())}"
        )
    for prefix, module in MODULES.items():
        if name.startswith(prefix) and (suite := _import_suites(module).get(name)):
            return suite
    if name not in all_suites():
        raise no_such("suite", name, all_suites())
    return all_suites()[name]
