"""Does one protocol do nothing that a simpler one could not do? Every step must be a step of the other, or change nothing there."""

from __future__ import annotations

from dataclasses import replace
from functools import cache, lru_cache
from typing import Any, Final

from ...histories.errors import UsageError
from ...specs.protocols.protocol import Immutable
from ...specs.protocols.rules import Action, Rules

REFINES: Final = "refines"
"""The invariant of what `watched` answers."""


class Foreign(Immutable):
    """What a step came to that the simpler protocol does not have: its state before, or None at the start, and after."""

    before: Any
    after: Any


def watched(rules: Rules) -> Rules:
    """The same protocol, where a step that its abstraction does not have leads to a Foreign state; the only invariant is that none does.

    Raises:
        UsageError: the protocol names no abstraction, or does not say which state of it belongs to a state.
    """
    abstraction = rules.abstraction
    if abstraction is None or rules.view is None:
        raise UsageError("the protocol does not say what it refines: it needs 'abstraction' and a method 'view'")
    view = lru_cache(maxsize=1 << 12)(rules.view)  # a state is looked at for each step from it, and to it

    @cache
    def allowed(state: Any) -> frozenset[Any]:
        return frozenset([state, *(after for _, after in abstraction.steps(state))])

    def watch(action: Action) -> Action:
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
        actions=tuple(map(watch, rules.actions)),
        invariants={REFINES: _is_known},
    )


def _is_known(state: Any) -> bool:
    """Every step is one of the abstraction, or changes nothing there."""
    return not isinstance(state, Foreign)
