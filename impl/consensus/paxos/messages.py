"""Messages and durable records of single-decree Paxos.

Section numbers refer to Lamport, "Paxos Made Simple" (2001). The rules P1 to P2c, P1a and B1 to B3 are named as in that
paper and in "The Part-Time Parliament" (1998).
"""

from __future__ import annotations

from typing import Final, TypeAlias

from ...node import Message, NodeId, Request, Value

Ballot: TypeAlias = tuple[int, NodeId]
"""A proposal number, ordered by number and then by node, so that no two nodes use the same one (§2.2; B1)."""

NO_BALLOT: Final[Ballot] = (0, "")
"""Lower than every ballot."""

DECREE: Final = 1
"""The only slot of single-decree Paxos."""


class Vote(Message, frozen=True):
    """A proposal for a slot at a ballot, which an acceptor persists on acceptance. Subclasses add the value."""

    slot: int
    ballot: Ballot

    @property
    def note_value(self) -> Value:
        """The value as it appears in trace notes."""
        raise NotImplementedError


class Proposal(Vote, frozen=True):
    """A proposed value."""

    value: Value

    @property
    def note_value(self) -> Value:
        return self.value


class Prepare(Message, frozen=True):
    """Phase 1a: the sender asks for promises."""

    ballot: Ballot


class Promise(Message, frozen=True):
    """Phase 1b: the sender promises to reject lower ballots, and reports its last accepted proposal."""

    ballot: Ballot
    accepted: Proposal | None


class Accept(Message, frozen=True):
    """Phase 2a: the sender asks for acceptance."""

    proposal: Proposal


class Accepted(Message, frozen=True):
    """Phase 2b: the sender has accepted the proposal of this ballot."""

    ballot: Ballot


class Refused(Message, frozen=True):
    """The sender has promised a ballot higher than `ballot`, so the proposer should abandon it (§2.2)."""

    ballot: Ballot
    promised: Ballot


class Decided(Message, frozen=True):
    """Announces the chosen value (§2.3)."""

    value: Value


class Propose(Request, frozen=True):
    """A request to propose a value. The reply is the chosen value, which may be a different one."""

    value: Value


class Learn(Request, frozen=True):
    """A request for the chosen value. The reply is null if the node has not learned it."""
