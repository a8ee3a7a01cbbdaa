"""Refinement checking: every step of a protocol must map to a step of its abstraction, or to a stuttering step."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import lru_cache, partial, wraps
from itertools import count
from typing import Any, Final

from ...histories.errors import UsageError
from ...specs.protocols.protocol import Immutable
from ...specs.protocols.rules import Action, Rules, SpecStep
from ...specs.protocols.values import format_value
from .run import Behavior
from .slips import PASSED_ON, CheckedCalls, Slip, check_initial_states, checked

REFINES: Final = "refines"
"""The name of the invariant that expresses refinement."""

ABSTRACT_STATES_MAX: Final = 1 << 17
"""The most abstract states whose successors are cached."""

FIRST_CHECKED_CALLS: Final = 64
CHECK_INTERVAL: Final = 1024
"""The first calls of `view` and of the abstraction are checked for slips, and then one in this many."""


class Foreign(Immutable):
    """The error state that follows a step which the abstraction does not allow.

    Attributes:
        before: The abstract state before the step, or None if the initial states already differ.
        after: The abstract state after the step.
        state: The state of the protocol that it replaces.
    """

    before: Any
    after: Any
    state: Any


class ForeignStart(Foreign):
    """The error state that replaces an initial `state` whose view is not an initial state of the abstraction."""


def with_refinement_check(rules: Rules) -> Rules:
    """Return rules whose only invariant is that the protocol refines its abstraction.

    A step that the abstraction does not allow leads to a `Foreign` state, which violates the invariant.

    Raises:
        UsageError: The protocol has no `abstraction` or no `view`.
    """
    abstraction = rules.abstraction
    if abstraction is None or rules.view is None:
        raise UsageError("to check refinement, the protocol needs an 'abstraction' and a method 'view'")
    view = lru_cache(maxsize=1 << 12)(_checked_view(rules.view))  # a state is viewed for each step to it and from it
    allowed = lru_cache(maxsize=ABSTRACT_STATES_MAX)(_abstract_successors(abstraction))

    def with_check(action: Action) -> Action:
        @wraps(action.rule)
        def rule(state: Any, *chosen: Any) -> Any:
            after = action.rule(state, *chosen)
            try:
                if after is None or view(after) in allowed(view(state)):
                    return after
            except Slip as slip:
                slip.state, slip.step = state, SpecStep(action.name, chosen)
                raise
            return Foreign(view(state), view(after), after)

        return replace(action, rule=rule)

    def start(state: Any) -> Any:
        try:
            return state if view(state) in abstract_starts else ForeignStart(None, view(state), state)
        except Slip as slip:
            raise slip.after(Behavior((state,), ())) from slip

    check_initial_states(rules)
    abstract_starts = set(abstraction.initial_states)
    initial, *other_initial = map(start, rules.initial_states)
    canonical = rules.unnamed
    return replace(
        rules,
        initial=initial,
        other_initial=tuple(other_initial),
        actions=tuple(map(with_check, rules.actions)),
        invariants={REFINES: _is_allowed},
        unnamed=canonical and wraps(canonical)(lambda state: canonical(state) if _is_allowed(state) else state),
        is_final=None,
    )


def _checked_view(view: Callable[[Any], Any]) -> Callable[[Any], Any]:
    return _sampling(view, CheckedCalls(repeats=1).function("the method view", view))


def _abstract_successors(abstraction: Rules) -> Callable[[Any], frozenset[Any]]:
    """Return the function that gives an abstract state and its successors."""

    def successors(rules: Rules, state: Any) -> frozenset[Any]:
        try:
            return frozenset([state, *(after for _, _, after in rules.successors(state))])
        except Slip as slip:
            name = f"{slip.rule_name} of the abstraction, in the state {format_value(state)},"
            raise Slip(name, slip.problem, slip.location, state) from slip

    return _sampling(partial(successors, abstraction), partial(successors, checked(abstraction)))


def _sampling(plain: Callable[[Any], Any], careful: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Return a function that calls `careful` for a sample of its calls and if `plain` fails, and otherwise `plain`."""
    numbers = count()

    def call(state: Any) -> Any:
        number = next(numbers)
        if number < FIRST_CHECKED_CALLS or not number % CHECK_INTERVAL:
            return careful(state)
        try:
            hash(result := plain(state))
        except PASSED_ON:
            raise
        except Exception:  # noqa: BLE001  # `careful` reports it
            result = None
        return careful(state) if result is None else result

    return call


def _is_allowed(state: Any) -> bool:
    """Every step is a step of the abstraction, or leaves its state unchanged."""
    return not isinstance(state, Foreign)
