"""The initial states of a protocol."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final

from ...histories.errors import UsageError
from ..renamed import member_name
from .marks import Mark
from .methods import accepts
from .values import fields_of, format_value, in_any_fixed_order

_HASHABLE: Final = "build states from tuples and frozensets, in an Immutable, a named tuple or a frozen dataclass"


def initial_method(protocol: Any, marks: Mapping[str, Mark]) -> str:
    """Return "initial" or "initial_states": the method that defines the initial states. A subclass may switch."""
    name = type(protocol).__name__
    is_domain = any("initial_states" in mark.choices for mark in marks.values())
    chosen = (
        "initial" if is_domain and hasattr(protocol, "initial") else member_name(protocol, "initial_states", "initial")
    )
    method = getattr(protocol, chosen, None)
    if not callable(method):
        raise UsageError(
            f"{name} is not a protocol: it needs a method 'initial' that returns the initial state, or a method "
            "'initial_states' that returns several"
        )
    if chosen == "initial" and not is_domain and _defines_both(protocol):
        raise UsageError(f"{name} defines both 'initial' and 'initial_states'; remove one of them")
    if chosen in marks:
        raise UsageError(f"{name}.{chosen} is not a rule; remove @{marks[chosen].decorator}")
    if not accepts(method, 0) or inspect.iscoroutinefunction(method):
        raise UsageError(f"{name}.{chosen} must be a plain method without parameters: def {chosen}(self)")
    return chosen


def _defines_both(protocol: Any) -> bool:
    """Return whether the most derived definition of `initial` has one of `initial_states` beside it."""
    if not hasattr(protocol, "initial_states"):
        return False
    return "initial_states" in next((vars(each) for each in type(protocol).__mro__ if "initial" in vars(each)), ())


def initial_states_of(protocol: Any, method: str, within: Callable[[Any], Any] | None) -> list[Any]:
    """Return the distinct initial states in an order that is the same in every process, those within the bounds first.

    Raises:
        UsageError: The result of `method` is malformed, or no initial state satisfies the state constraint.
    """
    name = type(protocol).__name__
    where, result = f"{name}.{method}()", getattr(protocol, method)()
    states = _only_state(result, where) if method == "initial" else _all_states(result, where)
    if within is None:
        return states
    inside: list[Any] = []
    outside: list[Any] = []
    for state in states:
        (inside if within(state) else outside).append(state)
    if not inside:
        subject = "the initial state" if len(states) == 1 else "every initial state"
        raise UsageError(f"{subject} of {name} violates its state constraint: 'within' returns false")
    return inside + outside


def _only_state(state: Any, where: str) -> list[Any]:
    if isinstance(state, list | set | Iterator):
        raise UsageError(
            f"{where} returned a {type(state).__name__}, but must return one hashable state. For several initial "
            f"states, name the method 'initial_states'; otherwise {_HASHABLE}"
        )
    _check_state(state, where)
    return [state]


def _all_states(result: Any, where: str) -> list[Any]:
    if not isinstance(result, Iterable) or isinstance(result, str | Mapping) or fields_of(result) is not None:
        raise UsageError(
            f"{where} returned {format_value(result)}, but must return a collection of states or yield them; for a "
            "single state, name the method 'initial'"
        )
    states = list(result)
    if not states:
        raise UsageError(f"{where} returned no state; check its conditions and the bounds")
    for state in states:
        _check_state(state, where)
    return in_any_fixed_order(dict.fromkeys(states))


def _check_state(state: Any, where: str) -> None:
    if state is None:
        raise UsageError(f"{where} returned None, which cannot be a state; is a 'return' missing?")
    try:
        hash(state)
    except TypeError as error:
        raise UsageError(
            f"{where} returned the state {format_value(state)}, which cannot be hashed ({error}); {_HASHABLE}"
        ) from None
