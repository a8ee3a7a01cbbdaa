"""Verdicts and explanations for the results of model checking."""

from __future__ import annotations

import inspect
from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import Any, Final

from ...histories.text import counted
from ...specs.protocols.rules import Rules
from ...specs.protocols.values import format_value
from ..coverage import add_entries
from ..verdict import Anomaly, Verdict, conclude
from .coverage import Remark, remarks_on
from .refinement import Foreign, ForeignStart
from .result import ExplorationResult
from .run import Behavior, format_changes, format_run

CHECKER: Final = "exploration"


def invariant_verdict(rules: Rules, explored: ExplorationResult, *, accept: Collection[str] = ()) -> Verdict:
    """Return the verdict on the invariants and deadlocks for `explored`, a result of `explore` or `simulate`.

    A simulation without a counterexample is undecided, unless `accept` names what it did not reach.
    """
    verdict = conclude(
        _anomaly(rules, explored),
        undecided_reason=explored.cut_short,
        vacuous=_vacuous_reason(rules, explored),
        checker=CHECKER,
        method=_method(explored),
        evidence=evidence_of(explored, len(rules.initial_states)),
    )
    return with_remarks(verdict, remarks_on(rules, explored), accept=accept)


def evidence_of(explored: ExplorationResult, initial_states: int) -> dict[str, Any]:
    """Return the counts of a search, as the evidence of its verdict."""
    return {
        "states": explored.states,
        "generated": explored.generated,
        "depth": explored.depth,
        "fired": dict(explored.fired),
        "initial_states": initial_states,
        "cut_off": explored.cut_off,
        "deadlocks": explored.deadlocks,
        **({} if explored.runs is None else {"runs": explored.runs}),
    }


def with_remarks(verdict: Verdict, remarks: Iterable[Remark], *, accept: Collection[str] = ()) -> Verdict:
    """Return the verdict with the coverage entries and notes of the remarks."""
    listed = list(remarks)
    notes = tuple(dict.fromkeys(filter(None, (*verdict.notes, *(each.note for each in listed)))))
    return add_entries(replace(verdict, notes=notes), (each.entry for each in listed), accept=accept)


def explain_deadlock(rules: Rules, run: Behavior) -> tuple[str, ...]:
    """Return the explanation of a deadlock in the last state of `run`."""
    when = f"After {_count_steps(len(run.steps))}" if run.steps else "In an initial state"
    final = "" if rules.is_final is None else ", and the state is not final"
    return (f"{when} there is a deadlock: no action is enabled{final}.", *_format_counterexample(rules, run))


def _anomaly(rules: Rules, explored: ExplorationResult) -> Anomaly | None:
    if explored.run is None:
        return None
    if explored.is_deadlocked:
        return Anomaly(kind=explored.broken, explanation=explain_deadlock(rules, explored.run))
    if isinstance(start := explored.run.states[0], ForeignStart):
        head = f"The view of an initial state is {format_value(start.after)}, which is not an initial state of the abstraction."
        lines = format_run(Behavior((start.state,), ()), show_initial=True)
        return Anomaly(kind=explored.broken, explanation=(head, *lines))
    if isinstance(end := explored.run.states[-1], Foreign):
        run = Behavior((*explored.run.states[:-1], end.state), explored.run.steps)
        head = f"Step {len(run.steps)} is not a step of the abstraction."
        view = ("No action of the abstraction makes this change of the view:", *format_changes(end.before, end.after))
        return Anomaly(kind=explored.broken, explanation=(head, *_format_counterexample(rules, run), *view))
    rule = _describe(explored.broken, rules.invariants[explored.broken])
    head = f"After {_count_steps(len(explored.run.steps))} an invariant is violated: {rule}"
    return Anomaly(kind=_kebab(explored.broken), explanation=(head, *_format_counterexample(rules, explored.run)))


def _format_counterexample(rules: Rules, run: Behavior) -> list[str]:
    return format_run(run, show_initial=bool(rules.other_initial) or not run.steps)


def _method(explored: ExplorationResult) -> str:
    if explored.runs is not None:
        return f"simulating {counted(explored.runs, 'random run')} through {counted(explored.states, 'state')}"
    return f"visiting {'' if explored.run or explored.cut_short else 'all '}{counted(explored.states, 'state')}"


def _vacuous_reason(rules: Rules, explored: ExplorationResult) -> str:
    if not explored.is_vacuous:
        return ""
    if not rules.invariants and explored.deadlock_mode != "refute":
        if rules.omissions.empty_invariants:
            return "every invariant has an empty domain, so nothing was checked; raise --bounds"
        options = ["--deadlock", *["--liveness"] * bool(rules.goals), *["--refinement"] * bool(rules.abstraction)]
        return f"the protocol has no invariants; mark one with @invariant, or pass {' or '.join(options)}"
    return f"no action is enabled in {'any' if rules.other_initial else 'the'} initial state"


def _describe(name: str, rule: Any) -> str:
    """Return the first line of a rule's docstring, or else its name."""
    return (inspect.getdoc(rule) or f"{name}.").partition("\n")[0]


def _count_steps(number: int) -> str:
    return "1 step" if number == 1 else f"{number:,} steps"


def _kebab(name: str) -> str:
    return name.replace("_", "-")
