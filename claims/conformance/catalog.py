"""The list of conformance suites."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from importlib import import_module
from typing import Final

from ...histories.errors import UsageError, no_such
from .suite import Suite

MODULES: Final = (
    "raft",
    "paxos",
    "multi_paxos",
    "linearizable_store",
    "primary_backup",
    "quorum",
    "available",
    "sharding",
    "partitioning.suites",
    "transactions",
    "broadcast",
    "crdts",
)
"""The modules of this package that export `SUITES`, a sequence of suites."""


@cache
def all_suites() -> Mapping[str, Suite]:
    """Return the suites by name."""
    return {suite.name: suite for module in MODULES for suite in import_module(f".{module}", __package__).SUITES}


def suite_named(name: str) -> Suite:
    """Return the suite with this name.

    Raises:
        UsageError: There is no such suite. The message suggests similar names.
    """
    if name.endswith(".py") or ".py:" in name:
        raise UsageError(
            f"name a suite before the file, as in `upheld conform raft {name}`; the suites are {', '.join(all_suites())}"
        )
    if name not in all_suites():
        raise no_such("suite", name, all_suites())
    return all_suites()[name]
