"""Model checking of a protocol's invariants, refinement and liveness properties, with one verdict for each."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from ...specs.protocols.initial import TooManyInitialStates
from ...specs.protocols.rules import Rules, SpecStep, rules_of
from ...usercode.time_limits import TimeUp, time_limit
from ..verdict import Refuted, Undecided, Upheld, Verdict
from .coverage import remarks_on, remarks_on_skipped
from .explore import ExplorationResult, ProgressCallback, explore
from .goals import check_goals, skip_goals
from .itf import to_itf
from .refinement import with_refinement_check
from .result import DEADLOCK_DESCRIPTION
from .run import Behavior
from .simulate import Simulation, simulate
from .start import remark_on_start, start_after
from .verdicts import CHECKER, evidence_of, invariant_verdict, with_remarks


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
        deadlock: Whether a deadlock refutes. By default it does if the protocol has final states.
        simulation: The random runs to take instead of visiting all states, or None.
        accept: The names of the unchecked coverage entries that the user accepts.
        start: The steps to the state in which the search begins. `rules_within_limits` replays them.
    """

    refinement: bool = False
    liveness: bool = False
    fingerprints: bool = False
    symmetric: bool = False
    states_max: int | None = None
    timeout_s: float | None = None
    jobs: int = 1
    deadlock: bool | None = None
    simulation: Simulation | None = None
    accept: tuple[str, ...] = ()
    start: Sequence[SpecStep] = ()


@dataclass(frozen=True, kw_only=True)
class PropertyResult:
    """The result of checking one property.

    Attributes:
        about: `invariants`, `refinement`, or the name of a liveness property.
        verdict: The verdict.
        run: A counterexample in the Informal Trace Format, or None.
        deadlock: A run to a deadlock, whether or not it refutes, or None.
    """

    about: str
    verdict: Verdict
    run: dict[str, Any] | None = None
    deadlock: Behavior | None = None

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return bool(self.verdict)


NOT_SAFE: Final = "liveness is checked only if the invariants are upheld"


def rules_within_limits(protocol: Any, options: CheckOptions) -> Rules | PropertyResult:
    """Return the rules of a protocol, or an undecided result if listing its initial states reaches a limit."""
    try:
        with time_limit(options.timeout_s):
            return start_after(rules_of(protocol, states_max=options.states_max), options.start)
    except TooManyInitialStates:
        advice = "" if options.simulation else ", or raise --states"
        reason = f"there are more than {options.states_max:,} initial states; lower --bounds{advice}"
    except TimeUp:
        reason = (
            f"listing the initial states timed out after {options.timeout_s:g} s; lower --bounds, or raise --timeout"
        )
    nothing = ExplorationResult(states=0, generated=0, depth=0, fired={}, runs=0 if options.simulation else None)
    verdict = Undecided(reason, checker=CHECKER, method="listing the initial states", evidence=evidence_of(nothing, 0))
    return PropertyResult(about="invariants", verdict=verdict)


def check(rules: Rules, options: CheckOptions, on_progress: ProgressCallback | None = None) -> Iterator[PropertyResult]:
    """Yield each result as soon as it is known. Liveness is checked only if the invariants hold.

    A protocol with neither invariants nor a deadlock check has no result for them if it has other results. The first of
    those then carries the coverage.
    """
    refining = with_refinement_check(rules) if options.refinement else None
    explored = _search(rules, options, on_progress)
    skipped = [
        *remarks_on_skipped(
            rules, liveness=options.liveness, refinement=options.refinement, is_simulated=explored.runs is not None
        )
    ]
    safety = _result("invariants", rules, explored, options)
    has_others = options.refinement or (options.liveness and bool(rules.goals))
    is_empty = not rules.invariants and explored.deadlock_mode != "refute" and not explored.cut_short
    others = _check_others(
        rules, refining, options, on_progress, is_safe=is_empty or isinstance(safety.verdict, Upheld)
    )
    if has_others and is_empty:
        safety = replace(next(others), deadlock=safety.deadlock)
        skipped[:0] = remarks_on(rules, explored)
    if isinstance(safety.verdict, Refuted):
        skipped = [each._replace(note="") for each in skipped]
    if options.start:
        skipped.append(remark_on_start(options.start))
    yield replace(safety, verdict=with_remarks(safety.verdict, skipped, accept=options.accept))
    yield from others


def _check_others(
    rules: Rules, refining: Rules | None, options: CheckOptions, on_progress: ProgressCallback | None, *, is_safe: bool
) -> Iterator[PropertyResult]:
    if refining is not None:
        explored = _search(refining, replace(options, deadlock=False), on_progress)
        explored = replace(explored, deadlock_run=None)  # the search for the invariants has reported it
        result = _result("refinement", refining, explored, options)
        yield replace(result, verdict=replace(result.verdict, notes=()))
    if options.liveness:
        goals = check_goals(rules, states_max=options.states_max, timeout_s=options.timeout_s)
        for name, verdict, run in goals if is_safe else skip_goals(rules, NOT_SAFE):
            yield PropertyResult(about=name, verdict=verdict, run=run)


def _search(rules: Rules, options: CheckOptions, on_progress: ProgressCallback | None) -> ExplorationResult:
    if options.simulation is not None:
        return simulate(
            rules, options.simulation, timeout_s=options.timeout_s, on_progress=on_progress, deadlock=options.deadlock
        )
    explored = explore(
        rules,
        fingerprints=options.fingerprints,
        symmetric=options.symmetric,
        states_max=options.states_max,
        timeout_s=options.timeout_s,
        on_progress=on_progress,
        jobs=options.jobs,
        deadlock=options.deadlock,
    )
    if not explored.cut_short:
        return explored
    limit = "--states" if options.states_max is not None and explored.states > options.states_max else "--timeout"
    advice = f"lower --bounds, raise {limit}, or search random runs with --simulate"
    return replace(explored, cut_short=f"{explored.cut_short}; {advice}")


def _result(about: str, rules: Rules, explored: ExplorationResult, options: CheckOptions) -> PropertyResult:
    description = DEADLOCK_DESCRIPTION if explored.is_deadlocked else f"{explored.broken} does not hold"
    return PropertyResult(
        about=about,
        verdict=invariant_verdict(rules, explored, accept=options.accept),
        run=to_itf(explored.run, about=description) if explored.run else None,
        deadlock=explored.deadlock_run,
    )
