"""All that can be asked of a protocol, each question with its verdict."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from ...specs.protocols.rules import Goal, Rules
from ..time_limit import TimeUp, time_limit
from ..verdict import Undecided, Upheld, Verdict
from .explore import Explored, Heard, explore
from .graph import graph_of
from .itf import itf
from .judge import CHECKER, judged, judged_goal
from .liveness import miss
from .refinement import watched


@dataclass(frozen=True, kw_only=True)
class SpecQuestion:
    """What is asked, and how long an answer may take.

    Attributes:
        refinement: whether it does nothing that its abstraction could not do.
        liveness: whether what must come true does.
        lean, symmetric, states_max, timeout_s, jobs: as `explore` takes them.
    """

    refinement: bool = False
    liveness: bool = False
    lean: bool = False
    symmetric: bool = False
    states_max: int | None = None
    timeout_s: float | None = None
    jobs: int = 1


@dataclass(frozen=True, kw_only=True)
class SpecAnswer:
    """What came of one question.

    Attributes:
        about: `invariants`, `refinement`, or the name of a goal.
        verdict: the answer.
        run: a counter-example in the Informal Trace Format, where there is one.
    """

    about: str
    verdict: Verdict
    run: dict[str, Any] | None = None


def check(rules: Rules, question: SpecQuestion, heard: Heard | None = None) -> Iterator[SpecAnswer]:
    """The answers, each as soon as it is there. What must come true is looked at only where the invariants hold."""
    first = _explored("invariants", rules, question, heard)
    yield first
    if question.refinement:
        yield _explored("refinement", watched(rules), question, heard)
    for goal in rules.goals if question.liveness else ():
        yield _come_true(goal, rules, question, is_possible=isinstance(first.verdict, Upheld))


def _explored(about: str, rules: Rules, question: SpecQuestion, heard: Heard | None) -> SpecAnswer:
    explored: Explored = explore(
        rules,
        lean=question.lean,
        symmetric=question.symmetric,
        states_max=question.states_max,
        timeout_s=question.timeout_s,
        heard=heard,
        jobs=question.jobs,
    )
    run = itf(explored.run, about=f"{explored.broken} does not hold") if explored.run else None
    return SpecAnswer(about=about, verdict=judged(rules, explored), run=run)


def _come_true(goal: Goal, rules: Rules, question: SpecQuestion, *, is_possible: bool) -> SpecAnswer:
    if not is_possible:
        return SpecAnswer(about=goal.name, verdict=Undecided("the invariants are not upheld", checker=CHECKER))
    try:
        with time_limit(question.timeout_s):
            graph = graph_of(rules)
            lasso = miss(rules, graph, goal)
    except TimeUp:
        reason = f"{question.timeout_s:g} s were too short for all fair runs"
        return SpecAnswer(about=goal.name, verdict=Undecided(reason, checker=CHECKER))
    run = itf(lasso.run, about=f"{goal.name} never comes", back_to=lasso.back_to) if lasso else None
    return SpecAnswer(about=goal.name, verdict=judged_goal(goal, lasso, len(graph.states)), run=run)
