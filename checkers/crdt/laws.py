"""Tests the join-semilattice laws of a merge function on recorded replica states.

A law that fails on recorded states is refuted. Otherwise it is upheld for the tested combinations, and the evidence
gives their number. If there are more than `tries_max` combinations, they are sampled deterministically with a fixed
stride. A counterexample is shrunk until none of its states can be replaced by a smaller recorded state.

The merge function receives copies, so that it cannot hide a violation by mutating its arguments.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from copy import deepcopy
from itertools import product
from math import gcd
from operator import eq
from reprlib import recursive_repr
from typing import Any, Final, NamedTuple, TypeAlias, TypeVar

from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict

S = TypeVar("S")
Merge: TypeAlias = Callable[[S, S], S]
Equal: TypeAlias = Callable[[S, S], bool]

TRIES_MAX: Final = 10_000


class _Law(NamedTuple):
    """An equation over `arity` states. `sides` computes its left and right sides."""

    name: str
    equation: str
    arity: int
    sides: Callable[..., tuple[Any, Any]]


def merge_is_a_join(
    states: Sequence[S],
    merge: Merge[S],
    *,
    equal: Equal[S] = eq,
    tries_max: int = TRIES_MAX,
    copy: Callable[[S], S] = deepcopy,
) -> Verdict:
    """Check that `merge` is idempotent, commutative, associative and inflationary on `states`.

    Define `a <= b` as `merge(a, b) == b`. Inflationary means that a merge is at least as large as its arguments. Each
    law is tested on at most `tries_max` combinations, with up to four merges each. For immutable states, `copy` can be
    the identity function.
    """

    def join(one: S, other: S) -> S:
        return merge(copy(one), copy(other))

    laws = (
        _Law("idempotent", "merge(a, a) = a", 1, lambda a: (join(a, a), a)),
        _Law("commutative", "merge(a, b) = merge(b, a)", 2, lambda a, b: (join(a, b), join(b, a))),
        _Law("inflationary", "merge(a, merge(a, b)) = merge(a, b)", 2, lambda a, b: (join(a, join(a, b)), join(a, b))),
        _Law(
            "associative",
            "merge(merge(a, b), c) = merge(a, merge(b, c))",
            3,
            lambda a, b, c: (join(join(a, b), c), join(a, join(b, c))),
        ),
    )
    return _check_laws("merge-is-a-join", laws, states, equal, tries_max)


def updates_inflate(
    changes: Sequence[tuple[S, S]],
    merge: Merge[S],
    *,
    equal: Equal[S] = eq,
    tries_max: int = TRIES_MAX,
    copy: Callable[[S], S] = deepcopy,
) -> Verdict:
    """Check that every update is an inflation: merging the old state into the new one leaves it unchanged.

    Args:
        changes: Recorded (before, after) pairs of states.
        merge: The data type's merge function.
        equal: The equality test for states.
        tries_max: The maximum number of changes to test.
        copy: Copies a state before it is merged. For immutable states, it can be the identity function.
    """

    def sides(change: tuple[S, S]) -> tuple[S, S]:
        before, after = change
        return merge(copy(before), copy(after)), after

    law = _Law("inflationary update", "merge(before, after) = after", 1, sides)
    return _check_laws("updates-inflate", (law,), changes, equal, tries_max)


def _check_laws(
    checker: str, laws: Sequence[_Law], recorded: Sequence[Any], equal: Equal[Any], tries_max: int
) -> Verdict:
    """Test the laws on recorded states, smallest first, so that the first counterexample is small."""
    states, tried = sorted(recorded, key=lambda state: len(_format_state(state))), {}
    for law in laws:
        count = 0
        for indices in _combinations(len(states), law.arity, tries_max):
            count += 1
            if not _holds(law, states, indices, equal):
                anomaly = _explain_violation(law, [states[index] for index in _shrink(law, states, indices, equal)])
                return Refuted(anomaly, checker=checker, method="tested on recorded states")
        tried[law.name] = f"{count} of {len(states) ** law.arity}"
    if not states:
        return Undecided("there are no recorded states to test", is_vacuous=True, checker=checker)
    return Upheld(checker=checker, method="tested on recorded states", evidence={"tried": tried})


def _combinations(count: int, arity: int, tries_max: int) -> Iterator[tuple[int, ...]]:
    """Yield tuples of indices below `count`: all of them, or `tries_max` sampled with a fixed stride."""
    total = count**arity
    if total <= tries_max:
        yield from product(range(count), repeat=arity)
        return
    stride = next(each for each in range(max(1, total * 618 // 1000), total + 2) if gcd(each, total) == 1)
    for number in range(tries_max):
        yield tuple(number * stride % total // count**digit % count for digit in reversed(range(arity)))


def _holds(law: _Law, states: Sequence[Any], indices: tuple[int, ...], equal: Equal[Any]) -> bool:
    return equal(*law.sides(*(states[index] for index in indices)))


def _shrink(law: _Law, states: Sequence[Any], indices: tuple[int, ...], equal: Equal[Any]) -> tuple[int, ...]:
    """Replace states of the counterexample by smaller ones while the law still fails."""
    position = 0
    while position < len(indices):
        for index in range(indices[position]):
            smaller = (*indices[:position], index, *indices[position + 1 :])
            if not _holds(law, states, smaller, equal):
                indices, position = smaller, -1
                break
        position += 1
    return indices


def _explain_violation(law: _Law, arguments: Sequence[Any]) -> Anomaly:
    left, right = law.sides(*arguments)
    bindings = [f"{name} = {_format_state(argument)}" for name, argument in zip("abc", arguments, strict=False)]
    return Anomaly(
        kind=f"not-{law.name.replace(' ', '-')}",
        explanation=(
            f"{law.name}: {law.equation}",
            *bindings,
            f"The left side is {_format_state(left)}",
            f"The right side is {_format_state(right)}",
        ),
    )


@recursive_repr()
def _format_state(state: Any) -> str:
    """Return the repr of a state, without what varies between processes: the order of sets, and addresses."""
    match state:
        case object(__dict__=attributes) if type(state).__repr__ is object.__repr__:
            fields = (f"{name}={_format_state(value)}" for name, value in attributes.items())
            return f"{type(state).__name__}({', '.join(fields)})"
        case set() | frozenset():
            return "{" + ", ".join(sorted(map(_format_state, state))) + "}"
        case dict():
            return (
                "{" + ", ".join(f"{_format_state(key)}: {_format_state(value)}" for key, value in state.items()) + "}"
            )
        case tuple() if type(state) is tuple:
            return "(" + ", ".join(map(_format_state, state)) + ")"
    return repr(state)
