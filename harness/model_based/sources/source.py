"""The interface between model-based testing and a specification: a labeled transition system.

A Python specification, a state graph from TLC and a set of ITF traces all implement it.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from typing import Any, NamedTuple, Protocol

from ....histories.coverage import CoverageEntry


class Transition(NamedTuple):
    """A step of a specification.

    Attributes:
        action: The name of the action. For a transition into an initial state, it is `init`.
        arguments: The action's arguments by name, in order. They are all that the implementation is told.
        target: The identity of the next state in its source.
    """

    action: str
    arguments: Mapping[str, Any]
    target: Hashable


class Source(Protocol):
    """A specification whose behaviors can be played. Every sequence has the same order in every process.

    Values are None, booleans, numbers, strings, tuples, frozen sets, mappings, and records that `fields_of` reads.
    """

    @property
    def actions(self) -> Sequence[str]:
        """The names of all known actions."""
        ...

    @property
    def recorded(self) -> Mapping[str, Sequence[Transition]]:
        """The given behaviors by name, each beginning with one of `initial()`. Empty if behaviors are to be generated."""
        ...

    @property
    def coverage(self) -> Sequence[CoverageEntry]:
        """What the source has interpreted or set aside so far."""
        ...

    def initial(self) -> Sequence[Transition]:
        """Return a transition into each initial state. Its arguments say only what distinguishes the initial states."""
        ...

    def transitions(self, state: Hashable, /) -> Sequence[Transition]:
        """Return the known transitions from `state`. Several may have the same action and arguments."""
        ...

    def variables(self, state: Hashable, /) -> Mapping[str, Any]:
        """Return the variables of `state` to compare, without those that only record the last action."""
        ...
