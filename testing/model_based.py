"""The `spec_test` fixture, which tests an implementation against a specification."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final

from ..checkers.verdict import Refuted, verdict_name
from ..harness.campaigns.source import code_digest
from ..harness.model_based.check import check_implementation
from ..harness.model_based.world import SpecTestResult
from ..histories.errors import UpheldError, UsageError
from ..histories.text import as_names
from ..reports.model_based import render_spec_test
from ..usercode.loading import split_source
from ..usercode.naming import source_of
from .keywords import NO_MEMORY_LIMIT, NO_TIMED_SEARCH, VERDICTS, CampaignFixture, conclude, take_keywords
from .saved_failures import SavedFailures

__all__ = ["SpecTest"]

_FAILURES: Final = ("mismatch", "refused", "raised", "exited", "timed-out")
_PROGRAMMING_ERROR: Final = re.compile(
    r"\b(Name|UnboundLocal|Attribute|Type|Import|ModuleNotFound|NotImplemented|Reference|Syntax)Error\b"
)
_REFUSED: Final = {
    "search_for": NO_TIMED_SEARCH,
    "memory": NO_MEMORY_LIMIT,
    "jobs": "the behaviors are played in order through one driver",
    "faults": "only the actions of the specification are played; model a fault as an action",
    "keep_going": "the first failure decides the test's only verdict",
}


class SpecTest(CampaignFixture):
    """The `spec_test` fixture: `spec_test(SPEC, Driver)`. File names are relative to `folder`, where a command runs.

    Pass `expect="refuted"` to show that a bug is caught. A failure looks like a mistake in the driver if it comes before
    the first step, or is an exception such as `NameError`, `AttributeError` or `TypeError`. Such a failure does not
    satisfy `refuted`. If it is the bug, expect its kind instead: `mismatch`, `refused`, `raised`, `exited` or
    `timed-out`.

    The other arguments are those of `upheld.model_based.check_implementation`, as in `spec_test("bank.py",
    command=["python3", "serve.py"], paths="random")` or `spec_test("graph.dot", Driver, labels=function)`.
    """

    def __init__(self, folder: Path, store: Path, seed: int, runs: int | None) -> None:
        super().__init__(store, seed, runs)
        self._folder = folder

    def __call__(
        self, specification: Any, driver: Callable[..., Any] | str | Path | None = None, **options: Any
    ) -> SpecTestResult:
        """Play the behaviors of a specification, and fail the test unless the verdict is the expected one.

        Args:
            specification: A Python specification, ITF traces or a TLC graph.
            driver: The class of a Python driver, or a function that creates one. Omit it if you pass `command`.
            options: The fields of `upheld.testing.keywords.Keywords`, and the other arguments of
                `upheld.model_based.check_implementation`, such as `command` or `bounds`. `runs` is the same as
                `behaviors`. A failure that looks like a mistake in the driver counts only if `expect` names its kind,
                such as `raised` or `mismatch`, instead of `refuted`.
        """
        __tracebackhide__ = True
        given = take_keywords(options)
        with self._testing(given, (*VERDICTS, *_FAILURES), **_REFUSED) as (shared, control):
            if "runs" in given and "behaviors" in options:
                raise UsageError("runs and behaviors are two names of one number; pass only one of them")
            is_random = options.get("paths") == "random"  # other paths refuse a seed and runs, so they get no defaults
            seed, runs = (shared.seed, shared.runs) if is_random else (given.get("seed"), given.get("runs"))
            digest = self._digest_of(specification)  # a saved behavior has the states that the old one expected
            saved = SavedFailures(shared, digest, driver, options)
            if digest:
                saved.replay(control)
            result = check_implementation(
                specification,
                driver,
                **{"folder": self._folder, **options, "behaviors": runs or options.get("behaviors")},
                seed=seed,
                accept=as_names(shared.accept),
                store=shared.store,
                control=control,
            )
            saved.add([result.folder])
            conclude(control, _unexpected(result, shared.expect), lambda: render_spec_test(result))
        return result

    def _digest_of(self, specification: Any) -> str:
        """Return the name and a digest of a specification that is a Python object or one file, and otherwise ""."""
        source = str(specification) if isinstance(specification, str | Path) else source_of(specification)
        file = self._folder / split_source(source)[0]
        with suppress(OSError, UpheldError):
            if file.is_file():
                digest = code_digest([str(file)]) if file.suffix == ".py" else blake2b(file.read_bytes()).hexdigest()
                return f"{source} {digest}"
        return ""


def _unexpected(result: SpecTestResult, expect: str) -> str:
    """Return "" if the result is the expected one, and otherwise the text to print before it."""
    verdict = result.verdict
    if expect == "upheld":
        return "" if verdict_name(verdict) == expect else f"expected upheld, got {verdict_name(verdict)}:"
    if not isinstance(verdict, Refuted):
        return "expected the implementation to be refuted:"
    kind = verdict.anomaly.kind
    if expect != "refuted":
        return "" if kind == expect else f"expected a failure of the kind {expect!r}, got {kind!r}:"
    if result.counterexample and len(result.counterexample.steps) == 1:
        sign = "before the first step"
    elif kind in {"raised", "exited"} and (error := _PROGRAMMING_ERROR.search("\n".join(verdict.anomaly.explanation))):
        sign = f"with {error[0]}"
    else:
        return ""
    return f"the test failed {sign}, which suggests a mistake in the driver; if this is the bug, pass expect={kind!r}:"
