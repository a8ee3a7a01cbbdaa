"""Tools for users' test suites: a pytest plugin, Hypothesis strategies and contract tests."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .machines import concurrent_test_case

__all__ = ["concurrent_test_case"]


def __getattr__(name: str) -> object:
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from . import machines  # noqa: PLC0415  # pytest always loads this package, and Hypothesis is slow to import

    return getattr(machines, name)
