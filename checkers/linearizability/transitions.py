"""A model as a table from numbers to numbers, filled in when somebody asks; the model runs once per distinct question."""

from __future__ import annotations

from collections.abc import Iterable, Sized
from typing import Any, Final

from ...histories.event import Missing
from ...histories.values import Value, identity, same
from ...specs.model import Call, Model
from .prepare import BARRIER, Form, Forms

START: Final = (0,)
"""The code of the initial state, as the states that a search starts from."""

MEMORY_MAX: Final = 4 << 30
"""The bytes for states and transitions, where nobody says otherwise."""

ENTRY_BYTES: Final = 250
"""What it takes to keep a configuration, a state or a transition, with its place in a table."""


class Transitions:
    """`transitions(state, form)` are the states in which an operation of that form can leave that state.

    States are numbered in the order in which they are met; the initial one is 0. States meet by `identity`, so that a
    state that holds `true` is another one than a state that holds `1`.

    It counts the bytes that it keeps. Beyond `memory_max` it `is_full`, and no state follows on a new question: whoever searches
    comes to an end, and has not decided anything by that.
    """

    def __init__(self, forms: Forms, memory_max: int = MEMORY_MAX) -> None:
        self._forms, self._room = forms, memory_max
        self._model: Model[Any] = forms.model
        self._states: list[Any] = []
        self._codes: dict[Any, int] = {}
        self._known: dict[tuple[int, int], tuple[int, ...]] = {}
        self.code(self._model.initial())

    def __call__(self, state: int, form: int) -> tuple[int, ...]:
        """Every state that may follow, none twice; none at all where the operation is impossible."""
        question = (state, form)
        found = self._known.get(question)
        if found is None:
            if self.is_full:
                return ()
            self._room -= ENTRY_BYTES
            after = outcomes(self._model, self._states[state], self._forms[form])
            found = self._known[question] = tuple(dict.fromkeys(self.code(each) for each in after))
        return found

    @property
    def is_full(self) -> bool:
        """Whether it has used up its memory."""
        return self._room < 0

    def answers(self, state: int, call: Call) -> list[tuple[int, Value]]:
        """What the object may answer in that state, each with the state that follows; of a model with `accepts` nobody knows."""
        return [(self.code(after), answer) for after, answer in self._model.step(self._states[state], call)]

    def state(self, code: int) -> Any:
        """The state of that number."""
        return self._states[code]

    def code(self, state: Any) -> int:
        """The number of a state."""
        key = identity(state)
        code = self._codes.get(key)
        if code is None:
            code = self._codes[key] = len(self._states)
            self._states.append(state)
            self._room -= ENTRY_BYTES + _bytes_of(state)
        return code


def _bytes_of(state: Any) -> int:
    """About what the members of a state take, the same on every machine; what is within them is mostly shared."""
    if not isinstance(state, Sized):
        return 0
    return len(state) * (1 if isinstance(state, str | bytes) else 8 if isinstance(state, tuple) else 100)


def outcomes(model: Model[Any], state: Any, form: Form) -> Iterable[Any]:
    """The states that may follow when an operation of this form takes effect, in the order of the model."""
    if form is BARRIER:
        return
    if form.optional:
        yield state
    yield from _effects(model, state, form)


def _effects(model: Model[Any], state: Any, form: Form) -> Iterable[Any]:
    accepts = getattr(model, "accepts", None)
    if accepts is not None:
        yield from accepts(state, form.call, form.result)
        return
    yield from (after for after, answer in model.step(state, form.call) if _agree(answer, form.result))


def _agree(answer: Value, result: Value | Missing) -> bool:
    return isinstance(result, Missing) or same(answer, result)
