"""The search near a saved schedule that now passes: the same steps with other seeds, then other schedules."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable, Sequence
from functools import partial
from itertools import count
from typing import Final

from msgspec.structs import replace

from ...checkers.verdict import Upheld, most_severe
from ...harness.campaigns.checking import count_at_risk
from ...harness.campaigns.nearby import NOT_AT_RISK, Attempt, NearbyResult, SearchBudget, search_nearby, variations
from ...harness.campaigns.store import Store
from ...harness.exhaustive.replay import UntimedCluster, run_schedule
from ...harness.exhaustive.schedule import Move, ScheduleBounds, ScheduledPlan
from ...harness.exhaustive.search import SearchOptions
from ...harness.guards import determinism_guards
from ...harness.modules import names_built_in, split_origin
from ...harness.plan import Expectation
from ...harness.randomness import SeededRng, stream
from ...harness.simulator.run import Run
from ...harness.system import System
from ...harness.world import ReplayOptions
from ...platforms import shell
from ...usercode.ownership import display_path
from ...usercode.stopping import RunControl
from ..claim import Claim
from ..results import ClaimResult
from .counterexample import check_schedule, save_counterexample
from .exhaust import exhaust
from .scoping import SearchProblem

SEEDS_BUDGET: Final = SearchBudget(runs=30, events=10_000)
STATES_MIN: Final = 10_000
STATES_MAX: Final = 200_000
"""Between these limits, model checking ends once it has covered schedules one step longer than the saved one."""

ADDED_STEPS: Final = 300
LOCAL_STEP_ODDS: Final = (4, 16, 64)
"""While messages are in flight, one in this many steps of a longer schedule is a timer, an operation or a crash."""


def describe_problem(run: Run, system: System, origin: str, claims: Sequence[Claim], name: str) -> SearchProblem:
    """Return the search for a schedule like that of the run which refutes one of the claims, and is saved as `name`."""
    assert isinstance(run.plan, ScheduledPlan), "the run must have a schedule"
    return SearchProblem(
        system=system,
        origin=origin,
        scope="nearby",
        plan=replace(run.plan, claims=tuple(each.id for each in claims), expect=Expectation(), schedule=()),
        bounds=_bounds_of(run.plan, run.messages),
        claims=tuple(claims),
        left_out=(),
        run_name=name,
    )


def search_near_schedule(problem: SearchProblem, schedule: tuple[Move, ...], options: ReplayOptions) -> NearbyResult:
    """Search the schedules near this one."""
    plan = replace(problem.plan, schedule=schedule)
    store, control = Store(options.store), options.control or RunControl()
    seeds = _search_plans(problem, variations(plan, keeps_times=True), store, control)
    if seeds.verdict == "refuted":
        return seeds

    def is_enough(states: int, depth: int) -> bool:
        return states >= STATES_MIN and depth > len(plan.schedule) + 1

    searched = exhaust(problem, SearchOptions(states_max=STATES_MAX, is_enough=is_enough, control=control), store)
    result = replace(seeds, states=searched.states, is_complete=searched.is_complete)
    if refuted := [row for row in searched.claims if row.verdict == "refuted"]:
        return _with_failure(result, *refuted)
    if searched.is_complete and not seeds.undecided:
        reason = next((row.reason for row in searched.claims if row.verdict == "undecided"), "")
        result = replace(result, verdict=searched.verdict, reason=reason)
    elif searched.depth > len(plan.schedule) and not (seeds.passed or seeds.undecided or control.stopped_by):
        # No schedule as short as the saved one fails, but after a fix only longer ones may put the claim at risk.
        longer = _search_plans(problem, map(partial(_continue_randomly, problem, plan), count()), store, control)
        result = replace(longer, runs=seeds.runs + longer.runs, states=result.states, is_complete=result.is_complete)
    if result.verdict == "undecided":
        return replace(result, reason=f"{result.reason}; to search all schedules: {exhaust_command(problem)}")
    return result


def _search_plans(
    problem: SearchProblem, plans: Iterable[ScheduledPlan], store: Store, control: RunControl
) -> NearbyResult:
    result, found = search_nearby([plans], partial(_attempt, problem), SEEDS_BUDGET)
    if found is None or result.verdict != "refuted":
        return result
    reseeded = dataclasses.replace(problem, plan=replace(problem.plan, seed=found.seed))
    return _with_failure(result, *save_counterexample(reseeded, found.schedule, store, control).values())


def _continue_randomly(problem: SearchProblem, plan: ScheduledPlan, number: int) -> ScheduledPlan:
    """Append random steps to a prefix of the schedule. The result has only its kinds of fault, and no more crashes."""
    rng = SeededRng(stream(plan.seed, "longer", str(number)))
    variant = problem.system.variant(plan.variant, plan.mutants)
    kinds = {"invoke", *(move.do for move in plan.schedule)} - {"crash"}
    odds = rng.choice(LOCAL_STEP_ODDS)
    with determinism_guards(plan, (variant.nodes, variant.client)):
        cluster = UntimedCluster(plan, variant)
        moves = list(filter(cluster.take, plan.schedule[: rng.between(0, len(plan.schedule))]))
        for _ in range(ADDED_STEPS):
            allowed = kinds | {"crash"} if _count_crashes(moves) < problem.bounds.crashes else kinds
            local = [move for actor in cluster.actors.values() for move in actor.moves() if move.do in allowed]
            addresses = {actor.address for actor in cluster.actors.values()}
            deliverable = [each for each in cluster.in_flight if each.to in addresses]
            if deliverable and not (local and rng.happens(1, odds)):
                stays = problem.bounds.duplicates > 0 and rng.happens(1, 4)
                move = replace(rng.choice(deliverable).delivery(), stays=stays)
            elif local:
                move = rng.choice(local)
            else:
                break
            if cluster.take(move):
                moves.append(move)
    return replace(plan, schedule=tuple(moves))


def exhaust_command(problem: SearchProblem) -> str:
    """Return the command that searches all schedules of the problem."""
    plan, (source, suffix) = problem.plan, split_origin(problem.origin)
    system = plan.system if names_built_in(problem.origin) else display_path(source) + suffix
    limits = problem.all_bounds | {"clients": max(1, problem.all_bounds["clients"])}
    bounds = ",".join(f"{name}={bound}" for name, bound in limits.items())
    words = ["upheld", "exhaust", system, "--scope", "small", "--seed", str(plan.seed), "--bounds", bounds]
    words += ["--variant", plan.variant] if plan.variant != "reference" else []
    words += ["--mutant", "+".join(plan.mutants)] if plan.mutants else []
    return shell.join([*words, *(f"--claim={claim}" for claim in plan.claims)])


def _attempt(problem: SearchProblem, plan: ScheduledPlan) -> Attempt[ScheduledPlan]:
    """Run the steps that are still possible, and return the plan that has only those."""
    run, skipped = run_schedule(plan, problem.system)
    verdicts = [check_schedule(claim, run.evidence) for claim in problem.claims]
    verdict = most_severe(verdicts, Upheld())
    is_at_risk = any(count_at_risk(claim.id, claim.antecedent, run.evidence) for claim in problem.claims)
    if isinstance(verdict, Upheld) and not is_at_risk:
        verdict = NOT_AT_RISK
    possible = tuple(move for number, move in enumerate(plan.schedule, 1) if number not in skipped)
    return Attempt(replace(plan, schedule=possible), verdict, len(plan.schedule))


def _bounds_of(plan: ScheduledPlan, messages: int) -> ScheduleBounds:
    """Return bounds with as many faults and timers as the schedule has, so that they stay within its fault budget."""
    return ScheduleBounds(
        crashes=_count_crashes(plan.schedule),
        timers=sum(move.do in {"fire", "give-up"} for move in plan.schedule),
        duplicates=sum(move.stays for move in plan.schedule),
        messages=max(ScheduleBounds().messages, 2 * messages),
    )


def _count_crashes(moves: Iterable[Move]) -> int:
    return sum(move.do == "crash" or move.crash_in_sync > 0 for move in moves)


def _with_failure(result: NearbyResult, row: ClaimResult, *_others: ClaimResult) -> NearbyResult:
    return replace(
        result, verdict="refuted", reason="", anomaly=row.anomaly, story=row.story, plan=row.plan, replay=row.replay
    )
