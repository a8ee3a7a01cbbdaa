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

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any, Final, NoReturn, TypeAlias

from ...histories.errors import UpheldError, UsageError
from ...specs.protocols.rules import Rules, SpecStep
from .randomness import RandomWatch
from .returns import describe_result, state_problem, truth_problem
from .run import Behavior, NotReproducible
from .set_order import Ascending, Descending, Reordering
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
from .snapshots import Snapshot, has_mutable_part

__all__ = ["Auditor", "MutableStates", "Suspicion", "unexplained"]

FIRST_CALLS: Final = 1500
"""The first states are all in the sample, until expanding them has taken about this many calls."""

FIRST_REORDERED_CALLS: Final = 400
"""The same for the check of set order, which is slower."""

SAMPLE_INTERVAL: Final = 128
"""After the first states, one in this many is in the sample."""

REORDER_INTERVAL: Final = 1024
"""The same for the check of set order."""

COMPUTED_CHOICES: Final = 4
"""The assumed number of choices of an action whose domain depends on the state."""

REPEATS: Final = 16
"""The number of times that a call is repeated in a counterexample, or when a slip is suspected."""

_CHANGED_RESULTS: Final = f"is not deterministic: a rule changed its result for the same state; {NONDETERMINISM_ADVICE}"

Steps: TypeAlias = list[tuple[int, Any, Any]]


class MutableStates(Exception):
    """States contain mutable objects, so the search must start again with `Auditor.rules`."""


class Suspicion(Exception):
    """A rule misbehaved in the state that is being expanded. `Auditor.diagnose` finds out which."""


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
        self._orders = Reordering(Ascending), Reordering(Descending)
        self._reordered = [[order.rule(action.rule) for order in self._orders] for action in rules.actions]
        self._has_own_sets = any(up is not down for up, down in self._reordered)
        calls = 1 + sum(COMPUTED_CHOICES if each.fixed is None else len(each.fixed) for each in rules.actions)
        self._first_states, self._first_reordered = FIRST_CALLS // calls + 1, FIRST_REORDERED_CALLS // calls + 1
        self._remembered_states: list[tuple[Any, Steps]] = []
        self._remembered_steps: list[tuple[int, SpecStep, Any, Any]] = []
        self._check_initial_randomness()
        if has_mutable_part(rules.initial_states):
            self._watch_mutation()

    def next_sample(self, number: int) -> int:
        """Return the number of the next state in the sample, after the state with this number."""
        return number + 1 if number < self._first_states else (number // SAMPLE_INTERVAL + 1) * SAMPLE_INTERVAL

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
        snapshot = Snapshot(state) if number < self._first_reordered else None
        steps = list(self.rules.successors(state))
        if snapshot is not None and snapshot.undo_changes():
            raise Suspicion
        for _, _, successor in steps:
            if type(successor) is not type(state):
                self.check_successor(successor, state)
        self._compare(state, steps)
        if number < self._first_reordered:
            self._remembered_states.append((state, steps))
        if number < self._first_reordered or not number % REORDER_INTERVAL:
            self._check_set_order(state, self._calls(state))
        return steps

    def check_action(self, action: int, chosen: Any, state: Any, successor: Any) -> None:
        """Check an action that has just led from `state` to `successor`."""
        if type(successor) is not type(state):
            self.check_successor(successor, state)
        step = self.rules.actions[action].with_choice(chosen)
        self._repeat(action, step, state, successor)
        self._remembered_steps.append((action, step, state, successor))
        self._check_set_order(state, [(action, step.chosen)])

    def recheck(self) -> None:
        """Repeat the steps of earlier samples, which finds an action that depends on how often it was called."""
        for state, steps in self._remembered_states:
            self._compare(state, steps)
        for action, step, state, successor in self._remembered_steps:
            self._repeat(action, step, state, successor)

    def has_sampled(self, state: Any) -> bool:
        """Return whether `recheck` repeats steps from this state."""
        return any(state is each[0] for each in self._remembered_states) or any(
            state is each[2] for each in self._remembered_steps
        )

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
                self._check_set_order(state, [(index, step.chosen)])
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
        return error.after(run) if isinstance(error, Slip) else unexplained(error, run)

    def _watch_mutation(self) -> None:
        self.rules = checked(self._plain, repeats=0)
        self._remembered_states, self._remembered_steps = [], []

    def _compare(self, state: Any, steps: Steps) -> None:
        """Expand a state again, and raise `Slip` if that gives other steps."""
        again = list(self.rules.successors(state))
        if again != steps:
            before, now = ({(action, chosen): after for action, chosen, after in each} for each in (steps, again))
            for action, chosen in before | now:
                if (one := before.get((action, chosen))) != (other := now.get((action, chosen))):
                    self._blame(action, self.rules.actions[action].with_choice(chosen), state, one, other)

    def _repeat(self, action: int, step: SpecStep, state: Any, successor: Any) -> None:
        if (again := self.rules.actions[action].rule(state, *step.chosen)) != successor:
            self._blame(action, step, state, successor, again)

    def _blame(self, action: int, step: SpecStep, state: Any, before: Any, now: Any) -> NoReturn:
        """Raise the slip for a step with two results. Its domain, or a change in place, may be the cause."""
        suspect = replace(self._plain, actions=(self._plain.actions[action],))
        list(checked(suspect, repeats=REPEATS).successors(state))
        raise self._slip(action, format_difference(before, now), state, step)

    def _calls(self, state: Any) -> Iterator[tuple[int, tuple[Any, ...]]]:
        """Yield the index and the arguments of every action that is tried in a state."""
        for index, action in enumerate(self._plain.actions):
            for chosen in action.fixed or action.choices(state):
                yield index, (chosen,) if len(action.domains) == 1 else chosen

    def _check_set_order(self, state: Any, calls: Iterable[tuple[int, tuple[Any, ...]]]) -> None:
        with _ignoring_errors():  # a rule may insist on plain sets, and its other errors are found elsewhere
            up = self._orders[0].state(state)
            if up is state and not self._has_own_sets:
                return
            down = self._orders[1].state(state)
            for index, arguments in calls:
                rule_up, rule_down = self._reordered[index]
                one, other = rule_up(up, *arguments), rule_down(down, *arguments)
                if one != other and rule_up(up, *arguments) == one and rule_down(down, *arguments) == other:
                    problem = (
                        "depends on the order of a set, which differs between processes: it can return "
                        f"{describe_result(one)} or {describe_result(other)}; sort the set, or make the element a "
                        "parameter"
                    )
                    raise self._slip(index, problem, state, SpecStep(self._plain.actions[index].name, arguments))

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


def unexplained(error: BaseException, run: Behavior | None) -> UsageError:
    """Return the error for an exception that no rule raises again."""
    if isinstance(error, Suspicion | NotReproducible):
        return rule_error("the protocol", _CHANGED_RESULTS, run)
    return rule_error("the protocol", format_raised(error), run, location=location_of(None, error))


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
