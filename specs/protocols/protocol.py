"""The building blocks of a protocol specification: a transition system written in plain Python.

    class State(Immutable):
        holder: int | None = None

    class Lock:
        def __init__(self, processes: int = 2) -> None:
            self.processes = range(processes)

        def initial(self) -> State:
            return State()

        @action("processes")
        def take(self, state: State, process: int) -> State | None:
            return State(process) if state.holder is None else None

        @invariant
        def held_by_a_process(self, state: State) -> bool:
            return state.holder is None or state.holder in self.processes

A state is an immutable, hashable value. An action is a function of a state and its parameters that returns the next
state, or None if it is not enabled. Actions must be deterministic, so that a run can be replayed from its steps.

A protocol may also define these members:

- `within(state) -> bool`: a state constraint, like TLC's CONSTRAINT. A state for which it is false must still satisfy
  the invariants, but is neither counted nor expanded.
- `canonical(state)`: a canonical form for symmetry reduction. It must be equal for states that differ only by a
  permutation of interchangeable parts, such as acceptors. Its former name, `unnamed`, still works.
- `outline(state)`: a coarse, hashable summary of a state, used to measure specification coverage. States with equal
  outlines count as one, so it should omit node identities and unbounded counters such as terms.
- `abstraction` and `view(state)`: a simpler protocol that this one refines, and the refinement mapping to its states.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, Literal, NamedTuple, TypeAlias, TypeVar, dataclass_transform

import msgspec
from msgspec.structs import replace

__all__ = ["Immutable", "action", "eventually", "invariant", "put", "replace"]

F = TypeVar("F", bound=Callable[..., Any])
T = TypeVar("T")

Fairness: TypeAlias = Literal["", "weak", "strong"]

MARK: Final = "upheld"
"""The attribute in which a decorator stores its mark on a function."""


@dataclass_transform(frozen_default=True)
class Immutable(msgspec.Struct, frozen=True, gc=False, cache_hash=True):
    """A base class for states and messages: fast to create and hash, and never equal to an instance of another class."""


class ActionMark(NamedTuple):
    """The mark that `action` puts on a method."""

    choices: tuple[str | type, ...]
    fairness: Fairness


class InvariantMark(NamedTuple):
    """The mark that `invariant` puts on a method."""


class EventuallyMark(NamedTuple):
    """The mark that `eventually` puts on a method."""

    after: str


def action(*choices: str | type, fair: Fairness = "") -> Callable[[F], F]:
    """Mark a method as an action of the protocol.

    Args:
        choices: The domain of each parameter after the state. A string names an attribute of the protocol: a
            collection, or a method that computes one from the state. A class selects its instances in `state.messages`.
        fair: The fairness for each choice of parameters. A `weak` step is eventually taken if it stays enabled, and a
            `strong` step if it is enabled infinitely often.
    """
    return _marked(ActionMark(choices, fair))


def invariant(rule: F) -> F:
    """Mark a method as an invariant, which must hold in every reachable state."""
    return _marked(InvariantMark())(rule)


def eventually(*, after: str = "") -> Callable[[F], F]:
    """Mark a method as a liveness property, which must hold infinitely often in every fair run.

    Args:
        after: The name of a state predicate. If given, the property must hold at or after each state that satisfies it.
    """
    return _marked(EventuallyMark(after))


def _marked(mark: Any) -> Callable[[F], F]:
    def marked(rule: F) -> F:
        vars(rule)[MARK] = mark
        return rule

    return marked


def put(values: tuple[T, ...], index: int, value: T) -> tuple[T, ...]:
    """Return a copy of the tuple `values` with `value` at `index`."""
    return (*values[:index], value, *values[index + 1 :])
