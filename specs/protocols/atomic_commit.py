"""Atomic commitment, the abstraction of two-phase commit (Gray and Lamport, Consensus on Transaction Commit, 2006)."""

from __future__ import annotations

from typing import Final, Literal, TypeAlias

from .protocol import action, invariant, put
from .specification import Specification

Phase: TypeAlias = Literal["working", "prepared", "committed", "aborted"]
State: TypeAlias = tuple[Phase, ...]
"""The phase of each resource manager."""

WORKING: Final[Phase] = "working"
"""The initial phase of a resource manager."""


class AtomicCommit:
    """Resource managers that read each other's state directly, without messages."""

    def __init__(self, managers: int = 3) -> None:
        self.managers = range(managers)

    def initial(self) -> State:
        return (WORKING,) * len(self.managers)

    @action("managers")
    def prepare(self, state: State, manager: int) -> State | None:
        """A resource manager prepares to commit."""
        return put(state, manager, "prepared") if state[manager] == "working" else None

    @action("managers")
    def commit(self, state: State, manager: int) -> State | None:
        """A resource manager commits once all are prepared or committed."""
        may_commit = state[manager] == "prepared" and set(state) <= {"prepared", "committed"}
        return put(state, manager, "committed") if may_commit else None

    @action("managers")
    def abort(self, state: State, manager: int) -> State | None:
        """A resource manager aborts if none has committed."""
        may_abort = state[manager] in {"working", "prepared"} and "committed" not in state
        return put(state, manager, "aborted") if may_abort else None

    @invariant
    def consistent(self, state: State) -> bool:
        """No resource manager commits while another aborts."""
        return not {"committed", "aborted"} <= set(state)


class CommitsUnprepared(AtomicCommit):
    """A resource manager commits while others are still working."""

    @action("managers")
    def commit(self, state: State, manager: int) -> State | None:
        """A resource manager commits when it is prepared."""
        return put(state, manager, "committed") if state[manager] == "prepared" else None


class AbortsLate(AtomicCommit):
    """A resource manager aborts although others have committed."""

    @action("managers")
    def abort(self, state: State, manager: int) -> State | None:
        """A resource manager aborts unless it has committed."""
        return put(state, manager, "aborted") if state[manager] in {"working", "prepared"} else None


SPEC: Final = Specification(
    name="atomic-commit",
    protocol=AtomicCommit,
    broken={"commits-unprepared": CommitsUnprepared, "aborts-late": AbortsLate},
    minimums={"managers": 1},
)
