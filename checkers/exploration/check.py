"""Model checking of a protocol's invariants, refinement and liveness properties, with one verdict for each."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from ...specs.protocols.rules import Goal, Rules
from ..time_limit import TimeUp, time_limit
from ..verdict import Undecided, Upheld, Verdict
from .explore import ExplorationResult, ProgressCallback, explore
from .graph import build_graph
from .itf import to_itf
from .liveness import find_lasso
from .refinement import with_refinement_check
from .verdicts import CHECKER, invariant_verdict, liveness_verdict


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


NOT_SAFE: Final = "liveness is checked only if there is at least one invariant and all invariants are upheld"


def check(rules: Rules, options: CheckOptions, on_progress: ProgressCallback | None = None) -> Iterator[PropertyResult]:
    """Yield each result as soon as it is known. Liveness is checked only if the invariants hold."""
    safety = _check_invariants("invariants", rules, options, on_progress)
    yield safety
    if options.refinement:
        yield _check_invariants("refinement", with_refinement_check(rules), options, on_progress)
    for goal in rules.goals if options.liveness else ():
        yield _check_liveness(goal, rules, options, is_safe=isinstance(safety.verdict, Upheld))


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


def _check_liveness(goal: Goal, rules: Rules, options: CheckOptions, *, is_safe: bool) -> PropertyResult:
    if not is_safe:
        return PropertyResult(about=goal.name, verdict=Undecided(NOT_SAFE, checker=CHECKER))
    try:
        with time_limit(options.timeout_s):
            graph = build_graph(rules)
            lasso = find_lasso(rules, graph, goal)
    except TimeUp:
        reason = f"the liveness check timed out after {options.timeout_s:g} s"
        return PropertyResult(about=goal.name, verdict=Undecided(reason, checker=CHECKER))
    run = to_itf(lasso.run, about=f"{goal.name} never holds", back_to=lasso.back_to) if lasso else None
    return PropertyResult(about=goal.name, verdict=liveness_verdict(goal, lasso, len(graph.states)), run=run)
