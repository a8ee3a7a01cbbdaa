"""Raft leadership transfer (Ongaro's thesis, 3.10)."""

from __future__ import annotations

from abc import ABC
from typing import Final

from ...node import Context, Error, NodeId, Outbox
from ..messages import Answer
from .election import LEADER
from .membership import Reconfigurer
from .messages import Appended, Change, RequestSuccessorVote, RequestVote, TimeoutNow

TRANSFER: Final = "leadership-transfer"


class Transferrer(Reconfigurer, ABC):
    """The logic with which a leader hands over to a successor.

    The leader accepts no new entries, brings the successor up to date, and tells it to start an election. If that takes
    more than an election timeout, it gives up and serves again. The operator asks until the successor itself confirms.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.successor: NodeId | None = None
        self.invited_term = 0  # the term for which this node campaigns as a successor
        self.handlers |= {TimeoutNow: self.on_timeout_now, RequestSuccessorVote: self.on_request_vote}
        self.timers["transfer"] = self.abandon_transfer

    # --- the leader

    def on_change(self, sender: NodeId, message: Change, out: Outbox) -> None:
        if message.action != TRANSFER:
            super().on_change(sender, message, out)
        elif self.role != LEADER:
            self.refuse(sender, message.msg_id, out)
        elif message.node == self.id:
            out.send(sender, Answer(message.msg_id))
        elif not self.may_succeed(message.node):
            out.send(sender, Error(message.msg_id, Error.PRECONDITION_FAILED, "only a member can lead"))
        else:
            if self.successor is None:
                self.begin_transfer(message.node, out)
            out.send(sender, Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE, "a transfer is under way"))

    def may_succeed(self, node: NodeId) -> bool:
        """Allow voting members, and no node that still catches up."""
        return node in self.members

    def begin_transfer(self, node: NodeId, out: Outbox) -> None:
        self.successor = node
        out.set_timer("transfer", self.timeout_ns + self.timeout_spread)
        self.invite_successor(out)

    def invite_successor(self, out: Outbox) -> None:
        """Send `TimeoutNow` if the successor has the whole log. Each of its replies repeats this."""
        progress = self.progress.get(self.successor or "")
        if self.successor and progress and progress.match_index == self.log.last_index:
            out.send(self.successor, TimeoutNow(self.term))

    def on_appended(self, sender: NodeId, message: Appended, out: Outbox) -> None:
        super().on_appended(sender, message, out)
        if sender == self.successor:
            self.invite_successor(out)

    def may_change(self) -> bool:
        """Allow no membership change during a transfer, since its entry would put the successor behind."""
        return self.successor is None and super().may_change()

    def abandon_transfer(self, _out: Outbox) -> None:
        self.successor = None

    def step_down(self, out: Outbox) -> None:
        if self.successor is not None:
            self.successor = None
            out.cancel_timer("transfer")
        super().step_down(out)

    # --- the successor

    def on_timeout_now(self, _sender: NodeId, message: TimeoutNow, out: Outbox) -> None:
        """Start an election at once. The others would refuse a pre-vote, because they have a live leader."""
        if message.term == self.term and self.is_member:
            self.invited_term = self.term + 1
            self.start_election(out)

    def vote_request_type(self) -> type[RequestVote]:
        return RequestSuccessorVote if self.term == self.invited_term else RequestVote

    def is_disruptive(self, message: RequestVote) -> bool:
        """Let a successor depose the live leader, which has asked for that (thesis, 4.2.3)."""
        return not isinstance(message, RequestSuccessorVote) and super().is_disruptive(message)
