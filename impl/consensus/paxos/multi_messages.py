"""Messages and durable records of Multi-Paxos.

Sources: Lamport, "Paxos Made Simple", section 3; van Renesse and Altinbuken, "Paxos Made Moderately Complex"; and
Chandra, Griesemer and Redstone, "Paxos Made Live".
"""

from __future__ import annotations

from ...node import Message, Value
from ..messages import Command, StoreImage
from .messages import Ballot, Vote


class Entry(Vote, frozen=True):
    """A command proposed for a slot. None is the no-op that fills a gap (§3)."""

    command: Command | None

    @property
    def note_value(self) -> Value:
        """The command as it appears in trace notes. The client and request ID make it unique."""
        command = self.command
        if command is None:
            return None
        return (command.client, command.msg_id, command.action, command.key, command.argument)


class Snapshot(Message, frozen=True):
    """The state after all slots up to and including `slot` (Paxos Made Live, §5.5)."""

    slot: int
    image: StoreImage


class PrepareAll(Message, frozen=True):
    """Phase 1a for all slots: requests a promise, and the acceptances from slot `first` on."""

    ballot: Ballot
    first: int


class PromiseAll(Message, frozen=True):
    """Phase 1b: the sender's acceptances from `first` on, and a snapshot if it has discarded some of them."""

    ballot: Ballot
    accepted: tuple[Entry, ...]
    snapshot: Snapshot | None


class AcceptAll(Message, frozen=True):
    """Phase 2a for several slots. Without entries it is a heartbeat.

    Attributes:
        decided: All slots up to this one are decided.
        round: The number of the leadership confirmation round, which reads wait for.
    """

    ballot: Ballot
    entries: tuple[Entry, ...]
    decided: int
    round: int


class AcceptedAll(Message, frozen=True):
    """Phase 2b: the sender has accepted the proposals for these slots at this ballot."""

    ballot: Ballot
    slots: tuple[int, ...]
    round: int


class Fetch(Message, frozen=True):
    """A learner's request for the decisions from slot `first` on."""

    first: int


class Chosen(Message, frozen=True):
    """The reply to `Fetch`: decided entries, a snapshot if some were discarded, and the last decided slot."""

    entries: tuple[Entry, ...]
    snapshot: Snapshot | None
    decided: int
