"""Refinement checking: every step of a protocol must map to a step of its abstraction, or to a stuttering step."""

from __future__ import annotations

from dataclasses import replace
from functools import cache, lru_cache
from typing import Any, Final

from ...histories.errors import UsageError
from ...specs.protocols.protocol import Immutable
from ...specs.protocols.rules import Action, Rules

REFINES: Final = "refines"
"""The name of the invariant that expresses refinement."""


class Foreign(Immutable):
    """The error state that follows a step which the abstraction does not allow.

    Attributes:
        before: The abstract state before the step, or None if the initial states already differ.
        after: The abstract state after the step.
    """

    before: Any
    after: Any


def with_refinement_check(rules: Rules) -> Rules:
    """Return rules whose only invariant is that the protocol refines its abstraction.

    A step that the abstraction does not allow leads to a `Foreign` state, which violates the invariant.

    Raises:
        UsageError: The protocol has no `abstraction` or no `view`.
    """
    abstraction = rules.abstraction
    if abstraction is None or rules.view is None:
        raise UsageError("to check refinement, the protocol needs an 'abstraction' and a method 'view'")
    view = lru_cache(maxsize=1 << 12)(rules.view)  # each state is viewed once per incoming and outgoing step

    @cache
    def allowed(state: Any) -> frozenset[Any]:
        return frozenset([state, *(after for _, after in abstraction.steps(state))])

    def with_check(action: Action) -> Action:
        def rule(state: Any, *chosen: Any) -> Any:
            after = action.rule(state, *chosen)
            if after is None or view(after) in allowed(view(state)):
                return after
            return Foreign(view(state), view(after))

        return replace(action, rule=rule)

    first = view(rules.initial)
    return replace(
        rules,
        initial=rules.initial if first == abstraction.initial else Foreign(None, first),
        actions=tuple(map(with_check, rules.actions)),
        invariants={REFINES: _is_allowed},
    )


def _is_allowed(state: Any) -> bool:
    """Every step is a step of the abstraction, or leaves its state unchanged."""
    return not isinstance(state, Foreign)
