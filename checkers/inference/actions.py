"""The user's own names for actions, from `--actions`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ...histories.errors import UsageError, no_such
from ...histories.event import MISSING
from ...specs.model import Model, is_shipped, model_name
from ...specs.objects.counter import Counter
from .counters import parse_counter_action
from .decisions import Decision
from .names import actions_of, kebab_case, known_actions, names_in, standard_names
from .transactions import LOG_STEPS
from .view import OperationView

IGNORE: Final = "ignore"
"""The target that sets an action aside."""


def apply_user_actions(view: OperationView, actions: Mapping[str, str], model: Model[Any] | None) -> None:
    """Rename or set aside the actions that the user has mapped. A name that the history does not have is skipped.

    Raises:
        UsageError: A target is not an action of the model or, without a model, of any built-in one.
    """
    targets = {name: _resolve(name, target, model) for name, target in actions.items()}
    by_kebab_case = {kebab_case(name): target for name, target in targets.items() if name not in view.actions}
    for action in sorted(view.actions):
        target, rows = targets.get(action) or by_kebab_case.get(kebab_case(action)), view.had_action(action)
        if target is MISSING:
            view.apply(Decision("action", action, "accepted", "set aside by --actions"), rows, action=MISSING)
        elif target is not None:
            view.apply(
                Decision("action", action, "interpreted", f"treated as {target}, by --actions"), rows, action=target
            )


def _resolve(name: str, target: str, model: Model[Any] | None) -> Any:
    """Return the action that `target` stands for, or MISSING for `ignore`."""
    actions = known_actions() | LOG_STEPS if model is None else actions_of(model)
    plain = kebab_case(target)
    if target in actions:
        return target
    if plain == IGNORE:
        return MISSING
    if model is None and plain in {"put-if-absent", "setnx"}:  # see `versions`
        return plain
    if own := [action for action in sorted(actions) if kebab_case(action) == plain]:
        return own[0]
    if (model is None or isinstance(model, Counter)) and parse_counter_action(plain) is not None:
        return plain
    if model is None and plain in standard_names():
        return standard_names()[plain]
    if model is not None and is_shipped(model) and (names := names_in(model, [target])):
        return names[target]
    owner = "" if model is None else f"the model {model_name(model)}"
    error = no_such("action", target, [*sorted(actions), IGNORE], of=owner)
    raise UsageError(f"--actions {name}={target}: {error}")
