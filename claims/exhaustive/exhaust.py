"""Model checking of one scope, and the resulting verdict for each claim."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

import msgspec

from ...checkers.traces.refines import mappings_of
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, most_severe_name
from ...harness.campaigns.checking import count_at_risk
from ...harness.campaigns.handler_errors import expects_errors
from ...harness.campaigns.store import Store
from ...harness.exhaustive.lockstep import LockStep
from ...harness.exhaustive.observer import describe_checker_error
from ...harness.exhaustive.replay import evidence_of, run_schedule
from ...harness.exhaustive.schedule import Move
from ...harness.exhaustive.search import ScheduleError, ScheduleSearch, SearchOptions, search
from ...harness.plan import plain
from ...histories.coverage import Coverage
from ...histories.evidence import Evidence
from ...histories.truth import require_upheld
from ..action_coverage import action_entries, field_entries
from ..claim import Claim
from ..outcomes import result_of_verdict
from ..registry import load
from ..results import ClaimResult, explain_claims
from .counterexample import check_schedule, save_counterexample, save_schedule_error
from .scoping import SearchProblem, trials_of
from .stored import SearchedCode, StoredSearch

WITNESSES_MAX: Final = 1000
"""Maximum number of schedules sampled to find one that puts a claim at risk."""

REFINEMENT_WITNESSES: Final = 50
"""Number of schedules that must uphold a `Refines` claim. One may lack the note that reveals a misspelled field."""


class ExhaustResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of model checking one scope.

    Attributes:
        system: The name of the system.
        variant: The variant that was searched.
        mutants: The mutants that were applied.
        scope: The name of the scope.
        seed: The seed of the plan.
        bounds: The bounds in effect, by name.
        operations: The clients' operations, as JSON values.
        settings: The settings that differ from the variant's defaults.
        states: The number of states found.
        steps: The number of steps tried.
        depth: The number of steps to the last state found.
        is_reduced: Whether equivalent schedules were skipped.
        is_complete: Whether all states were visited.
        cut_short: The limit that ended the search, or "".
        reached: The bounds that prevented some step.
        claims: One result per checked claim.
        left_out: The ids of the claims that were not checked.
        schedule: The shortest schedule that refutes a claim.
        notes: Exceptions raised in handlers, and other caveats.
    """

    system: str
    variant: str
    mutants: tuple[str, ...]
    scope: str
    seed: int
    bounds: dict[str, int]
    operations: list[dict[str, Any]]
    settings: dict[str, Any]
    states: int
    steps: int
    depth: int
    is_reduced: bool
    is_complete: bool
    cut_short: str
    reached: list[str]
    claims: list[ClaimResult]
    left_out: tuple[str, ...]
    schedule: tuple[Move, ...]
    notes: list[str]

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return require_upheld(self.verdict, *explain_claims(self.claims, self.verdict))

    @property
    def verdict(self) -> str:
        """The most severe verdict of any claim."""
        return most_severe_name(row.verdict for row in self.claims)

    def to_stored(self, sources: SearchedCode, command: str = "") -> StoredSearch:
        """Return the decided verdicts in the form in which they are stored."""
        return StoredSearch(
            system=self.system,
            variant=self.variant,
            scope=self.scope,
            bounds=self.bounds,
            states=self.states,
            verdicts={row.id: row.verdict for row in self.claims if row.verdict != "undecided"},
            replay=next((row.replay for row in self.claims if row.replay), None),
            command=command,
            sources=sources,
        )


def exhaust(problem: SearchProblem, options: SearchOptions, store: Store) -> ExhaustResult:
    """Search until all states are visited or a claim is refuted. A counterexample is rerun and saved in the store.

    Raises:
        UsageError: The system misuses the node interface, or a handler or trace mapping raises a programming error.
        NondeterministicRun: The system behaves in two ways in the same state.
    """
    plan, defaults = problem.plan, problem.system.variant(problem.plan.variant).settings
    options = replace(options, stops_at_errors=not expects_errors(plan, load(problem.origin).traits))
    checkers = {each.id: trials_of(each).checker for each in problem.claims}
    try:
        explored = search(plan, problem.system, problem.bounds, checkers, options)
        if _needs_thorough_search(problem, _failing_schedule(explored)):
            explored = search(plan, problem.system, problem.bounds, checkers, replace(options, is_thorough=True))
    except ScheduleError as error:
        save_schedule_error(problem, error, store)
        raise
    schedule = _failing_schedule(explored)
    refuted = save_counterexample(problem, schedule, store, options.control) if explored.is_refuted else {}
    verdicts = _verdicts(problem, explored)
    return ExhaustResult(
        system=plan.system,
        variant=plan.variant,
        mutants=plan.mutants,
        scope=problem.scope,
        seed=plan.seed,
        bounds=problem.all_bounds,
        operations=list(msgspec.to_builtins(plan.operations, enc_hook=plain)),
        settings={name: value for name, value in plan.settings.items() if defaults.get(name) != value},
        states=explored.states,
        steps=explored.steps,
        depth=explored.depth,
        is_reduced=options.reduces,
        is_complete=not (explored.is_refuted or explored.cut_short),
        cut_short=explored.cut_short,
        reached=[name for name in problem.all_bounds if name in explored.space.reached],
        claims=[
            refuted[each.id] if each.id in refuted else _result(each, verdicts[each.id], problem, explored)
            for each in problem.claims
        ],
        left_out=problem.left_out,
        schedule=schedule,
        notes=list(_notes(explored)),
    )


