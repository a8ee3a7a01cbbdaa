"""Setting a model up with the initial values of a history: one for all objects, and others by key."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import Enum
from typing import Any, Final

from ..histories.errors import UsageError
from ..histories.event import Missing
from ..histories.header import key_name
from ..histories.history import History
from ..histories.values import Value, identity
from .model import Call, Model, get_for_history, get_with_initial, is_cell, model_name

_SHARED_MEMBERS: Final = frozenset(
    {
        "acknowledgements",
        "actions",
        "appends",
        "by_process",
        "is_pure",
        "observing_actions",
        "puts",
        "shard",
        "shows",
        "steps_tell",
        "validate",
    }
)
"""The optional members that do not depend on the initial state. The monitors and order repair need others."""


def with_initial_state(model: Model[Any], history: History) -> Model[Any]:
    """Return the model set up for `history`: apply `with_initial` to the header's initial value, then `for_history`."""
    initial, unconfigured = history.header.initial, model
    if not isinstance(initial, Missing) and (with_initial := get_with_initial(model)) is not None:
        model = with_initial(initial)
    if (for_history := get_for_history(model)) is not None:
        model = for_history(history)
    if not history.header.initial_by_key:
        return model
    return (
        model if isinstance(model, InitialByKey) else InitialByKey(model, history.header.initial_by_key, unconfigured)
    )


class _Start(Enum):
    STATE = "the initial state of the key"


class InitialByKey:
    """A model whose objects start with the given values. It is checked by the general search.

    Args:
        model: The model for keys without a value of their own, already set up for the history.
        values: The initial values, by the name of the key.
        unconfigured: The same model without any initial value.

    Raises:
        UsageError: The model defines its own initial state.
    """

    def __init__(self, model: Model[Any], values: Mapping[str, Value], unconfigured: Model[Any]) -> None:
        self._model, self.name = model, model_name(model)
        self._default = model, model.initial()
        self._by_key: dict[str, tuple[Model[Any], Any]] = {}
        if state_with := getattr(model, "state_with", None):  # one state holds all keys
            self._default = model, state_with(values)
        elif is_cell(model):
            self._by_key = {name: (model, value) for name, value in values.items()}
        elif with_initial := get_with_initial(unconfigured):
            models = {name: with_initial(value) for name, value in values.items()}
            self._by_key = {name: (each, each.initial()) for name, each in models.items()}
        else:
            raise UsageError(f"the model {self.name} defines its own initial state; omit --initial-by-key")

    def __getattr__(self, name: str) -> Any:
        if name in _SHARED_MEMBERS:
            return getattr(self._model, name)
        if name in {"accepts", "explain"} and hasattr(self._model, name):
            return getattr(self, f"_{name}")
        raise AttributeError(name)

    def initial(self) -> Any:
        """Return a placeholder for the initial state. Each call shows which key it stands for."""
        return _Start.STATE

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Value]]:
        """Yield every possible next state with its result."""
        model, start = self._model_and_start(call)
        for after, result in model.step(_actual(state, start), call):
            yield _stored(after, start), result

    def _accepts(self, state: Any, call: Call, result: Value | Missing) -> Iterator[Any]:
        model, start = self._model_and_start(call)
        return (_stored(after, start) for after in model.accepts(_actual(state, start), call, result))

    def _explain(self, state: Any, call: Call) -> Any:
        model, start = self._model_and_start(call)
        return model.explain(_actual(state, start), call)

    def _model_and_start(self, call: Call) -> tuple[Any, Any]:
        return self._by_key.get(key_name(call.key), self._default)


def _actual(state: Any, start: Any) -> Any:
    return start if state is _Start.STATE else state


def _stored(state: Any, start: Any) -> Any:
    """Return the placeholder for the initial state, because the search requires that a read keeps the state as it is."""
    return _Start.STATE if state is start or identity(state) == identity(start) else state
