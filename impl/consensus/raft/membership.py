"""Raft membership changes, one server at a time (Ongaro's thesis, chapter 4)."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Final

from ...node import Context, Error, NodeId, Outbox
from ..messages import Answer
from .election import LEADER
from .messages import Change, Entry
from .snapshots import Compactor

JOIN: Final = "join"
LEAVE: Final = "leave"

ROUNDS_MAX: Final = 10
"""The maximum number of catch-up rounds. A node that needs more is too slow to join (thesis, 4.2.1)."""


class CatchUp:
    """The state of a joining node, which receives the log but does not vote yet (thesis, 4.2.1).

    Attributes:
        node: The node's name.
        target_index: The last log index when the current round began. The round ends when the node reaches it.
        heartbeats: The duration of the current round in heartbeats.
        rounds: The number of completed rounds.
    """

    __slots__ = ("heartbeats", "node", "rounds", "target_index")

    def __init__(self, node: NodeId, goal: int) -> None:
        self.node, self.target_index = node, goal
        self.heartbeats = self.rounds = 0


class Reconfigurer(Compactor, ABC):
    """The membership logic of a Raft node.

    Only one change is in progress at a time. The operator gets a reply once its change is committed.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.catch_up: CatchUp | None = None
        self.operators: dict[NodeId, int] = {}
        self.handlers[Change] = self.on_change

    # --- requesting a change

    def on_change(self, sender: NodeId, message: Change, out: Outbox) -> None:
        """Start a change if this node is the leader and a change is allowed (thesis, 4.1)."""
        if message.action not in {JOIN, LEAVE}:
            out.send(sender, Error(message.msg_id, Error.MALFORMED_REQUEST, f"no change: {message.action}"))
        elif self.role != LEADER:
            self.refuse(sender, message.msg_id, out)
        elif self.is_in_progress(message):
            self.operators[sender] = message.msg_id
            self.reply_to_operators(out)
        elif not self.may_change():
            text = "another change is under way, or the leader is new"
            out.send(sender, Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE, text))
        elif self.members == (message.node,):
            out.send(sender, Error(message.msg_id, Error.PRECONDITION_FAILED, "the last member cannot leave"))
        else:
            self.operators = {sender: message.msg_id}
            self.begin_change(message, out)
            self.reply_to_operators(out)

    @abstractmethod
    def refuse(self, client: NodeId, msg_id: int, out: Outbox) -> None:
        """Redirect the client to the leader."""

    def is_in_progress(self, message: Change) -> bool:
        """Return whether the change is already in the log, committed or not, or its node is catching up."""
        if self.catch_up is not None:
            return message.action == JOIN and message.node == self.catch_up.node
        return (message.action == JOIN) == (message.node in self.members)

    def may_change(self) -> bool:
        """Allow one change at a time, and none before the leader commits an entry of its term (thesis, 4.1).

        Majorities overlap only if the configurations differ by one node, and a new leader's latest configuration may
        have been replaced on other nodes. The second rule was found to be missing in 2015.
        """
        return self.catch_up is None and self.is_configuration_committed() and self.commit_index >= self.no_op_index

    def is_configuration_committed(self) -> bool:
        """Return whether the current configuration is committed."""
        return self.configurations[-1].log_index <= self.commit_index

    def begin_change(self, message: Change, out: Outbox) -> None:
        """Start the catch-up of a joining node, or append a configuration without a leaving one (thesis, 4.2.1)."""
        if message.action == JOIN:
            self.catch_up = CatchUp(message.node, self.log.last_index)
            self.update_followers()
            self.send_entries(message.node, self.progress[message.node], out)
        else:
            self.change_to([member for member in self.members if member != message.node], out)

    def change_to(self, members: Sequence[NodeId], out: Outbox) -> None:
        """Append a configuration entry (thesis, 4.1)."""
        self.propose(Entry(self.term, None, tuple(members)), out)

    # --- catching up

    def followers(self) -> Sequence[NodeId]:
        """Include a node that is catching up (thesis, 4.2.1)."""
        return self.others if self.catch_up is None else (*self.others, self.catch_up.node)

    def on_heartbeat(self, out: Outbox) -> None:
        """Check the joining node's progress, and abort the change if it is unresponsive (thesis, 4.2.1)."""
        super().on_heartbeat(out)
        catch_up = self.catch_up
        if catch_up is None:
            return
        catch_up.heartbeats += 1
        progress = self.progress[catch_up.node]
        if progress.match_index >= catch_up.target_index:
            self.end_round(catch_up, out)
        elif progress.missed_heartbeats > self.missed_heartbeats_max:
            self.abort_change(out)

    def end_round(self, catch_up: CatchUp, out: Outbox) -> None:
        """Add the node if it finished this round within an election timeout, or else retry or abort (thesis, 4.2.1)."""
        catch_up.rounds += 1
        if catch_up.heartbeats * self.heartbeat_ns <= self.timeout_ns:
            self.catch_up = None
            self.change_to((*self.members, catch_up.node), out)
        elif catch_up.rounds < ROUNDS_MAX:
            catch_up.target_index, catch_up.heartbeats = self.log.last_index, 0
        else:
            self.abort_change(out)

    def abort_change(self, out: Outbox) -> None:
        """Abort the change because the joining node is unavailable or too slow (thesis, 4.2.1)."""
        self.catch_up = None
        self.update_followers()
        for operator, msg_id in self.operators.items():
            out.send(operator, Error(msg_id, Error.TEMPORARILY_UNAVAILABLE, "the node does not keep up"))
        self.operators.clear()

    # --- committing a change

    def commit(self, index: int, out: Outbox) -> None:
        """Commit, and step down once this leader's own removal is committed (thesis, 4.2.2)."""
        super().commit(index, out)
        if self.role != LEADER:
            return
        if self.operators:
            self.reply_to_operators(out)
        if not self.is_member and self.is_configuration_committed():
            self.step_down(out)

    def reply_to_operators(self, out: Outbox) -> None:
        """Reply to the waiting operators if the change is committed."""
        if self.catch_up is None and self.is_configuration_committed():
            for operator, msg_id in self.operators.items():
                out.send(operator, Answer(msg_id))
            self.operators.clear()

    def step_down(self, out: Outbox) -> None:
        """Drop the change in progress. Its operators retry at other nodes (§5.1)."""
        self.catch_up = None
        self.operators.clear()
        super().step_down(out)
