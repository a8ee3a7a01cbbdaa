"""A model's transition relation on integer codes, computed lazily and memoized."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence, Sized
from typing import Any, Final

from ...histories.event import Missing
from ...histories.values import Value, identity, same
from ...specs.model import Call, Model, get_accepts
from .prepare import BARRIER, OpSignature, SignatureTable

Transition = Callable[[int, int], tuple[int, ...]]
"""Maps a state code and a signature code to the codes of the possible next states."""

Purity = Sequence[bool] | Mapping[int, bool]
"""Maps the code of each signature in a search to whether it never changes the state."""

START: Final = (0,)
"""The default start states of a search: only the initial state, whose code is 0."""

MEMORY_MAX: Final = 4 << 30
"""Default memory limit in bytes for states and transitions."""

ENTRY_BYTES: Final = 250
"""Estimated bytes for one configuration, state or transition, including its hash table entry."""


class Transitions:
    """A memoized transition table: `transitions(state, signature)` returns the codes of the possible next states.

    States are numbered in order of discovery, starting with 0 for the initial state. They are compared by `identity`,
    so a state that holds `true` differs from one that holds `1`.

    Once the table exceeds `memory_max`, it `is_full` and new transitions have no successors. The search then
    terminates, and its result must be treated as undecided.
    """

    def __init__(self, signatures: SignatureTable, memory_max: int = MEMORY_MAX) -> None:
        self._signatures, self._bytes_left = signatures, memory_max
        self._model: Model[Any] = signatures.model
        self._states: list[Any] = []
        self._codes: dict[Any, int] = {}
        self._cache: dict[tuple[int, int], tuple[int, ...]] = {}
        self.code(self._model.initial())

    def __call__(self, state: int, signature: int) -> tuple[int, ...]:
        """Return the distinct next states, or () if the operation is impossible."""
        key = (state, signature)
        successors = self._cache.get(key)
        if successors is None:
            if self.is_full:
                return ()
            self._bytes_left -= ENTRY_BYTES
            next_states = outcomes(self._model, self._states[state], self._signatures[signature])
            successors = self._cache[key] = tuple(dict.fromkeys(self.code(each) for each in next_states))
        return successors

    @property
    def is_full(self) -> bool:
        """Whether the memory limit is exceeded."""
        return self._bytes_left < 0

    def results(self, state: int, call: Call) -> list[tuple[int, Value]]:
        """Return each (next state, result) of a call. For a model with `accepts`, the list may be incomplete."""
        return [(self.code(after), returned) for after, returned in self._model.step(self._states[state], call)]

    def state(self, code: int) -> Any:
        """Return the state that has this code."""
        return self._states[code]

    def code(self, state: Any) -> int:
        """Return the code of a state, adding it if it is new."""
        key = identity(state)
        code = self._codes.get(key)
        if code is None:
            code = self._codes[key] = len(self._states)
            self._states.append(state)
            self._bytes_left -= ENTRY_BYTES + _bytes_of(state)
        return code


def _bytes_of(state: Any) -> int:
    """Estimate the shallow size of a state, identically on all platforms. Nested values are mostly shared."""
    if not isinstance(state, Sized):
        return 0
    return len(state) * (1 if isinstance(state, str | bytes) else 8 if isinstance(state, tuple) else 100)


def outcomes(model: Model[Any], state: Any, signature: OpSignature) -> Iterable[Any]:
    """Yield the states that can result from an operation with this signature, in the model's order."""
    if signature is BARRIER:
        return
    if signature.optional:
        yield state
    yield from _effects(model, state, signature)


def _effects(model: Model[Any], state: Any, signature: OpSignature) -> Iterable[Any]:
    accepts = get_accepts(model)
    if accepts is not None:
        yield from accepts(state, signature.call, signature.result)
        return
    yield from (
        after for after, returned in model.step(state, signature.call) if _matches_result(returned, signature.result)
    )


def _matches_result(returned: Value, result: Value | Missing) -> bool:
    return isinstance(result, Missing) or same(returned, result)
