"""Verdicts and explanations for the liveness properties of a protocol."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from ...histories.coverage import Coverage, CoverageEntry
from ...histories.text import counted
from ...specs.protocols.rules import Goal, Rules
from ...usercode.time_limits import TimeUp, time_limit
from ..verdict import Anomaly, Undecided, Verdict, conclude, finding_fields
from .fair_cycles import FairCycles
from .graph import Graph, TooManyStates, build_graph
from .itf import to_itf
from .lasso import Lasso, first_unmet, is_counterexample
from .liveness import GoalSearch
from .run import Behavior, format_run
from .slips import NONDETERMINISM_ADVICE, rule_error, watching
from .verdicts import CHECKER

_NO_FAIRNESS: Final = (
    'the protocol assumes no fairness, so a run may stop at any point; see fair="weak" and @weak_fairness'
)


class GoalResult(NamedTuple):
    """The verdict on one liveness property, with its counterexample in the Informal Trace Format if it is refuted."""

    name: str
    verdict: Verdict
    run: dict[str, Any] | None = None

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return bool(self.verdict)


def check_goals(rules: Rules, *, states_max: int | None = None, timeout_s: float | None = None) -> Iterator[GoalResult]:
    """Yield the result for each liveness property. The state graph is built once.

    See docs/reference/spec.md.

    The properties are checked from all initial states. The whole graph is kept in memory, in one process. `--symmetry`
    and `--fingerprints` do not apply to it.

    Args:
        rules: The protocol, from `rules_of`.
        states_max: The most states that the graph may have.
        timeout_s: The time limit in seconds for building the graph, and for each property.

    Raises:
        UsageError: A property or its trigger raises an exception or returns no truth value.

    Counterexamples:
        A counterexample is a lasso: a prefix, and then a cycle that repeats forever.
    """
    if not rules.goals:
        return
    try:
        with time_limit(timeout_s):
            cycles = FairCycles(rules, build_graph(rules, states_max=states_max))
    except TooManyStates:
        yield from skip_goals(rules, f"there are more than {states_max:,} states; raise --states or lower --bounds")
        return
    except TimeUp:
        yield from skip_goals(rules, _timed_out(timeout_s))
        return
    for goal in rules.goals:
        try:
            with watching(rules), time_limit(timeout_s):
                result = _check_goal(rules, cycles, goal)
        except TimeUp:
            result = _skipped(goal, _timed_out(timeout_s))
        yield result


def skip_goals(rules: Rules, reason: str) -> Iterator[GoalResult]:
    """Yield an undecided result with this reason for each liveness property."""
    return (_skipped(goal, reason) for goal in rules.goals)


def liveness_verdict(goal: Goal, lasso: Lasso | None, states: int) -> Verdict:
    """Return the verdict on the runs within the bounds, given the result of `find_lasso` and the number of states.

    Prefer `check_goals`, which also considers runs that leave the bounds and triggers that never hold.
    """
    return _verdict(states, _anomaly(goal, lasso, show_initial=False) if lasso else None)


def _check_goal(rules: Rules, cycles: FairCycles, goal: Goal) -> GoalResult:
    graph, search = cycles.graph, GoalSearch(cycles, goal)
    show_initial = len(rules.initial_states) > 1
    if lasso := search.lasso():
        if not is_counterexample(rules, lasso, goal):
            problem = f"or an action gives different results when this run is repeated; {NONDETERMINISM_ADVICE}"
            raise rule_error(f"the liveness property {goal.name}", problem, lasso.run)
        is_fair = rules.fairness or any(action.fairness for action in rules.actions)
        verdict = _verdict(len(graph.states), _anomaly(goal, lasso, show_initial=show_initial))
        about = f"{goal.name} {'does not stay true' if goal.kind == 'eventually_always' else 'never holds'}"
        run = to_itf(lasso.run, about=about, back_to=lasso.back_to)
        return GoalResult(goal.name, verdict if is_fair else replace(verdict, notes=(_NO_FAIRNESS,)), run)
    verdict = _verdict(len(graph.states), None)
    if entry := _vacuity(goal, search, graph):
        return _undecided(goal, verdict, entry, is_vacuous=True)
    if escape := search.escape():
        reason = "no fair run within the bounds violates it, but a run leaves the bounds before it is decided"
        remedy = (
            "make the model finite without 'within', by letting the actions stop or wrap around at the limit; higher "
            "--bounds help only if the states stop growing by themselves"
        )
        return _undecided(
            goal, verdict, _unchecked(goal, reason, remedy), _format_escape(escape, show_initial=show_initial)
        )
    if search.pending.isdisjoint(search.unsatisfied):
        where = {"eventually_once": "every initial state"}.get(goal.kind, "every state")
        where += f" in which {goal.trigger} holds" if goal.trigger else ""
        verdict = replace(verdict, notes=(f"{goal.name} is already true in {where}, so no run has to wait for it",))
    if graph.exits:
        reason = "steps leave the bounds, but none while the property is open"
        entry = CoverageEntry(
            kind="state", name="out-of-bounds", treatment="ignored", reason=reason, count=len(graph.exits)
        )
        verdict = replace(verdict, coverage=Coverage((entry,)))
    return GoalResult(goal.name, verdict)


def _vacuity(goal: Goal, search: GoalSearch, graph: Graph) -> CoverageEntry | None:
    """Return the entry that says why no run could have violated the property, or None."""
    if goal.empty_domain:
        return _unchecked(goal, f"its domain {goal.empty_domain!r} is empty", "raise --bounds")
    if not search.triggered:
        reason = f"its trigger {goal.trigger or 'after'} never holds, so it could not have been refuted"
        return _unchecked(goal, reason, "check the trigger, or raise --bounds")
    if not graph.steps:
        return _unchecked(goal, "no step changes the state", "check the actions, or raise --bounds")
    return None


def _verdict(states: int, anomaly: Anomaly | None) -> Verdict:
    method = f"searching for fair cycles in {counted(states, 'state')}"
    return conclude(anomaly, checker=CHECKER, method=method, evidence={"states": states})


def _unchecked(goal: Goal, reason: str, remedy: str = "") -> CoverageEntry:
    return CoverageEntry(kind="property", name=goal.name, treatment="unchecked", reason=reason, remedy=remedy)


def _undecided(
    goal: Goal, verdict: Verdict, entry: CoverageEntry, lines: tuple[str, ...] = (), *, is_vacuous: bool = False
) -> GoalResult:
    fields = finding_fields(verdict, coverage=Coverage((entry,)))
    return GoalResult(goal.name, Undecided("\n".join((str(entry), *lines)), is_vacuous=is_vacuous, **fields))


def _skipped(goal: Goal, reason: str) -> GoalResult:
    return _undecided(goal, Undecided(reason, checker=CHECKER), _unchecked(goal, reason))


def _timed_out(timeout_s: float | None) -> str:
    return f"the liveness check timed out after {timeout_s:g} s; raise --timeout or lower --bounds"


def _format_escape(run: Behavior, *, show_initial: bool) -> tuple[str, ...]:
    return "The last step of this run leaves the bounds:", *format_run(run, show_initial=show_initial)


def _anomaly(goal: Goal, lasso: Lasso, *, show_initial: bool) -> Anomaly:
    steps, cycle = lasso.back_to, len(lasso.run.steps) - lasso.back_to
    then = f"the run repeats the last {counted(cycle, 'step')} forever" if cycle else "the run stutters forever"
    when = f"After {counted(steps, 'step')}" if steps else "From the initial state"
    summary = (inspect.getdoc(goal.holds) or f"{goal.name}.").partition("\n")[0]
    head = f"A fair run violates the liveness property: {summary} {when} {then}."
    lines = (head, *format_run(lasso.run, show_initial=show_initial), _describe_failure(goal, lasso))
    return Anomaly(kind=goal.name.partition("(")[0].replace("_", "-"), explanation=lines)


def _describe_failure(goal: Goal, lasso: Lasso) -> str:
    """Return a sentence that says in which states of the run the trigger holds and the goal does not."""
    start = _position(first_unmet(lasso, goal) or 0)
    if goal.kind == "eventually_always":
        again = "each time the cycle starts again" if len(lasso.cycle) > 1 else "stays false"
        failure = f"{goal.name} is false {_position(lasso.back_to)}, and {again}."
        return f"{goal.trigger} is true {start}. {failure}" if goal.trigger else failure
    if goal.trigger:
        return f"{goal.trigger} is true {start}, but {goal.name} is false then and in every later state."
    return f"{goal.name} is false {start} and in every later state."


def _position(steps: int) -> str:
    return f"after step {steps:,}" if steps else "in the initial state"
