"""What a protocol is: a transition system in plain Python, which reads as its paper does.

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

A state is an immutable value that can be hashed. An action is a function of a state and of what is chosen: it answers the
next state, or None where it is not possible. It has no luck of its own, so that a run is a list of steps, and replays.

Optional members, looked up by name:

- `within(state) -> bool`: the bounds, with the meaning of TLC's CONSTRAINT: a state beyond them must keep the invariants, but
  is not counted, and nothing goes on from it;
- `unnamed(state)`: all that a state says but the names of equals, such as acceptors: states in which it is the same may be taken
  for one;
- `outline(state)`: what is left of a state without names and without numbers that only grow: the states that runs of a system reach
  are counted by it;
- `abstraction` and `view(state)`: a simpler protocol that this one refines, and its state that belongs to a state of this one.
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
"""Under this name a function keeps what its decorator says of it."""


@dataclass_transform(frozen_default=True)
class Immutable(msgspec.Struct, frozen=True, gc=False, cache_hash=True):
    """A base for states and messages: quick to make and to hash, and unequal to one of another class with the same fields."""


class ActionMark(NamedTuple):
    """What `action` says of a function."""

    choices: tuple[str | type, ...]
    fairness: Fairness


class InvariantMark(NamedTuple):
    """What `invariant` says of a function."""


class EventuallyMark(NamedTuple):
    """What `eventually` says of a function."""

    after: str


def action(*choices: str | type, fair: Fairness = "") -> Callable[[F], F]:
    """Marks what can happen.

    Args:
        choices: for each parameter after the state, where it is chosen from: the name of an attribute of the protocol, which is
            a collection or a method that makes one from the state; or a class, for all of its kind among `state.messages`.
        fair: `weak`: with the same choices it is not possible for ever without being done; `strong`: nor again and again.
    """
    return _marked(ActionMark(choices, fair))


def invariant(rule: F) -> F:
    """Marks what must be true in every state."""
    return _marked(InvariantMark())(rule)


def eventually(*, after: str = "") -> Callable[[F], F]:
    """Marks what must come true again and again, as long as fair actions are treated fairly.

    Args:
        after: the name of a method that tells from a state whether it must come true then or later; by default always.
    """
    return _marked(EventuallyMark(after))


def _marked(mark: Any) -> Callable[[F], F]:
    def marked(rule: F) -> F:
        vars(rule)[MARK] = mark
        return rule

    return marked


def put(values: tuple[T, ...], index: int, value: T) -> tuple[T, ...]:
    """The tuple with another value at that place."""
    return (*values[:index], value, *values[index + 1 :])
