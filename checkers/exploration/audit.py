"""The checks for slips that a search makes beside its work.

Checking every call (`slips.checked`) would make a search several times slower. A search therefore calls the plain
rules, and asks an `Auditor` for these checks:

| When | Method | Finds |
|---|---|---|
| a result is not of the usual type | `is_true`, `check_successor` | a result that is no truth value or no state |
| each batch of states | `review` | mutable objects in states; random numbers |
| a sample of the states and of each action's steps | `expand`, `check_action` | nondeterminism; dependence on set order |
| the end | `recheck` | results that have changed since the sample |
| each counterexample | `verify` | all of these |
| an exception | `diagnose` | the rule and the step that raised it |

If states contain mutable objects, the search starts again with rules that compare the state after every call.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any, Final, TypeAlias

from ...histories.errors import UpheldError, UsageError
from ...specs.protocols.rules import Rules, SpecStep
from .randomness import RandomWatch
from .returns import describe_result, state_problem, truth_problem
from .run import Behavior, NotReproducible
from .set_order import Ascending, Descending, reorder, reorder_owner
from .slips import (
    NONDETERMINISM_ADVICE,
    PASSED_ON,
    Slip,
    checked,
    format_difference,
    format_raised,
    location_of,
    protocol_of,
    rule_error,
)
from .snapshots import has_mutable_part

__all__ = ["Auditor", "MutableStates", "Suspicion", "next_sample"]

FULLY_CHECKED_STATES: Final = 4
"""The number of first states in which every call is checked."""

FIRST_STATES: Final = 256
"""The number of first states that are all in the sample."""

SAMPLE_INTERVAL: Final = 64
"""After the first states, one in this many is in the sample."""

FIRST_REORDERED_STATES: Final = 32
REORDER_INTERVAL: Final = 1024
"""The same two numbers for the check of set order, which is slower."""

REPEATS: Final = 16
"""The number of times that a call is repeated in a counterexample, or when a slip is suspected."""

REMEMBERED_MAX: Final = 1024
"""The most samples that are kept for `recheck`."""

_CHANGED_RESULTS: Final = f"is not deterministic: a rule changed its result for the same state; {NONDETERMINISM_ADVICE}"

Steps: TypeAlias = list[tuple[int, Any, Any]]


class MutableStates(Exception):
    """States contain mutable objects, so the search must start again with `Auditor.rules`."""


class Suspicion(Exception):
    """A rule misbehaved in the state that is being expanded. `Auditor.diagnose` finds out which."""


def next_sample(number: int) -> int:
    """Return the number of the next state in the sample, after the state with this number."""
    return number + 1 if number + 1 < FIRST_STATES else (number // SAMPLE_INTERVAL + 1) * SAMPLE_INTERVAL


class Auditor:
    """The checks for one search. Its methods raise `Slip` or `Suspicion` unless they are given a run.

    Attributes:
        rules: The rules that the search must call.
        random: The watch on random number generators.
    """

    def __init__(self, rules: Rules) -> None:
        self.rules = self._plain = rules
        self._checked = checked(rules)
        self.random = RandomWatch(protocol_of(rules))
        self._single = [replace(rules, actions=(action,)) for action in rules.actions]
        self._reordered = {
            order: [reorder_owner(action.rule, order) for action in rules.actions] for order in (Ascending, Descending)
        }
        self._remembered: list[tuple[Rules, Any, Steps]] = []
        self._check_initial_randomness()
        if has_mutable_part(rules.initial_states):
            self._watch_mutation()

    def is_true(self, rule: Callable[[Any], Any], result: Any, state: Any) -> bool:
        """Return the truth value of a result of `rule` that is not True."""
        is_invariant = rule is not self.rules.within and rule is not self.rules.is_final
        if result is not False and truth_problem(result, state, rule, is_invariant=is_invariant):
            raise Suspicion
        return bool(result)

    def check_successor(self, successor: Any, state: Any) -> None:
        """Check a result of an action whose type differs from that of the state."""
        if state_problem(successor, state):
            raise Suspicion

    def review_mutability(self, states: Sequence[Any]) -> None:
        """Raise `MutableStates` if one of the states has a mutable part, and no earlier state had."""
        if self.rules is self._plain and has_mutable_part(states):
            self._watch_mutation()
            raise MutableStates

    def review(self, states: Sequence[Any]) -> None:
        """Check the states that were reached since the last review, as `review_mutability` does and for randomness."""
        self.review_mutability(states)
        if self.random.has_advanced():
            for state in states:
                self._check_randomness(state)
            self.random.stop()

    def expand(self, state: Any, number: int) -> Steps:
        """Return the steps from a state of the sample, as `Rules.successors` does."""
        first = self._checked if number < FULLY_CHECKED_STATES else self.rules
        steps = list(first.successors(state))
        for _, _, successor in steps:
            if type(successor) is not type(state):
                self.check_successor(successor, state)
        self._compare(self.rules, state, steps)
        if number < FIRST_REORDERED_STATES:
            self._remember(self.rules, state, steps)
        if number < FIRST_REORDERED_STATES or not number % REORDER_INTERVAL:
            self._check_set_order(state, range(len(self.rules.actions)))
        return steps

    def check_action(self, action: int, chosen: Any, state: Any, successor: Any) -> None:
        """Check an action that has just led from `state` to `successor`."""
        if type(successor) is not type(state):
            self.check_successor(successor, state)
        single = self._single[action]
        steps = list(single.successors(state))
        again = next((after for _, each, after in steps if each == chosen), None)
        if again != successor:
            raise self._nondeterministic(single, state, (0, chosen), successor, again)
        self._remember(single, state, steps)
        self._check_set_order(state, [action])

    def recheck(self) -> None:
        """Repeat the steps of earlier samples, which finds an action that depends on how often it was called."""
        for rules, state, steps in self._remembered:
            self._compare(rules, state, steps)

    def has_sampled(self, state: Any) -> bool:
        """Return whether `recheck` repeats steps from this state."""
        return any(state is each for _, each, _ in self._remembered)

    def verify(self, run: Behavior, *, is_deadlock: bool = False) -> str:
        """Check every step of a counterexample. Return the invariant that it violates, or "" for a deadlock.

        Raises:
            UsageError: A rule has a slip.
        """
        rules = checked(self._plain, repeats=REPEATS)
        indices = {action.name: index for index, action in enumerate(rules.actions)}
        length, last = 0, run.states[-1]
        try:
            for step, state, expected in zip(run.steps, run.states, run.states[1:], strict=False):
                index = indices[step.action]
                if (after := rules.actions[index].rule(state, *step.chosen)) != expected:
                    raise self._slip(index, format_difference(expected, after), state, step)
                self._check_set_order(state, [index])
                length += 1
            broken = next((name for name, holds in rules.invariants.items() if not holds(last)), "")
            is_confirmed = not list(rules.successors(last)) if is_deadlock else bool(broken)
        except Slip as slip:
            raise slip.after(Behavior(run.states[: length + 1], run.steps[:length])) from slip
        if not is_confirmed:
            raise rule_error("the protocol", _CHANGED_RESULTS, run)
        return broken

    def diagnose(self, run: Behavior, error: BaseException, *, symmetric: bool = False) -> UsageError:
        """Return the error for an exception that was raised while the last state of `run` was checked or expanded."""
        rules, state = checked(self._plain, repeats=REPEATS), run.states[-1]
        if isinstance(error, Slip) and error.state == state:
            return error.after(run)
        shown = run
        try:
            if _call_predicates(rules, state, symmetric=symmetric):
                is_enabled = False
                for step, successor in rules.steps(state):
                    is_enabled, shown = True, run.then(step, successor)
                    _call_predicates(rules, successor, symmetric=symmetric)
                    shown = run
                if rules.is_final is not None and not is_enabled:
                    rules.is_final(state)
        except Slip as slip:
            return slip.after(shown)
        if isinstance(error, Slip):
            return error.after(run)
        if isinstance(error, Suspicion | NotReproducible):
            return rule_error("the protocol", _CHANGED_RESULTS, run)
        return rule_error("the protocol", format_raised(error), run, location=location_of(None, error))

    def _watch_mutation(self) -> None:
        self.rules = checked(self._plain, repeats=0)
        self._single = [replace(self.rules, actions=(action,)) for action in self.rules.actions]
        self._remembered.clear()

    def _remember(self, rules: Rules, state: Any, steps: Steps) -> None:
        if len(self._remembered) < REMEMBERED_MAX:
            self._remembered.append((rules, state, steps))

    def _compare(self, rules: Rules, state: Any, steps: Steps) -> None:
        """Expand a state again, and raise `Slip` if that gives other steps."""
        again = list(rules.successors(state))
        if again != steps:
            before, now = ({(action, chosen): after for action, chosen, after in each} for each in (steps, again))
            for step in before | now:
                if before.get(step) != now.get(step):
                    raise self._nondeterministic(rules, state, step, before.get(step), now.get(step))

    def _nondeterministic(self, rules: Rules, state: Any, taken: tuple[int, Any], before: Any, now: Any) -> Slip:
        """Return the slip for a step with two results. Its action's domain or a change in place may be the cause."""
        action = rules.actions[taken[0]]
        index = [each.name for each in self._plain.actions].index(action.name)
        try:
            list(checked(self._single[index], repeats=REPEATS).successors(state))
        except Slip as slip:
            return slip
        return self._slip(index, format_difference(before, now), state, action.with_choice(taken[1]))

    def _check_set_order(self, state: Any, actions: Sequence[int]) -> None:
        for action, step, results in self._reordered_results(state, actions):
            if results[0] != results[1]:
                problem = (
                    "depends on the order of a set, which differs between processes: it can return "
                    f"{' or '.join(map(describe_result, results))}; sort the set, or make the element a parameter"
                )
                raise self._slip(action, problem, state, step)

    def _reordered_results(self, state: Any, actions: Sequence[int]) -> list[tuple[int, SpecStep, list[Any]]]:
        """Return the two results of each step of these actions, with sets in ascending and in descending order."""
        found = []
        with _ignoring_errors():  # a rule may insist on plain sets, and its other errors are found elsewhere
            variants = [(rules, reorder(state, order)) for order, rules in self._reordered.items()]
            for index in actions:
                action = self._plain.actions[index]
                for chosen in action.fixed or action.choices(state):
                    step = action.with_choice(chosen)
                    results = [rules[index](variant, *step.chosen) for rules, variant in variants]
                    if results[0] != results[1] and action.rule(state, *step.chosen) == action.rule(
                        state, *step.chosen
                    ):
                        found.append((index, step, results))
        return found

    def _check_randomness(self, state: Any) -> None:
        problem = f"is not deterministic: it draws random numbers; {NONDETERMINISM_ADVICE}"
        rules = self._plain
        for index, action in enumerate(rules.actions):
            for step in map(action.with_choice, action.choices(state)):
                if self.random.is_drawing(partial(action.rule, state, *step.chosen)):
                    raise self._slip(index, problem, state, step)
            if action.fixed is None and self.random.is_drawing(partial(action.choices, state)):
                for _ in range(REPEATS):  # shuffling a domain is harmless, so only a different result counts
                    self._checked.actions[index].choices(state)
        predicates = {f"the invariant {name}": rule for name, rule in rules.invariants.items()}
        for name, rule in (predicates | {"the state constraint within": rules.within}).items():
            if rule is not None and self.random.is_drawing(partial(rule, state)):
                raise Slip(name, problem, location_of(rule), state)

    def _check_initial_randomness(self) -> None:
        initial = getattr(protocol_of(self._plain), "initial", None)
        with _ignoring_errors():
            if callable(initial) and self.random.is_drawing(initial):
                problem = (
                    "draws random numbers, so only one of its results is checked; return all from initial_states()"
                )
                raise rule_error("the method initial", problem, None, location=location_of(initial))

    def _slip(self, index: int, problem: str, state: Any, step: SpecStep) -> Slip:
        action = self._plain.actions[index]
        return Slip(f"the action {action.name}", problem, location_of(action.rule), state, step)


def _call_predicates(rules: Rules, state: Any, *, symmetric: bool) -> bool:
    """Call what a search calls on a new state, and return whether it would go on to expand the state."""
    if symmetric and rules.unnamed is not None:
        rules.unnamed(state)
    return all(holds(state) for holds in rules.invariants.values()) and (rules.within is None or rules.within(state))


@contextmanager
def _ignoring_errors() -> Iterator[None]:
    try:
        yield
    except (*PASSED_ON, UpheldError):
        raise
    except Exception:  # noqa: BLE001  # it is the user's code
        return
