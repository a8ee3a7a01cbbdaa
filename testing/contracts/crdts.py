"""The contract test for state-based CRDTs: replicas that have seen the same updates must have the same state."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from copy import deepcopy
from operator import eq
from typing import Any, Final, TypeAlias, TypeVar

from hypothesis import given
from hypothesis import strategies as st

from ...checkers.crdt.laws import merge_is_a_join, updates_inflate
from ...checkers.verdict import Refuted
from ...histories.errors import UsageError
from .properties import run_property

__all__ = ["REPLICAS", "TRIES_MAX", "Stamp", "check_crdt"]

__tracebackhide__ = True  # pytest shows the test's frame and hides those of this module

S = TypeVar("S")
U = TypeVar("U")
Stamp: TypeAlias = tuple[int, str]
"""The id of an update: a globally increasing sequence number and the name of the replica that makes the update."""

REPLICAS: Final = ("n1", "n2", "n3")
TRIES_MAX: Final = 100


def check_crdt(
    initial: S,
    update: Callable[[S, U, Stamp], S],
    updates: st.SearchStrategy[U],
    merge: Callable[[S, S], S],
    *,
    equal: Callable[[S, S], bool] = eq,
) -> None:
    """Assert that a state-based CRDT forms a join semilattice and that its updates are inflationary.

    Three replicas apply updates and merge each other's states. On all states reached, `merge` must be idempotent,
    commutative, associative and inflationary, and every update must move the state up in the lattice.

        check_crdt(frozenset(), lambda state, element, stamp: state | {element}, st.sampled_from("ab"), frozenset.union)

    Args:
        initial: The initial state of every replica.
        update: Takes a state, an update and its `Stamp`, and returns the new state. It may mutate the state, which is a
            copy.
        updates: A strategy for the updates.
        merge: Returns the merge of two states. It may mutate them, as they are copies.
        equal: Returns whether two states are equal. A class without `__eq__` needs it.

    Raises:
        AssertionError: A property is violated.
        UsageError: States cannot be copied or compared. For native objects, use a CRDT conformance suite instead.
            It is also raised if `update` or `merge` returns nothing.
    """
    _check_state(initial, equal)
    update, merge = _requiring_result(update, "update"), _requiring_result(merge, "merge")
    indices = st.integers(0, len(REPLICAS) - 1)

    @given(st.lists(st.tuples(indices, indices, updates), max_size=8))
    def converges(steps: Sequence[tuple[int, int, U]]) -> None:
        current: list[S] = [initial] * len(REPLICAS)
        states, changes = [initial], []
        for number, (target, source, operation) in enumerate(steps, 1):
            before = current[target]
            if source == target:
                current[target] = update(deepcopy(before), operation, (number, REPLICAS[target]))
                changes.append((before, current[target]))
            else:
                current[target] = merge(deepcopy(before), deepcopy(current[source]))
            _check_state(current[target], equal)
            states.append(current[target])
        _require(merge_is_a_join(states, merge, equal=equal, tries_max=TRIES_MAX))
        _require(updates_inflate(changes, merge, equal=equal, tries_max=TRIES_MAX))

    run_property(converges)


def _requiring_result(function: Callable[..., S], name: str) -> Callable[..., S]:
    """Wrap a function of a state so that it raises `UsageError` if it returns None for a state that is not None."""

    def call(state: S, *arguments: Any) -> S:
        result = function(state, *arguments)
        if result is None and state is not None:
            raise UsageError(f"`{name}` returned None; return the new state, even if it was changed in place")
        return result

    return call


def _check_state(state: S, equal: Callable[[S, S], bool]) -> None:
    """Raise `UsageError` unless a state equals its own copy. Otherwise every law would seem to fail."""
    name = type(state).__name__
    try:
        copy = deepcopy(state)
    except Exception as error:  # native objects raise all sorts of errors
        raise UsageError(
            f"check_crdt cannot copy a state of type {name} ({error}). Write an adapter with `save` and `load` instead, "
            "such as a subclass of `upheld.conformance.MapAdapter`, and run `upheld conform crdt-map FILE`; "
            "`upheld list suites` shows the other kinds"
        ) from error
    try:
        is_equal = bool(equal(copy, state))
    except ValueError:  # an array compares element by element
        if equal is not eq:
            raise
        is_equal = False
    if not is_equal:
        advice = "pass `equal`" if equal is eq else "pass an `equal` that compares contents"
        raise UsageError(
            f"a state of type {name} does not equal its own copy; define `__eq__` on it and its parts, or {advice}, "
            "as in `equal=lambda a, b: vars(a) == vars(b)`"
        )


def _require(verdict: Any) -> None:
    assert not isinstance(verdict, Refuted), str(verdict.anomaly)