def _failing_schedule(explored: ScheduleSearch) -> tuple[Move, ...]:
    return tuple(transition.move for transition in explored.path(explored.states - 1)) if explored.is_refuted else ()


def _needs_thorough_search(problem: SearchProblem, schedule: tuple[Move, ...]) -> bool:
    """Return whether `schedule` may have failed only because the search placed unlogged steps as late as possible."""
    if not schedule or not any(mappings_of(trials_of(claim).checker) for claim in problem.claims):
        return False
    run, _ = run_schedule(msgspec.structs.replace(problem.plan, schedule=schedule), problem.system)
    return not any(isinstance(check_schedule(claim, run.evidence), Refuted) for claim in problem.claims)


def _result(claim: Claim, verdict: Verdict, problem: SearchProblem, explored: ScheduleSearch) -> ClaimResult:
    """Return the result of a claim that no state refutes. After a complete search it lists the actions taken."""
    result = result_of_verdict(claim, problem.plan.system, problem.plan.variant, verdict)
    followed = [each for name, each in explored.space.observers if name == claim.id and isinstance(each, LockStep)]
    if not followed or explored.is_refuted or explored.cut_short:
        return result
    steps = dict.fromkeys(sorted(action for each in followed for action in each.actions), 0)
    fields: Counter[str] = Counter()
    for each in followed:
        fields.update(each.fields_compared())
    return msgspec.structs.replace(result, coverage=Coverage((*action_entries(claim, steps), *field_entries(fields))))


def _verdicts(problem: SearchProblem, explored: ScheduleSearch) -> dict[str, Verdict]:
    """Return the verdicts of the claims that no state refutes.

    A claim is upheld only if some schedule puts it at risk.
    """
    if explored.is_refuted or explored.cut_short:
        return dict.fromkeys(
            problem.plan.claims, Undecided(explored.cut_short or "the search stopped at a violation of another claim")
        )
    if "PanicException" in explored.space.error_types and not problem.plan.mutants:
        return dict.fromkeys(problem.plan.claims, Undecided("native code panicked in a handler; see the notes"))
    reasons = explored.space.undecided_reasons
    return {
        claim.id: Undecided(reasons[claim.id]) if claim.id in reasons else _sampled_verdict(claim, problem, explored)
        for claim in problem.claims
    }


def _sampled_verdict(claim: Claim, problem: SearchProblem, explored: ScheduleSearch) -> Verdict:
    """Check complete schedules until enough of them put the claim at risk, or one has unchecked input or an exception."""
    is_refinement = bool(mappings_of(trials_of(claim).checker))
    witnesses, vacuous_reason, undecided = 0, "", None
    for evidence in _sample_schedules(problem, explored):
        if not count_at_risk(claim.id, claim.antecedent, evidence):
            continue
        try:
            verdict = trials_of(claim).checker(evidence)
        except Exception as error:  # noqa: BLE001  # the checker may require a timed run
            return Undecided(describe_checker_error(error, claim.id))
        match verdict:
            case Upheld():
                witnesses += 1
            case Refuted():
                return Undecided("its checker refutes a complete schedule that it accepted step by step")
            case Undecided(reason, is_vacuous=True):
                vacuous_reason = vacuous_reason or reason
            case Undecided(reason):
                if verdict.coverage.unchecked:
                    return Undecided(reason)
                undecided = undecided or Undecided(reason)
        if witnesses >= (REFINEMENT_WITNESSES if is_refinement else 1):
            break
    if witnesses:
        return Upheld(method=f"all {explored.states:,} states")
    advice = f" ({vacuous_reason}); correct that, or" if is_refinement and vacuous_reason else ";"
    return undecided or Undecided(
        f"no state refutes it, but no schedule was found that puts it at risk{advice} raise --bounds", is_vacuous=True
    )


def _sample_schedules(problem: SearchProblem, explored: ScheduleSearch) -> Iterator[Evidence]:
    """Yield an even sample of schedules, from the longest to the shortest."""
    for state in range(explored.states - 1, -1, -(explored.states // WITNESSES_MAX + 1)):
        yield evidence_of(
            problem.plan,
            [
                explored.space.started.observations,
                *(transition.reaction.observations for transition in explored.path(state)),
            ],
        )


def _notes(explored: ScheduleSearch) -> Iterator[str]:
    if any(each.is_opaque for each in explored.space.automata):
        yield "a node or client holds an object that cannot be inspected, so its states were never merged"
    yield from (f"a handler raised {finding}" for finding in sorted(explored.space.findings))
