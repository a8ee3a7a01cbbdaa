"""Normalization of action names to those of the models."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Final

import msgspec
import numpy as np

from ...histories.event import Missing
from ...histories.history import History
from ...histories.values import to_json
from ...specs.objects.register import INITIAL_READ
from ...specs.objects.registry import MODELS
from .objects import resolve_names_by_context
from .shapes import Shapes

_WORKLOAD_SYNONYMS: Final = {"increment": ("inc", "incr"), "decrement": ("dec", "decr")}
"""Synonyms for the actions that only workload checkers have. Models declare their own."""

_KEY_VALUE_NAMES: Final = {"read": "get", "write": "put"}
"""The key-value store's names for the actions of a register."""

_KEY_VALUE_ACTIONS: Final = frozenset({"read", "write", "get", "put", "append", "cas", "delete"})
_MAP_ONLY_ACTIONS: Final = frozenset({"get", "put", "append", "delete"})


_ELEMENT_SET_ACTIONS: Final = frozenset({"add", "contains", "read", "remove"})
"""The actions of a set with removals. In other histories, `remove` means `delete`."""

_WORKLOAD_ACTIONS: Final = (
    frozenset({"enqueue", "dequeue", "drain"}),
    frozenset({"add", "broadcast", "read"}),
    frozenset({"increment", "decrement", "subtract", "read"}),
    frozenset({"generate"}),
    frozenset({"echo"}),
)
"""The actions of each workload checker."""
_NOUNS: Final = frozenset(
    {
        "balance",
        "counter",
        "element",
        "entry",
        "event",
        "item",
        "items",
        "job",
        "key",
        "lock",
        "message",
        "register",
        "task",
    }
    | {"value", "values"}
)


def _action_sets() -> list[frozenset[str]]:
    return [*(model.actions for model in MODELS.values()), *_WORKLOAD_ACTIONS]


def _standard_names() -> dict[str, str]:
    """Return the standard action for each synonym."""
    tables = (_WORKLOAD_SYNONYMS, *(model.synonyms for model in MODELS.values()))
    return {synonym: action for table in tables for action, synonyms in table.items() for synonym in synonyms}


def known_actions() -> frozenset[str]:
    """Return the actions of all models and workload checkers, except `set`, which must not select the lossy map."""
    return frozenset[str]().union(*_action_sets()) - {"set"}


def plain_name(action: str) -> str:
    """Convert an action to kebab case and drop its receiver and object: `hits.getAndAdd` becomes `get-and-add`."""
    kebab = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "-", action).lower().replace("_", "-").strip("!?:/")
    name = re.split(r"[.:/]+", kebab)[-1]
    verb, _, noun = name.rpartition("-")
    return verb if noun in _NOUNS and (verb in known_actions() or verb in _standard_names()) else name


def with_standard_names(history: History, model_actions: Collection[str]) -> tuple[History, tuple[str, ...]]:
    """Rename actions to their standard names if that makes all of them known. Return the history and a note per rename."""
    shapes = Shapes(history)
    recorded_actions = sorted(shapes.actions)
    plain, standard = {action: plain_name(action) for action in recorded_actions}, _standard_names()
    names: Mapping[str, str] = {
        action: action if action in model_actions else standard.get(name, name) for action, name in plain.items()
    }
    if not any({*names.values()} <= action_set for action_set in _action_sets()):
        names = resolve_names_by_context(shapes, plain) or names
    if {*names.values()} <= _KEY_VALUE_ACTIONS and {*names.values()} & _MAP_ONLY_ACTIONS:
        names = {action: _KEY_VALUE_NAMES.get(name, name) for action, name in names.items()}
    if names.keys() == {*names.values()} or not {*names.values()} <= {*model_actions, *_ELEMENT_SET_ACTIONS}:
        return history, ()
    columns = history.columns
    actions = list(dict.fromkeys((*columns.actions, *names.values())))
    new_codes = np.array([actions.index(names.get(action, action)) for action in columns.actions], dtype=np.int32)
    action = np.where(columns.is_client(), new_codes[columns.action], columns.action)
    columns = msgspec.structs.replace(columns, actions=tuple(actions), action=action)
    notes = tuple(f"{action} is treated as {name}" for action, name in names.items() if action != name)
    renamed = history.replace(columns=columns)
    return renamed, notes


def with_observed_initial(history: History) -> tuple[History, tuple[str, ...]]:
    """Set the header's initial value from the `read-init` operations, if they all returned the same value."""
    if INITIAL_READ not in history.columns.actions or not isinstance(history.header.initial, Missing):
        return history, ()
    initial_values = Shapes(history).distinct_results(INITIAL_READ)
    if len(initial_values) != 1 or initial_values[0] is None:
        return history, ()
    header = msgspec.structs.replace(history.header, initial=initial_values[0])
    updated = history.replace(header=header)
    return updated, (f"registers start with {to_json(initial_values[0])}, the result of {INITIAL_READ}",)
