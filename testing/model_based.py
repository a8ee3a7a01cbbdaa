"""The `spec_test` fixture, which tests an implementation against a specification."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import pytest

from ..checkers.verdict import Refuted, verdict_name
from ..harness.model_based.check import check_implementation
from ..harness.model_based.world import SpecTestResult
from ..histories.errors import UpheldError, UsageError
from ..reports.model_based import render_spec_test
from .campaign import render_text

__all__ = ["SpecTest"]

_FAILURES: Final = ("mismatch", "refused", "raised", "exited", "timed-out")
_PROGRAMMING_ERROR: Final = re.compile(
    r"\b(Name|UnboundLocal|Attribute|Type|Import|ModuleNotFound|NotImplemented|Reference|Syntax)Error\b"
)


class SpecTest:
    """The `spec_test` fixture: `spec_test(SPEC, Driver)`.

    Args:
        folder: The directory of the test file. File names are relative to it, and a command runs in it.
        store: The directory in which to save failures.
        seed: The default seed of random behaviors.
        runs: If not None, overrides the number of random behaviors of every call.
    """

    def __init__(self, folder: Path, store: Path, seed: int, runs: int | None) -> None:
        self._folder, self._store, self._seed, self._runs = folder, store, seed, runs

    def __call__(
        self,
        specification: Any,
        driver: Callable[..., Any] | str | Path | None = None,
        *,
        expect: str = "upheld",
        **options: Any,
    ) -> SpecTestResult:
        """Play the behaviors of a specification, and fail the test unless the verdict is the expected one.

        Args:
            specification: A Python specification, ITF traces or a TLC graph.
            driver: The class of a Python driver, or a function that creates one. Omit it if you pass `command`.
            expect: `upheld`, or `refuted` to show that the specification catches a bug. A failure that looks like a
                mistake in the driver counts only if you name its kind instead, such as `raised` or `mismatch`.
            options: The other arguments of `upheld.model_based.check_implementation`, such as `command` or `bounds`.
        """
        __tracebackhide__ = True
        options = {"folder": self._folder, "store": self._store, **options}
        if options.get("paths") == "random":
            options = {"seed": self._seed, **options, "behaviors": self._runs or options.get("behaviors")}
        try:
            if expect not in {"upheld", "refuted", *_FAILURES}:
                raise UsageError(f"expect must be 'upheld', 'refuted' or one of {', '.join(_FAILURES)}, got {expect!r}")
            result = check_implementation(specification, driver, **options)
        except UpheldError as error:
            raise pytest.fail.Exception(f"upheld: {error}", pytrace=False) from None
        if (heading := _unexpected(result, expect)) is not None:
            pytest.fail(heading + render_text([render_spec_test(result)]), pytrace=False)
        return result


def _unexpected(result: SpecTestResult, expect: str) -> str | None:
    """Return None if the result is the expected one, and otherwise the text to print before it."""
    verdict = result.verdict
    if expect == "upheld":
        return None if verdict_name(verdict) == expect else ""
    if not isinstance(verdict, Refuted):
        return "expected the implementation to be refuted:\n"
    kind = verdict.anomaly.kind
    if expect != "refuted":
        return None if kind == expect else f"expected a failure of the kind {expect!r}, got {kind!r}:\n"
    if result.counterexample and len(result.counterexample.steps) == 1:
        sign = "before the first step"
    elif kind in {"raised", "exited"} and (error := _PROGRAMMING_ERROR.search("\n".join(verdict.anomaly.explanation))):
        sign = f"with {error[0]}"
    else:
        return None
    return (
        f"the test failed {sign}, which suggests a mistake in the driver; if this is the bug, pass expect={kind!r}:\n"
    )
