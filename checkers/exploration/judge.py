"""What came of an exploration, as a verdict."""

from __future__ import annotations

import inspect
from textwrap import wrap
from typing import Any, Final

from ...specs.protocols.rules import Goal, Rules
from ..verdict import Anomaly, Verdict, conclude
from .changes import changes
from .explore import Explored
from .lasso import Lasso
from .run import Behaviour

CHECKER: Final = "exploration"

WIDTH: Final = 76
"""A run is told in lines that are no longer, so that they fit a terminal of 80 columns four spaces in."""


def judged(rules: Rules, explored: Explored) -> Verdict:
    """Whether the invariants hold in all states within the bounds."""
    about = {
        "states": explored.states,
        "generated": explored.generated,
        "depth": explored.depth,
        "fired": dict(explored.fired),
    }
    return conclude(
        _broken(rules, explored),
        doubt=explored.cut_short,
        vacuous=_vacuous(rules, explored),
        checker=CHECKER,
        method=f"visiting {'' if explored.run or explored.cut_short else 'all '}{explored.states:,} states",
        evidence=about,
        notes=tuple(f"{name} was never possible" for name in explored.never_fired),
    )


def judged_goal(goal: Goal, lasso: Lasso | None, states: int) -> Verdict:
    """Whether every fair run within the bounds comes to the goal."""
    anomaly = None
    if lasso is not None:
        steps, circle = lasso.back_to, len(lasso.run.steps) - lasso.back_to
        then = f"the last {_steps(circle)} are repeated for ever" if circle else "nothing happens any more"
        when = f"After {_steps(steps)}" if steps else "From the beginning"
        head = f"A fair run never comes to this: {_said(goal.name, goal.holds)} {when} {then}."
        anomaly = Anomaly(kind=_kebab(goal.name), story=(head, *told_run(lasso.run)))
    method = f"looking for fair runs through {states:,} states"
    return conclude(anomaly, checker=CHECKER, method=method, evidence={"states": states})


def told_run(run: Behaviour) -> list[str]:
    """A line for each step, and below it what it changed."""
    lines = []
    for number, (step, before, after) in enumerate(zip(run.steps, run.states, run.states[1:], strict=False), 1):
        lines += wrap(f"{number:>4}  {step}", WIDTH, subsequent_indent=" " * 8, drop_whitespace=True)
        for change in changes(before, after):
            lines += wrap(f"{'':10}{change}", WIDTH, subsequent_indent=" " * 12)
    return lines


def _broken(rules: Rules, explored: Explored) -> Anomaly | None:
    if explored.run is None:
        return None
    rule = _said(explored.broken, rules.invariants[explored.broken])
    head = f"After {_steps(len(explored.run.steps))} this is not true: {rule}"
    return Anomaly(kind=_kebab(explored.broken), story=(head, *told_run(explored.run)))


def _vacuous(rules: Rules, explored: Explored) -> str:
    if not rules.invariants:
        return "the protocol says of nothing that it must always be true; mark it with @invariant"
    return "" if explored.generated > 1 else "nothing can happen in the first state"


def _said(name: str, rule: Any) -> str:
    """What the protocol says of a rule in its first sentence, or else its name."""
    return (inspect.getdoc(rule) or f"{name}.").partition("\n")[0]


def _steps(number: int) -> str:
    return "1 step" if number == 1 else f"{number:,} steps"


def _kebab(name: str) -> str:
    return name.replace("_", "-")
