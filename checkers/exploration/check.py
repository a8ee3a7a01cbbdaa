"""Model checking of a protocol's invariants, refinement and liveness properties, with one verdict for each."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from ...specs.protocols.rules import Rules
from ..verdict import Verdict
from .explore import ExplorationResult, ProgressCallback, explore
from .goals import check_goals
from .itf import to_itf
from .refinement import with_refinement_check
from .verdicts import invariant_verdict


@dataclass(frozen=True, kw_only=True)
class CheckOptions:
    """The properties to check, and the limits of each check.

    Attributes:
        refinement: Whether to check that the protocol refines its abstraction.
        liveness: Whether to check the liveness properties.
        fingerprints: Whether to store 64-bit fingerprints instead of states.
        symmetric: Whether to apply symmetry reduction.
        states_max: The state limit of each search, or None.
        timeout_s: The time limit of each check in seconds, or None.
        jobs: The number of processes.
    """

    refinement: bool = False
    liveness: bool = False
    fingerprints: bool = False
    symmetric: bool = False
    states_max: int | None = None
    timeout_s: float | None = None
    jobs: int = 1


@dataclass(frozen=True, kw_only=True)
class PropertyResult:
    """The result of checking one property.

    Attributes:
        about: `invariants`, `refinement`, or the name of a liveness property.
        verdict: The verdict.
        run: A counterexample in the Informal Trace Format, or None.
    """

    about: str
    verdict: Verdict
    run: dict[str, Any] | None = None


def check(rules: Rules, options: CheckOptions, on_progress: ProgressCallback | None = None) -> Iterator[PropertyResult]:
    """Yield each result as soon as it is known. Liveness is checked only if the invariants hold."""
    safety = _check_invariants("invariants", rules, options, on_progress)
    if rules.invariants or not (options.liveness and rules.goals):
        yield safety
    if options.refinement:
        yield _check_invariants("refinement", with_refinement_check(rules), options, on_progress)
    if options.liveness:
        yield from _check_liveness(rules, options, safety.verdict)


def _check_invariants(
    about: str, rules: Rules, options: CheckOptions, on_progress: ProgressCallback | None
) -> PropertyResult:
    explored: ExplorationResult = explore(
        rules,
        fingerprints=options.fingerprints,
        symmetric=options.symmetric,
        states_max=options.states_max,
        timeout_s=options.timeout_s,
        on_progress=on_progress,
        jobs=options.jobs,
    )
    run = to_itf(explored.run, about=f"{explored.broken} does not hold") if explored.run else None
    return PropertyResult(about=about, verdict=invariant_verdict(rules, explored), run=run)


def _check_liveness(rules: Rules, options: CheckOptions, safety: Verdict) -> Iterator[PropertyResult]:
    results = check_goals(rules, safety=safety, states_max=options.states_max, timeout_s=options.timeout_s)
    return (PropertyResult(about=each.name, verdict=each.verdict, run=each.run) for each in results)
