"""Checkers of replicas that note what they take in (`updated`, `merged`) and the states that they come to (`state`).

A state has to stand for itself there: its digest holds the arguments that its data type makes it from.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Final, Protocol, Self, TypeVar

from ...histories.errors import MalformedHistory
from ...histories.evidence import Evidence
from ...histories.trace import LIFECYCLE, Note
from ...histories.values import Map, Value, identity
from ..verdict import Verdict, all_of
from .execution import CrdtExecution, execution_of, updates_of
from .laws import merge_is_a_join, updates_inflate

T = TypeVar("T")

TRIES_MAX: Final = 15
"""How many combinations of states are tried for each law, in each run."""


class Lattice(Protocol):
    """A state that nobody can change, and that can be merged with another one."""

    def join(self, other: Self, /) -> Self:
        """Both as one."""
        ...


@dataclass(frozen=True)
class Lawful:
    """Decides whether states merge as in a join semilattice, and only grow, on the states that replicas were in.

    Attributes:
        of: the data type that the replicas of a run had.
        tries_max: how many combinations are tried for each law.
    """

    of: Callable[[Evidence], Callable[..., Lattice]]
    tries_max: int = TRIES_MAX

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict: on the join, then on what followed what."""
        return all_of(self.joins, self.grows)(evidence)

    def joins(self, evidence: Evidence, /) -> Verdict:
        """Whether merging is commutative, associative, idempotent and inflationary."""
        make = self.of(evidence)
        states = {identity(note.fact("digest")): note for note in evidence.trace.of_kind("state")}
        return merge_is_a_join(
            [_state(make, note) for note in states.values()], _join, tries_max=self.tries_max, copy=_itself
        )

    def grows(self, evidence: Evidence, /) -> Verdict:
        """Whether each state of a replica is at least the one before it."""
        make = self.of(evidence)
        changes = [(_state(make, one), _state(make, other)) for one, other in _successions(evidence)]
        return updates_inflate(changes, _join, tries_max=self.tries_max, copy=_itself)


class CrdtChecker(Protocol):
    """Decides about an execution."""

    def check(self, execution: CrdtExecution, /) -> Verdict:
        """The verdict."""
        ...


@dataclass(frozen=True)
class Specified:
    """Decides whether each state shows readers what its specification says, given the updates that it has taken in."""

    by: CrdtChecker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict."""
        return self.by.check(execution_of(evidence.trace, updates_of(evidence.trace), _shown))


def _shown(note: Note) -> Value:
    fields = note.fact("fields")
    if isinstance(fields, Map) and "value" in fields:
        return fields["value"]
    raise MalformedHistory(
        f"the note '{note}' does not say what a reader is told", field="fields", hint="Note it as the field `value`"
    )


def _state(make: Callable[..., Lattice], note: Note) -> Lattice:
    parts: Any = note.fact("digest")
    return make(*parts)


def _successions(evidence: Evidence) -> Iterator[tuple[Note, Note]]:
    """Each two states that followed each other in one life of a replica."""
    notes = evidence.trace.of_kind("state", *LIFECYCLE)
    for node in evidence.trace.nodes:
        for one, other in pairwise(note for note in notes if note.node == node):
            if one.kind == other.kind == "state":
                yield one, other


def _join(one: Lattice, other: Lattice) -> Lattice:
    return one.join(other)


def _itself(state: T) -> T:
    """A copy of what nobody can change."""
    return state
