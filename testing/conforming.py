"""The `conform` fixture, which runs a conformance suite in a test."""

from __future__ import annotations

import sys
from collections.abc import Collection
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from ..claims.conformance.catalog import suite_named
from ..claims.conformance.loading import suite_origin
from ..claims.suite_runs import SuiteResult, run_suite
from ..harness.campaigns.executors import create_executor
from ..harness.campaigns.options import Options
from ..harness.campaigns.store import Store
from ..harness.plan import Fences
from ..histories.errors import UpheldError, UsageError
from ..reports.conformance import render_suite
from .campaign import render_text

__all__ = ["Conform"]


class Conform:
    """The `conform` fixture: `conform("raft", MyRaft)`.

    Args:
        module: The test module.
        store: The directory in which to save failures.
        seed: The first seed.
        runs: If not None, overrides the number of runs of every call.
    """

    def __init__(self, module: ModuleType, store: Path, seed: int, runs: int | None) -> None:
        self._module, self._store, self._seed, self._runs = module, store, seed, runs

    def __call__(  # the options of `upheld conform`
        self,
        suite: str,
        implementation: Any,
        *,
        tier: str | None = None,
        claims: str | Collection[str] = (),
        skip: str | Collection[str] = (),
        runs: int | None = None,
        faults: str | None = None,
        nodes: int | None = None,
        mutant: str = "",
        determinism: Fences = "strict",
        jobs: int = 1,
        expect: str = "upheld",
    ) -> SuiteResult:
        """Run a suite, and fail the test unless its verdict is the expected one.

        Args:
            suite: The name of the suite.
            implementation: A node class, an `Implementation` or a CRDT adapter that has a name at the top level of a
                module. Or the text `file.py`, `file.py:Name` or `module:Name`, relative to the test's directory.
            tier: The only tier to test. With `white-box`, a missing note fails the test.
            claims: The claims to test. Default: all that apply.
            skip: The claims to leave out.
            runs: The number of conclusive runs per claim. Default: set by the suite.
            faults: A fault profile, or comma-separated fault kinds.
            nodes: The cluster size. Default: random for each run.
            mutant: The name of a mutant to apply, or several joined by `+`.
            determinism: `strict`, or `virtual` for code that calls the system clock or RNG.
            jobs: The number of worker processes. With 1, runs use the test's process.
            expect: `upheld`, or `refuted` to show that the suite catches a bug.

        Returns:
            The result, which has the fields of `upheld conform --json`.
        """
        __tracebackhide__ = True
        try:
            if expect not in {"upheld", "refuted"}:
                raise UsageError(f"expect must be 'upheld' or 'refuted', got {expect!r}")  # one message format
            folder = Path(self._module.__file__ or "").parent
            origin = suite_origin(suite_named(suite), self._source_of(implementation), folder)
            options = Options(
                mutants=tuple(filter(None, mutant.split("+"))),
                faults=faults,
                nodes=nodes,
                runs=self._runs or runs,
                seed=self._seed,
                fences=determinism,
                engine=create_executor("inline" if jobs == 1 else "local", jobs=jobs),
                store=Store(self._store),
            )
            result = run_suite(origin, options, only=_names(claims), skip=_names(skip), tier=tier)
        except UpheldError as error:
            raise pytest.fail.Exception(f"upheld: {error}", pytrace=False) from None
        if result.verdict != expect:
            pytest.fail(render_text([render_suite(result, has_hints=False)]), pytrace=False)
        return result

    def _source_of(self, implementation: Any) -> str:
        """Return the `file.py:Name` or `module:Name` under which other processes and a replay find the object."""
        if isinstance(implementation, str | Path):
            return str(implementation)
        imported = [value for value in vars(self._module).values() if isinstance(value, ModuleType)]
        defining = (
            sys.modules.get(getattr(implementation, "__module__", "")) if isinstance(implementation, type) else None
        )
        for module in filter(None, (defining, self._module, *imported)):
            for name, value in vars(module).items():
                if value is implementation:
                    is_installed = module.__package__ and module is not self._module
                    return f"{module.__name__ if is_installed else module.__file__}:{name}"
        raise UsageError(
            "the implementation must have a name at the top level of a module, so that a failure can be replayed; "
            "assign it to a variable outside the test function"
        )


def _names(given: str | Collection[str]) -> Collection[str]:
    return (given,) if isinstance(given, str) else given
