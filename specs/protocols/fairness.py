"""Fairness conditions on sets of steps: an action as a whole, the actions of one process, or all actions."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from typing import Any

from ...histories.errors import UsageError, no_such
from .marks import Fairness, FairnessMark, Mark, Marks
from .methods import parameter_names
from .steps import SpecStep


@dataclass(frozen=True, kw_only=True)
class FairnessCondition:
    """A family of sets of steps. Each set is fair as a whole: it is enabled or taken if one of its steps is.

    Attributes:
        kind: "weak" or "strong".
        actions: The actions, each with the positions of the parameters whose values select the set.
        per: The names of those parameters, or the name of `key`.
        key: A function of a step that selects the set instead, or None.
    """

    kind: Fairness
    actions: Mapping[str, tuple[int, ...]]
    per: tuple[str, ...] = ()
    key: Callable[[SpecStep], Hashable] | None = None

    def set_of(self, step: SpecStep) -> Hashable:
        """Return a value that identifies the set to which `step` belongs, or None if it belongs to none."""
        positions = self.actions.get(step.action)
        if positions is None:
            return None
        return self.key(step) if self.key else tuple(step.chosen[each] for each in positions)


def fairness_conditions(protocol: Any, marks: Marks) -> tuple[FairnessCondition, ...]:
    """Return the conditions that `weak_fairness` and `strong_fairness` declare.

    Raises:
        UsageError: A condition names an unknown action or parameter, or it is unclear which actions it covers.
    """
    actions = {name: mark for name, mark in marks.rules.items() if mark.decorator == "action"}
    return tuple(_condition(protocol, actions, each) for each in marks.fairness)


def _condition(protocol: Any, actions: Mapping[str, Mark], mark: FairnessMark) -> FairnessCondition:
    where = f"@{mark.kind}_fairness of {type(protocol).__name__}"
    for name in mark.actions:
        if name not in actions:
            raise UsageError(f"{where}: {no_such('action', name, actions)}")
    parameters = {name: parameter_names(getattr(protocol, name)) for name in mark.actions or actions}
    per = mark.per
    if callable(per):
        label = getattr(per, "__name__", "key").strip("<>")
        return FairnessCondition(
            kind=mark.kind, actions=dict.fromkeys(parameters, ()), per=(f"{label}(step)",), key=per
        )
    positions = {name: tuple(map(names.index, per)) for name, names in parameters.items() if set(per) <= set(names)}
    domains = {actions[name].choices[each] for name, indices in positions.items() for each in indices}
    for name, names in parameters.items():
        if name in positions:
            continue
        missing = next(each for each in per if each not in names)
        if not positions and not mark.actions:
            known = dict.fromkeys(each for names in parameters.values() for each in names)
            missing = next((each for each in per if each not in known), ", ".join(per))
            raise UsageError(f"{where}: {no_such('parameter', missing, known)}")
        if mark.actions or domains <= set(actions[name].choices):  # it may be the same parameter under another name
            raise UsageError(
                f"{where}: the action {name} has no parameter {missing!r}; rename its parameter, or list the fair "
                "actions without it"
            )
    return FairnessCondition(kind=mark.kind, actions=positions, per=per)
