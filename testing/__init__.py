"""Tools for users' test suites: a pytest plugin, Hypothesis strategies and state machines, and contract tests."""

# pytest always loads this package, and Hypothesis is slow to import.
lazy from .cluster_machine import ClusterMachine, any_node
lazy from .machines import concurrent_test_case

__all__ = ["ClusterMachine", "any_node", "concurrent_test_case"]
