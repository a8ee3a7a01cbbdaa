"""CRDT checkers for traces in which replicas note their updates (`updated`, `merged`) and states (`state`).

The digest of a `state` note must be the state itself, as the arguments of the data type's constructor.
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
"""The maximum number of state combinations tested per law and run."""


class Lattice(Protocol):
    """An immutable state that can be merged with another."""

    def join(self, other: Self, /) -> Self:
        """Return the least upper bound of the two states."""
        ...


@dataclass(frozen=True)
class SemilatticeLaws:
    """Checks that the recorded replica states form a join semilattice and only grow.

    Attributes:
        of: Returns the data type that the replicas used in a run.
        tries_max: The maximum number of combinations tested per law.
    """

    of: Callable[[Evidence], Callable[..., Lattice]]
    tries_max: int = TRIES_MAX

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the merge laws, then monotonicity."""
        return all_of(self.joins, self.grows)(evidence)

    def joins(self, evidence: Evidence, /) -> Verdict:
        """Check that merge is commutative, associative, idempotent and inflationary."""
        state_type = self.of(evidence)
        states = {identity(note.fact("digest")): note for note in evidence.trace.of_kind("state")}
        return merge_is_a_join(
            [_state(state_type, note) for note in states.values()], _join, tries_max=self.tries_max, copy=_no_copy
        )

    def grows(self, evidence: Evidence, /) -> Verdict:
        """Check that each state of a replica is at least as large as its previous state."""
        state_type = self.of(evidence)
        changes = [(_state(state_type, before), _state(state_type, after)) for before, after in _transitions(evidence)]
        return updates_inflate(changes, _join, tries_max=self.tries_max, copy=_no_copy)


class CrdtChecker(Protocol):
    """A checker of CRDT executions."""

    def check(self, execution: CrdtExecution, /) -> Verdict:
        """Check the execution."""
        ...


@dataclass(frozen=True)
class MatchesSpecification:
    """Checks the value of each noted state against a specification, given the updates that the replica had delivered."""

    by: CrdtChecker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Build the execution from the trace and check it."""
        return self.by.check(execution_of(evidence.trace, updates_of(evidence.trace), _read_value))


def _read_value(note: Note) -> Value:
    fields = note.fact("fields")
    if isinstance(fields, Map) and "value" in fields:
        return fields["value"]
    raise MalformedHistory(
        f"the note '{note}' has no read value", field="fields", hint="Record it in the field `value`"
    )


def _state(state_type: Callable[..., Lattice], note: Note) -> Lattice:
    arguments: Any = note.fact("digest")
    return state_type(*arguments)


def _transitions(evidence: Evidence) -> Iterator[tuple[Note, Note]]:
    """Yield the pairs of consecutive states within one incarnation of a replica."""
    notes = evidence.trace.of_kind("state", *LIFECYCLE)
    for node in evidence.trace.nodes:
        for before, after in pairwise(note for note in notes if note.node == node):
            if before.kind == after.kind == "state":
                yield before, after


def _join(one: Lattice, other: Lattice) -> Lattice:
    return one.join(other)


def _no_copy(state: T) -> T:
    return state
