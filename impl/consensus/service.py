"""The client-facing part of a replicated store, shared by Raft and Multi-Paxos."""

from __future__ import annotations

from typing import ClassVar

from ..node import Error, NodeId, Outbox
from .machine import KeyValueStore, Outcome, StateMachine
from .messages import EXPIRED, Answer, Command, NotLeader, SessionExpired, Write


class Service:
    """A mixin that validates, executes and replies to client commands, independent of the consensus protocol."""

    machine: ClassVar[type[StateMachine]] = KeyValueStore
    store: StateMachine
    leader: NodeId | None

    def refuse(self, client: NodeId, msg_id: int, out: Outbox) -> None:
        """Redirect the client to the leader (§8; thesis, 6.2)."""
        out.send(client, NotLeader(msg_id, Error.TEMPORARILY_UNAVAILABLE, "not leader", self.leader))

    def validate(self, sender: NodeId, message: Write, out: Outbox) -> bool:
        """Return whether the request is a valid command, and send an error reply if it is not."""
        if self.store.is_valid(message.action, message.argument):
            return True
        text = f"no command: {message.action} with {message.argument!r}"
        out.send(sender, Error(message.msg_id, Error.MALFORMED_REQUEST, text))
        return False

    def execute(self, index: int, term: int, command: Command | None, out: Outbox, *, should_reply: bool) -> None:
        """Apply a committed command (§5.3), and reply to its client if `should_reply`. None is a no-op."""
        if command is None:
            out.note("applied", index, term, None, None, None)
            return
        outcome = self.store.apply(index, command)
        effect = (command.note_value, command.client, command.msg_id) if outcome.executed else (None, None, None)
        out.note("applied", index, term, *effect)
        if should_reply:
            self.reply(index, term, command, outcome, out)

    def reply(self, index: int, term: int, command: Command, outcome: Outcome, out: Outbox) -> None:
        """Send the result of a command or its duplicate, or an error if the session has expired (§8)."""
        if outcome.refused:
            out.send(command.client, SessionExpired(command.msg_id, EXPIRED, "session expired"))
            return
        out.note("acknowledged", index, term, command.client, command.msg_id)
        out.send(command.client, Answer(command.msg_id, outcome.result))


def as_command(client: NodeId, message: Write) -> Command:
    return Command(client, message.msg_id, message.action, message.key, message.argument, message.since)
