"""The single-writer ABD register (Attiya, Bar-Noy and Dolev, Sharing Memory Robustly in Message-Passing Systems, 1995).

A value is the sequence number of its write. Replicas only move to later values, so acknowledgements are not modeled as messages:
clients read the replicas' state directly.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Literal

from .mutations import without
from .protocol import Immutable, action, invariant, put, replace
from .specification import Specification


class Store(Immutable):
    """A request to all replicas to store a value, unless they have a later one."""

    value: int


class Reader(Immutable):
    """A reader's phase, the replicas that replied, their latest value, and the latest completed value when it began."""

    phase: Literal["idle", "asking", "storing", "done"] = "idle"
    heard: frozenset[int] = frozenset()
    value: int = 0
    due: int = 0


class State(Immutable):
    """The replicas' values, the readers, the writer's progress, the latest completed value, and all messages sent."""

    copies: tuple[int, ...]
    readers: tuple[Reader, ...]
    writes: int = 0
    is_writing: bool = False
    known: int = 0
    messages: frozenset[Store] = frozenset()


class QuorumRegister:
    """One writer, and readers that each read once."""

    def __init__(self, replicas: int = 3, readers: int = 2, writes: int = 1) -> None:
        self.replicas, self.readers, self.writes = range(replicas), range(readers), writes

    def initial(self) -> State:
        return State(copies=(0,) * len(self.replicas), readers=(Reader(),) * len(self.readers))

    def outline(self, state: State) -> object:
        """Return whether the last write is in progress and on a quorum, and the phases of the active readers."""
        phases = {(each.phase, each.value == state.writes) for each in state.readers if each.phase != "idle"}
        return state.is_writing, self.is_on_quorum(state, state.writes), tuple(sorted(phases))

    def is_quorum(self, replicas: Sequence[int] | frozenset[int]) -> bool:
        return 2 * len(replicas) > len(self.replicas)

    def is_on_quorum(self, state: State, value: int) -> bool:
        """Return whether a quorum has this value or a later one."""
        return self.is_quorum([copy for copy in state.copies if copy >= value])

    @action()
    def begin_write(self, state: State) -> State | None:
        """The writer sends the next value to all replicas."""
        if state.is_writing or state.writes == self.writes:
            return None
        value = state.writes + 1
        return replace(state, writes=value, is_writing=True, messages=state.messages | {Store(value)})

    @action("replicas", Store)
    def store(self, state: State, replica: int, message: Store) -> State | None:
        """A replica stores a value that is later than its own."""
        if not self.is_later(message.value, state.copies[replica]):
            return None
        return replace(state, copies=put(state.copies, replica, message.value))

    def is_later(self, value: int, copy: int) -> bool:
        return value > copy

    @action()
    def end_write(self, state: State) -> State | None:
        """The write completes once a quorum has the value."""
        if not state.is_writing or not self.is_written(state):
            return None
        return replace(state, is_writing=False, known=max(state.known, state.writes))

    def is_written(self, state: State) -> bool:
        return self.is_on_quorum(state, state.writes)

    @action("readers")
    def begin_read(self, state: State, number: int) -> State | None:
        """A reader queries all replicas."""
        if state.readers[number].phase != "idle":
            return None
        return replace(state, readers=put(state.readers, number, Reader("asking", due=state.known)))

    @action("readers", "replicas")
    def hear(self, state: State, number: int, replica: int) -> State | None:
        """A replica replies with its value."""
        reader = state.readers[number]
        if reader.phase != "asking" or replica in reader.heard:
            return None
        value = state.copies[replica] if self.prefers(reader, state.copies[replica]) else reader.value
        reader = replace(reader, heard=reader.heard | {replica}, value=value)
        return replace(state, readers=put(state.readers, number, reader))

    def prefers(self, reader: Reader, value: int) -> bool:
        return value > reader.value

    @action("readers")
    def write_back(self, state: State, number: int) -> State | None:
        """A reader with replies from a quorum sends the latest value to all replicas."""
        reader = state.readers[number]
        if reader.phase != "asking" or not self.has_replies(reader):
            return None
        readers = put(state.readers, number, replace(reader, phase="storing"))
        return replace(state, readers=readers, messages=state.messages | {Store(reader.value)})

    def has_replies(self, reader: Reader) -> bool:
        return self.is_quorum(reader.heard)

    @action("readers")
    def end_read(self, state: State, number: int) -> State | None:
        """The read completes once a quorum has its value."""
        reader = state.readers[number]
        if not self.is_storing(reader) or not self.may_return(state, reader.value):
            return None
        readers = put(state.readers, number, replace(reader, phase="done"))
        return replace(state, readers=readers, known=max(state.known, reader.value))

    def is_storing(self, reader: Reader) -> bool:
        return reader.phase == "storing"

    def may_return(self, state: State, value: int) -> bool:
        """Return whether every later read will see the value."""
        return self.is_on_quorum(state, value)

    @invariant
    def reads_are_fresh(self, state: State) -> bool:
        """No read returns a value older than one read or written before it began."""
        return all(reader.value >= reader.due for reader in state.readers if reader.phase == "done")


class AnswersEarly(QuorumRegister):
    """A reader returns without waiting for its write-back."""

    def may_return(self, state: State, value: int) -> bool:  # noqa: ARG002
        return True


class AsksTooFew(QuorumRegister):
    """A third of the replicas counts as a quorum."""

    def is_quorum(self, replicas: Sequence[int] | frozenset[int]) -> bool:
        return 3 * len(replicas) >= len(self.replicas)


SPEC: Final = Specification(
    name="quorum-register",
    protocol=QuorumRegister,
    broken={
        "answers-early": AnswersEarly,
        "asks-too-few": AsksTooFew,
        "stores-old-values": without(QuorumRegister, "is_later", "A replica overwrites a later value."),
        "ends-write-early": without(QuorumRegister, "is_written", "A write completes before a quorum has it."),
        "keeps-last-reply": without(QuorumRegister, "prefers", "A reader takes the last reply, not the latest value."),
        "reads-too-few": without(QuorumRegister, "has_replies", "A reader does not wait for a quorum of replies."),
        "answers-unasked": without(QuorumRegister, "is_storing", "A reader returns while it still collects replies."),
    },
    minimums={"replicas": 1},
)
