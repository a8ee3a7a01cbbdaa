"""Tools for users' test suites: a pytest plugin, Hypothesis strategies and state machines, and contract tests."""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .cluster_machine import ClusterMachine, any_node
    from .machines import concurrent_test_case

__all__ = ["ClusterMachine", "any_node", "concurrent_test_case"]

_MODULE_OF = {"ClusterMachine": "cluster_machine", "any_node": "cluster_machine", "concurrent_test_case": "machines"}
"""Names are imported on first use, because pytest always loads this package, and Hypothesis is slow to import."""


def __getattr__(name: str) -> object:
    if name not in _MODULE_OF:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f".{_MODULE_OF[name]}", __name__), name)
