"""The `conform` fixture, which runs a conformance suite in a test."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any

from ..claims.conformance.catalog import suite_named
from ..claims.conformance.loading import program_origin, suite_origin
from ..claims.suite_runs import SuiteResult, run_suite
from ..harness.plan import Fences
from ..harness.services.machines.host import close_servers
from ..histories.errors import UsageError
from ..histories.text import as_names
from ..reports.conformance import render_suite
from ..reports.diagnosis import format_exceptions
from ..usercode.naming import source_of
from .keywords import CampaignFixture, warn_of_absent, warn_of_exceptions
from .saved_failures import SavedFailures

__all__ = ["Conform"]


class Conform(CampaignFixture):
    """The `conform` fixture: `conform("raft", MyRaft)`. File names are relative to the test's `module`."""

    def __init__(self, module: ModuleType, store: Path, seed: int | None, runs: int | None) -> None:
        super().__init__(store, seed, runs)
        self._folder = Path(module.__file__ or "").parent

    def __call__(  # the options of `upheld conform`
        self,
        suite: str,
        implementation: Any = None,
        *,
        bin: str | Path | Sequence[str] | None = None,  # noqa: A002  # the name of the option
        tier: str | None = None,
        claims: str | Collection[str] = (),
        skip: str | Collection[str] = (),
        nodes: int | None = None,
        mutant: str = "",
        determinism: Fences = "strict",
        undecided: str = "fail",
        known: str | Collection[str] = (),
        exitfirst: bool = False,
        **keywords: Any,
    ) -> SuiteResult:
        """Run a suite, and fail the test unless its verdict is the expected one.

        Args:
            suite: The name of the suite.
            implementation: A node class, an `Implementation`, a `Service` or a CRDT adapter that has a name at the top level of a
                module. Or the text `file.py`, `file.py:Name` or `module:Name`, relative to the test's directory.
            bin: In place of `implementation`, the command of a program, which runs in the test's directory.
            tier: The only tier to test. With `white-box`, a missing note fails the test.
            claims: The claims to test. Default: all that apply.
            skip: The claims to leave out.
            nodes: The cluster size. Default: random for each run.
            mutant: The name of a mutant to apply, or several joined by `+`.
            determinism: `strict`, or `virtual` for code that calls the system clock or RNG.
            undecided: `accept` is the same as `accept="all"`.
            known: The ids of known failures, or patterns. Their runs are set aside.
            exitfirst: Whether to stop at the first failure.
            **keywords: The fields of `upheld.testing.keywords.Keywords`. `runs` counts the conclusive runs of a claim.

        Returns:
            The result, which has the fields of `upheld conform --json`.
        """
        __tracebackhide__ = True
        with self._testing(keywords) as (shared, control):
            if (implementation is None) == (bin is None):
                raise UsageError('pass either an implementation or a program, as in conform("raft", bin="./node")')
            if bin is None:
                origin = suite_origin(suite_named(suite), _source_of(implementation), self._folder)
            else:
                origin = program_origin(suite_named(suite), [str(bin)] if isinstance(bin, Path) else bin, self._folder)
            options = shared.simulator_options(
                control,
                undecided,
                mutant,
                nodes=nodes,
                fences=determinism,
                known=as_names(known),
                exits_first=exitfirst,
            )
            saved = SavedFailures(shared, origin, tier, claims, skip, nodes, mutant, determinism, known=options.known)
            try:
                saved.replay(control)
                result = run_suite(origin, options, only=as_names(claims), skip=as_names(skip), tier=tier)
            finally:
                close_servers()
            saved.add_distinct(result.failures)
            warn_of_absent(result.known_absent)
            shared.conclude(control, result.verdict, lambda: render_suite(result, in_test=True))
        warn_of_exceptions(format_exceptions(result))
        return result


def _source_of(implementation: Any) -> str:
    """Return the `file.py:Name` or `module:Name` under which other processes and a replay find the object."""
    if source := str(implementation) if isinstance(implementation, str | Path) else source_of(implementation):
        return source
    raise UsageError(
        "the implementation must have a name at the top level of a module, so that a failure can be replayed; "
        "assign it to a variable outside the test function"
    )
