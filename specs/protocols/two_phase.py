"""Two-phase commit (Gray and Lamport, Consensus on Transaction Commit, 2006).

Messages stay in the network forever; a lost message is one that is never received.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Final, Literal

from .atomic_commit import WORKING, AtomicCommit, Phase
from .mutations import without
from .protocol import Immutable, action, eventually, invariant, put, replace
from .specification import Specification


class Prepared(Immutable):
    """A resource manager's vote to commit."""

    manager: int


class Commit(Immutable):
    """The transaction manager has decided to commit."""


class Abort(Immutable):
    """The transaction manager has decided to abort."""


COMMIT: Final = Commit()
ABORT: Final = Abort()


class State(Immutable):
    """The resource managers' phases, the transaction manager's decision and received votes, and all messages sent."""

    managers: tuple[Phase, ...]
    decision: Literal["none", "commit", "abort"] = "none"
    prepared: frozenset[int] = frozenset()
    messages: frozenset[Prepared | Commit | Abort] = frozenset()


class TwoPhase:
    """The transaction manager commits once all resource managers are prepared, and may abort until then."""

    def __init__(self, managers: int = 3) -> None:
        self.managers = range(managers)
        self.abstraction = AtomicCommit(managers)

    def view(self, state: State) -> tuple[Phase, ...]:
        """Map to atomic commitment, whose state is only the resource managers' phases."""
        return state.managers

    def canonical(self, state: State) -> Hashable:
        """Return the decision and the sorted per-manager states, for symmetry reduction."""
        managers = zip(state.managers, map(state.prepared.__contains__, self.managers), strict=True)
        return state.decision, tuple(sorted((*each, Prepared(m) in state.messages) for m, each in enumerate(managers)))

    def initial(self) -> State:
        return State(managers=(WORKING,) * len(self.managers))

    @action("managers", fair="weak")
    def prepare(self, state: State, manager: int) -> State | None:
        """A resource manager prepares and votes to commit."""
        if not self.may_prepare(state, manager):
            return None
        after = put(state.managers, manager, "prepared")
        return replace(state, managers=after, messages=state.messages | {Prepared(manager)})

    def may_prepare(self, state: State, manager: int) -> bool:
        return state.managers[manager] == "working"

    @action("managers")
    def choose_to_abort(self, state: State, manager: int) -> State | None:
        """A resource manager that has not prepared aborts on its own."""
        if state.managers[manager] != "working":
            return None
        return replace(state, managers=put(state.managers, manager, "aborted"))

    @action("managers", fair="weak")
    def hear_prepared(self, state: State, manager: int) -> State | None:
        """The transaction manager learns that a resource manager is prepared."""
        if state.decision != "none" or not self.has_voted(state, manager):
            return None
        return replace(state, prepared=state.prepared | {manager})

    def has_voted(self, state: State, manager: int) -> bool:
        return Prepared(manager) in state.messages

    @action(fair="weak")
    def decide_to_commit(self, state: State) -> State | None:
        """The transaction manager commits once all resource managers are prepared."""
        if state.decision != "none" or not self.may_commit(state):
            return None
        return replace(state, decision="commit", messages=state.messages | {COMMIT})

    def may_commit(self, state: State) -> bool:
        return len(state.prepared) == len(self.managers)

    @action(fair="weak")
    def decide_to_abort(self, state: State) -> State | None:
        """The transaction manager aborts if it has not decided."""
        if state.decision != "none":
            return None
        return replace(state, decision="abort", messages=state.messages | {ABORT})

    @action("managers", fair="weak")
    def commit(self, state: State, manager: int) -> State | None:
        """A resource manager receives the decision to commit."""
        if not self.is_announced(state, COMMIT) or state.managers[manager] == "committed":
            return None
        return replace(state, managers=put(state.managers, manager, "committed"))

    @action("managers", fair="weak")
    def abort(self, state: State, manager: int) -> State | None:
        """A resource manager receives the decision to abort."""
        if not self.is_announced(state, ABORT) or state.managers[manager] == "aborted":
            return None
        return replace(state, managers=put(state.managers, manager, "aborted"))

    def is_announced(self, state: State, decision: Commit | Abort) -> bool:
        return decision in state.messages

    @invariant
    def consistent(self, state: State) -> bool:
        """No resource manager commits while another aborts."""
        return not ("committed" in state.managers and "aborted" in state.managers)

    @eventually()
    def decided(self, state: State) -> bool:
        """Every resource manager eventually commits or aborts."""
        return "working" not in state.managers and "prepared" not in state.managers


class CommitsEarly(TwoPhase):
    """The transaction manager commits as soon as a majority is prepared."""

    def may_commit(self, state: State) -> bool:
        return 2 * len(state.prepared) > len(self.managers)


class AbortsAlone(TwoPhase):
    """A resource manager aborts on its own after it has prepared."""

    @action("managers")
    def choose_to_abort(self, state: State, manager: int) -> State | None:
        """A resource manager that has not committed aborts."""
        if state.managers[manager] not in {"working", "prepared"}:
            return None
        return replace(state, managers=put(state.managers, manager, "aborted"))


class CommitsAfterAbort(TwoPhase):
    """The transaction manager commits although it has aborted."""

    def decide_to_commit(self, state: State) -> State | None:
        return super().decide_to_commit(replace(state, decision="none"))


class AbortsAfterCommit(TwoPhase):
    """The transaction manager aborts although it has committed."""

    def decide_to_abort(self, state: State) -> State | None:
        return super().decide_to_abort(replace(state, decision="none"))


SPEC: Final = Specification(
    name="two-phase",
    protocol=TwoPhase,
    broken={
        "commits-early": CommitsEarly,
        "aborts-alone": AbortsAlone,
        "commits-after-abort": CommitsAfterAbort,
        "aborts-after-commit": AbortsAfterCommit,
        "prepares-again": without(TwoPhase, "may_prepare", "A resource manager prepares after it has decided."),
        "assumes-votes": without(TwoPhase, "has_voted", "The transaction manager counts votes that were not sent."),
        "guesses-decision": without(TwoPhase, "is_announced", "A resource manager does not wait for the decision."),
    },
    minimums={"managers": 1},
)
