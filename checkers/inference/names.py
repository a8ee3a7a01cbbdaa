"""The standard names of actions, and the names by which clients record them.

See docs/reference/check-inference.md.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Any, Final

from ...specs.model import Model
from ...specs.objects.cas_register import CasRegister
from ...specs.objects.kv import KeyValue
from ...specs.objects.registry import MODELS
from .decisions import Decision
from .view import OperationView
lazy from .vocabularies import resolve_names_by_context, translations

_WORKLOAD_SYNONYMS: Final = {"increment": ("inc", "incr"), "decrement": ("dec", "decr")}
"""Synonyms for the actions that only workload checkers have. Models declare their own."""

_KEY_VALUE_NAMES: Final = {"read": "get", "write": "put"}
"""The key-value store's names for the actions of a register."""

_STORE_ACTIONS: Final = KeyValue.actions | {"exists", "put_if_absent"}
"""The actions of a key-value store, including those that inference adds to the model `kv`."""

_KEY_VALUE_ACTIONS: Final = _STORE_ACTIONS | {"read", "write"}
_MAP_ONLY_ACTIONS: Final = frozenset({"get", "put", "append", "delete", "exists", "put_if_absent"})

_WORKLOAD_ACTIONS: Final = (
    _STORE_ACTIONS,
    frozenset({"enqueue", "dequeue", "peek", "drain"}),
    frozenset({"add", "broadcast", "read"}),
    frozenset({"increment", "decrement", "subtract", "read"}),
    frozenset({"push_front", "push_back", "pop_front", "pop_back", "peek_front", "peek_back"}),
    frozenset({"generate"}),
    frozenset({"echo"}),
)
"""The actions of each workload that is not a named model."""

_NOUNS: Final = frozenset(
    {"balance", "counter", "element", "entry", "event", "item", "items", "job", "key", "lock", "message"}
    | {"nowait", "object", "register", "task", "value", "values"}
)
"""Words that may follow the name of an action without changing its meaning."""


def action_sets() -> list[frozenset[str]]:
    """Return the actions of each model and workload."""
    return [*(model.actions for model in MODELS.values()), *_WORKLOAD_ACTIONS]


def standard_names() -> dict[str, str]:
    """Return the standard action for each synonym, and for its own name in kebab case."""
    tables = (_WORKLOAD_SYNONYMS, *(model.synonyms for model in MODELS.values()))
    own = {kebab_case(action): action for action in sorted(known_actions())}
    return own | {synonym: action for table in tables for action, synonyms in table.items() for synonym in synonyms}


def known_actions() -> frozenset[str]:
    """Return the actions of all models and workload checkers, except `set`, which must not select the lossy map."""
    return frozenset[str]().union(*action_sets()) - {"set"}


def kebab_case(name: str) -> str:
    """Convert `addFirst`, `add_first` or `__add_first__` to `add-first`."""
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "-", name).lower().replace("_", "-").strip("-!?:/")


def plain_name(action: str) -> str:
    """Convert an action to kebab case and drop its receiver and object: `hits.getAndAdd` becomes `get-and-add`."""
    name = re.split(r"[.:/]+", kebab_case(action))[-1].strip("-")
    verb, _, noun = name.rpartition("-")
    return verb if noun in _NOUNS and verb in standard_names() else name


def recorded_names(view: OperationView, *actions: str) -> set[str]:
    """Return the plain names with which the operations that now have these actions were recorded."""
    return {*map(plain_name, view.recorded_actions(*actions))}


def actions_of(model: Model[Any]) -> frozenset[str]:
    """Return the actions that a history of this model may have."""
    return _STORE_ACTIONS if type(model) is KeyValue else model.actions


def rename_actions(view: OperationView, model: Model[Any] | None) -> None:
    """Give the actions the names that `model` has for them or, without a model, those of the object they suggest."""
    if view.actions <= (CasRegister if model is None else model).actions:
        return
    if isinstance(model, KeyValue) and view.actions <= CasRegister.actions:
        return  # exactly the actions of another model, so the name is probably a mistake
    names = _guess_names(view) if model is None else names_in(model, view.actions)
    for action, rows in [(action, view.has_action(action)) for action in names if names[action] != action]:
        remedy = f"to override, pass --actions {action}=ACTION"
        view.apply(
            Decision("action", action, "interpreted", f"treated as {names[action]}", remedy), rows, action=names[action]
        )


def names_in(model: Model[Any], actions: Collection[str]) -> Mapping[str, str]:
    """Return the model's name for as many of `actions` as one vocabulary has."""
    available = actions_of(model)
    own = {kebab_case(action): action for action in available}
    plain, standard = {action: plain_name(action) for action in sorted(actions)}, standard_names()
    best: dict[str, str] = {}
    for vocabulary in ({}, *translations(available)):
        candidates = {
            action: (action, vocabulary.get(name), own.get(name), synonym, vocabulary.get(synonym))
            for action, name in plain.items()
            for synonym in (standard.get(name, name),)
        }
        names = {action: name for action, each in candidates.items() for name in reversed(each) if name in available}
        best = max(best, names, key=len)
    return best


def _guess_names(view: OperationView) -> Mapping[str, str]:
    """Return the standard name of each action, or nothing if that would leave one unknown."""
    known, standard = known_actions(), standard_names()
    plain = {action: plain_name(action) for action in sorted(view.actions)}
    names: Mapping[str, str] = {
        action: action if action in known else standard.get(name, name) for action, name in plain.items()
    }
    may_be_queue = {*names.values()} == {"add", "remove"}  # Java's names, if `remove` takes no element
    if may_be_queue or not any({*names.values()} <= action_set for action_set in action_sets()):
        names = resolve_names_by_context(view, plain, standard) or names
    if {*names.values()} <= _KEY_VALUE_ACTIONS and {*names.values()} & _MAP_ONLY_ACTIONS:
        names = {action: _KEY_VALUE_NAMES.get(name, name) for action, name in names.items()}
    return names if {*names.values()} <= known else {}
