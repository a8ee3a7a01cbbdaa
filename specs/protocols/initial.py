"""The initial states of a protocol."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from typing import Any, Final

from ...histories.errors import UsageError
from .marks import Mark
from .methods import accepts
from .values import fields_of, format_value, in_any_fixed_order

_HASHABLE: Final = "build states from tuples and frozensets, in an Immutable, a named tuple or a frozen dataclass"


class TooManyInitialStates(Exception):
    """The protocol has more initial states than the limit allows."""


def initial_method(protocol: Any, marks: Mapping[str, Mark]) -> str:
    """Return "initial" or "initial_states": the method that defines the initial states.

    `initial` takes precedence, because a protocol that has it may use the other name for something else.
    """
    name = type(protocol).__name__
    chosen = "initial" if callable(getattr(protocol, "initial", None)) else "initial_states"
    method = getattr(protocol, chosen, None)
    if not callable(method):
        raise UsageError(
            f"{name} is not a protocol: it needs a method 'initial' that returns the initial state, or a method "
            "'initial_states' that returns several"
        )
    if chosen in marks:
        raise UsageError(f"{name}.{chosen} is not a rule; remove @{marks[chosen].decorator}")
    if not accepts(method, 0) or inspect.iscoroutinefunction(method):
        raise UsageError(f"{name}.{chosen} must be a plain method without parameters: def {chosen}(self)")
    return chosen


def has_unused_initial_states(protocol: Any, method: str) -> bool:
    """Return whether the protocol has an `initial_states` that could be meant as a declaration, but is not used."""
    member = getattr(protocol, "initial_states", None) if method == "initial" else None
    return accepts(member, 0) if callable(member) else isinstance(member, Iterable)


def initial_states_of(
    protocol: Any, method: str, within: Callable[[Any], Any] | None, states_max: int | None
) -> tuple[list[Any], list[Any]]:
    """Return the distinct initial states within the bounds and outside them, in the same order in every process.

    Raises:
        UsageError: The result of `method` is malformed, or no initial state satisfies the state constraint.
        TooManyInitialStates: There are more than `states_max`.
    """
    name = type(protocol).__name__
    where, result = f"{name}.{method}()", getattr(protocol, method)()
    states = _only_state(result, where) if method == "initial" else _all_states(result, where, states_max)
    if within is None:
        return states, []
    inside: list[Any] = []
    outside: list[Any] = []
    for state in states:
        (inside if within(state) else outside).append(state)
    if not inside:
        subject = "the initial state" if len(states) == 1 else "every initial state"
        raise UsageError(f"{subject} of {name} violates its state constraint: 'within' returns false")
    return inside, outside


def _only_state(state: Any, where: str) -> list[Any]:
    if isinstance(state, list | set | Iterator):
        raise UsageError(
            f"{where} returned a {type(state).__name__}, but must return one hashable state. For several initial "
            f"states, name the method 'initial_states'; otherwise {_HASHABLE}"
        )
    _check_state(state, where)
    return [state]


def _all_states(result: Any, where: str, states_max: int | None) -> list[Any]:
    if not isinstance(result, Iterable) or isinstance(result, str | Mapping) or fields_of(result) is not None:
        raise UsageError(
            f"{where} returned {format_value(result)}, but must return a collection of states or yield them; for a "
            "single state, name the method 'initial'"
        )
    states: dict[Any, None] = {}
    for state in _yielded(result, where) if isinstance(result, Generator) else result:
        _check_state(state, where)
        states[state] = None
        if states_max is not None and len(states) > states_max:
            raise TooManyInitialStates
    if not states:
        raise UsageError(f"{where} returned no state; check its conditions and the bounds")
    return in_any_fixed_order(states)


def _yielded(states: Generator[Any, None, Any], where: str) -> Iterator[Any]:
    returned = yield from states
    if returned is not None and returned not in ([], ()):
        raise UsageError(f"{where} uses 'yield', so 'return' discards {format_value(returned)}; yield every state")


def _check_state(state: Any, where: str) -> None:
    if state is None:
        raise UsageError(f"{where} returned None, which cannot be a state; is a 'return' missing?")
    try:
        hash(state)
    except TypeError as error:
        raise UsageError(
            f"{where} returned the state {format_value(state)}, which cannot be hashed ({error}); {_HASHABLE}"
        ) from None
