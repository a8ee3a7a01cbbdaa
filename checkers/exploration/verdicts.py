"""Verdicts and explanations for the results of model checking."""

from __future__ import annotations

import inspect
from typing import Any, Final

from ...specs.protocols.rules import Goal, Rules
from ..verdict import Anomaly, Verdict, conclude
from .explore import ExplorationResult
from .lasso import Lasso
from .run import format_run

CHECKER: Final = "exploration"


def invariant_verdict(rules: Rules, explored: ExplorationResult) -> Verdict:
    """Return the verdict on the invariants for `explored`, a result of `explore(rules)`."""
    evidence = {
        "states": explored.states,
        "generated": explored.generated,
        "depth": explored.depth,
        "fired": dict(explored.fired),
    }
    return conclude(
        _invariant_anomaly(rules, explored),
        undecided_reason=explored.cut_short,
        vacuous=_vacuous_reason(rules, explored),
        checker=CHECKER,
        method=f"visiting {'' if explored.run or explored.cut_short else 'all '}{explored.states:,} states",
        evidence=evidence,
        notes=tuple(f"{name} was never enabled" for name in explored.never_fired),
    )


def liveness_verdict(goal: Goal, lasso: Lasso | None, states: int) -> Verdict:
    """Return the verdict on the liveness property `goal`, given the result of `find_lasso` and the number of states."""
    anomaly = None
    if lasso is not None:
        steps, cycle = lasso.back_to, len(lasso.run.steps) - lasso.back_to
        then = f"the run repeats the last {_count_steps(cycle)} forever" if cycle else "the run stutters forever"
        when = f"After {_count_steps(steps)}" if steps else "From the initial state"
        head = f"A fair run violates the liveness property: {_describe(goal.name, goal.holds)} {when} {then}."
        anomaly = Anomaly(kind=_kebab(goal.name), explanation=(head, *format_run(lasso.run)))
    method = f"searching for fair cycles in {states:,} states"
    return conclude(anomaly, checker=CHECKER, method=method, evidence={"states": states})


def _invariant_anomaly(rules: Rules, explored: ExplorationResult) -> Anomaly | None:
    if explored.run is None:
        return None
    rule = _describe(explored.broken, rules.invariants[explored.broken])
    head = f"After {_count_steps(len(explored.run.steps))} an invariant is violated: {rule}"
    return Anomaly(kind=_kebab(explored.broken), explanation=(head, *format_run(explored.run)))


def _vacuous_reason(rules: Rules, explored: ExplorationResult) -> str:
    if not rules.invariants:
        return "the protocol has no invariants; mark one with @invariant"
    return "" if explored.generated > 1 else "no action is enabled in the initial state"


def _describe(name: str, rule: Any) -> str:
    """Return the first line of a rule's docstring, or else its name."""
    return (inspect.getdoc(rule) or f"{name}.").partition("\n")[0]


def _count_steps(number: int) -> str:
    return "1 step" if number == 1 else f"{number:,} steps"


def _kebab(name: str) -> str:
    return name.replace("_", "-")
