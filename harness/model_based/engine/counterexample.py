"""A failing behavior in a form that needs no specification, its explanation, and its replay."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from textwrap import wrap
from typing import Any, Final

from ....checkers.coverage import add_entries
from ....checkers.exploration.changes import changes
from ....checkers.verdict import Anomaly, Verdict, conclude
from ....histories.text import counted
from ....specs.protocols.values import format_value
from ..drivers.implementation import Implementation
from ..values.comparison import differences
from ..values.parts import Parts, parse_parts
from .player import Failure, Played, Player, take
from .tally import VariableTally

CHECKER: Final = "model-based-testing"

WIDTH: Final = 76
"""The line width of a printed run, which fits 80 columns after an indent of four."""

SHOWN_STEPS_MAX: Final = 100
SHOWN_DIFFERENCES_MAX: Final = 20
SHOWN_ALTERNATIVES_MAX: Final = 4

_FAILURES: Final = {
    "mismatch": "the state of the implementation differs from the specification",
    "refused": "the implementation refused a step that the specification allows",
    "raised": "the implementation raised an exception",
    "exited": "the implementation exited",
    "timed-out": "the implementation did not answer",
}


@dataclass(frozen=True)
class ExpectedStep:
    """A step of a counterexample.

    Attributes:
        action: The name of the action, or `init` for the start.
        arguments: Its arguments by name.
        expected: The variables of each state that is acceptable after the step.
        branches: The indices of those of `expected` to which the remaining steps do not apply.
    """

    action: str
    arguments: Mapping[str, Any]
    expected: tuple[Mapping[str, Any], ...]
    branches: tuple[int, ...] = ()

    def __str__(self) -> str:
        return f"{self.action}({', '.join(f'{name}={format_value(each)}' for name, each in self.arguments.items())})"


@dataclass(frozen=True)
class Counterexample:
    """A behavior of the specification whose last step the implementation failed.

    Attributes:
        steps: The start, and then each step.
        ignore: The variables that the implementation did not always report, and the parts of variables that
            were ignored. It need not report them in a replay.
    """

    steps: tuple[ExpectedStep, ...]
    ignore: tuple[str, ...] = ()


def counterexample_of(played: Played, player: Player, ignored_parts: Sequence[str]) -> Counterexample:
    """Return the steps of a failed behavior, with the states that were acceptable after each."""
    steps = []
    for index, step in enumerate(played.steps):
        targets = player.targets(played.candidates[index], step)
        followed = set(played.candidates[index + 1] if index + 1 < len(played.candidates) else targets)
        expected = tuple(map(player.graph.variables, targets))
        branches = tuple(number for number, target in enumerate(targets) if target not in followed)
        steps.append(ExpectedStep(step.action, step.arguments, expected, branches))
    reports: list[Collection[str]] = [*played.reported]
    if played.failure is not None and played.failure.kind == "mismatch":
        reports.append(played.failure.reported)
    names = dict.fromkeys(name for step in steps for variables in step.expected for name in variables)
    ignore = tuple(name for name in names if not reports or not all(name in each for each in reports))
    return Counterexample(tuple(steps), (*ignore, *ignored_parts))


def replay(counterexample: Counterexample, implementation: Implementation) -> Verdict:
    """Play a counterexample again. It is upheld if the implementation now takes all of its steps as expected."""
    steps, variables = counterexample.steps, VariableTally()
    anomaly, reason, taken = None, "", 0
    optional = parse_parts(counterexample.ignore)
    for taken, step in enumerate(steps):
        outcome = take(implementation, step.action, step.arguments, is_start=not taken)
        if isinstance(outcome, Failure):
            anomaly = explain(steps[: taken + 1], outcome, optional)
            break
        matching = [index for index, each in enumerate(step.expected) if not differences(each, outcome, optional)]
        if not matching:
            anomaly = explain(steps[: taken + 1], Failure("mismatch", reported=outcome), optional)
            break
        variables.add(tuple(step.expected[matching[0]]), tuple(outcome))
        if not set(matching).isdisjoint(step.branches):
            reason = (
                f"at {f'step {taken}' if taken else 'the start'} the implementation may have taken another branch that"
                " the specification allows, to which the saved steps do not apply; run the whole test again"
            )
            break
    verdict = conclude(
        anomaly,
        undecided_reason=reason,
        vacuous=variables.vacuous_reason(),
        checker=CHECKER,
        method=f"replaying {counted(taken, 'step')}",
        evidence={"behaviors": 1, "steps": taken},
    )
    return add_entries(verdict, variables.entries(counterexample.ignore))


def explain(steps: Sequence[ExpectedStep], failure: Failure, optional: Parts) -> Anomaly:
    """Return the anomaly of a behavior whose last step failed: each step with its changes, and then the failure."""
    last = len(steps) - 1
    what = _FAILURES.get(failure.kind, "the implementation failed")
    if not last and failure.kind == "refused":
        what = "the implementation refused an initial state of the specification"
    lines = [f"At step {last:,} {what}." if last else f"At the start {what}."]
    states = [_shown_state(step, failure if step is steps[-1] else None, optional) for step in steps]
    first = max(1, last + 1 - SHOWN_STEPS_MAX)
    lines += _wrapped(f"{0:>4}  {steps[0]}", 8) if steps[0].arguments else []
    lines += [f"      ({counted(first - 1, 'step')} not shown)"] if first > 1 else []
    for number in range(first, last + 1):
        lines += _wrapped(f"{number:>4}  {steps[number]}", 8)
        for change in _changes(states[number - 1], states[number]):
            lines += _wrapped(f"{'':10}{change}", 12)
    return Anomaly(failure.kind, (*lines, *_describe_failure(steps[-1], failure, optional)))


def _shown_state(step: ExpectedStep, failure: Failure | None, optional: Parts) -> Mapping[str, Any]:
    """Return the state that the behavior followed or, after a mismatch, the one that is closest to the report."""
    followed = [each for index, each in enumerate(step.expected) if index not in step.branches] or step.expected
    return (
        followed[0]
        if failure is None
        else min(followed, key=lambda each: len(differences(each, failure.reported, optional)))
    )


def _changes(before: Any, after: Any, path: str = "") -> Iterator[str]:
    if not (isinstance(before, Mapping) and isinstance(after, Mapping)):
        yield from changes(before, after, path)
        return
    for key in {**before, **after}:
        inner = f"{path}[{format_value(key)}]" if path else str(key)
        if key not in after:
            yield f"{inner} removed"
        elif key not in before:
            yield f"{inner} = {format_value(after[key])}"
        else:
            yield from _changes(before[key], after[key], inner)


def _describe_failure(step: ExpectedStep, failure: Failure, optional: Parts) -> list[str]:
    if failure.kind != "mismatch":
        return failure.reason.splitlines()
    closest = sorted((differences(each, failure.reported, optional) for each in step.expected), key=len)
    alternatives = list(dict.fromkeys(tuple(map(str, each)) for each in closest))
    lines = [f"None of the {len(alternatives):,} acceptable states matches."] if len(alternatives) > 1 else []
    for number, found in enumerate(alternatives[:SHOWN_ALTERNATIVES_MAX], 1):
        lines.append(f"Differences from state {number}:" if len(alternatives) > 1 else "Differences:")
        lines += [f"  {each}" for each in found[:SHOWN_DIFFERENCES_MAX]]
        lines += [f"  and {len(found) - SHOWN_DIFFERENCES_MAX:,} more"] if len(found) > SHOWN_DIFFERENCES_MAX else []
    return lines


def _wrapped(line: str, indent: int) -> list[str]:
    return wrap(line, WIDTH, subsequent_indent=" " * indent)
