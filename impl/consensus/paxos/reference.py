"""The reference implementation of single-decree Paxos. Each node is a proposer, an acceptor and a learner."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from ...node import Context, Message, NodeId, Outbox, Value
from ..messages import Answer
from .acceptor import Acceptor
from .messages import (
    DECREE,
    NO_BALLOT,
    Accept,
    Accepted,
    Ballot,
    Decided,
    Learn,
    Prepare,
    Promise,
    Proposal,
    Propose,
    Refused,
)

IDLE: Final = "idle"
PREPARING: Final = "preparing"
PROPOSING: Final = "proposing"


class Paxos(Acceptor[Proposal]):
    """A node of a cluster that chooses one value.

    A proposer tries new ballots until it learns the chosen value. That value is not persisted, because phase 1 of any
    ballot recovers it after a crash.

    Settings: `retransmit_ns` (the retransmission interval) and `back_off` (default true: a preempted proposer waits for
    a random time, whose range doubles from `back_off_ns` up to `back_off_max_ns`).
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        settings = context.settings
        self.retransmit_ns: int = settings["retransmit_ns"]
        self.backs_off: bool = settings.get("back_off", True)
        self.back_off_ns: int = settings["back_off_ns"]
        self.back_off_max_ns: int = settings["back_off_max_ns"]
        self.back_off_range_ns = self.back_off_ns
        self.own_proposal: Proposal | None = None
        self.decided: Proposal | None = None
        self.waiting: dict[NodeId, int] = {}
        self.phase = IDLE
        self.current_ballot: Ballot = NO_BALLOT
        self.proposal: Proposal | None = None
        self.promises: dict[NodeId, Proposal | None] = {}
        self.acceptances: dict[NodeId, None] = {}
        self.handlers: dict[type[Message], Callable[[NodeId, Any, Outbox], None]] = {
            Propose: self.on_propose,
            Learn: self.on_learn,
            Prepare: self.on_prepare,
            Promise: self.on_promise,
            Accept: self.on_accept,
            Accepted: self.on_accepted,
            Refused: self.on_refused,
            Decided: self.on_decided,
        }
        self.timers: dict[str, Callable[[Outbox], None]] = {
            "retransmit": self.send_requests,
            "back-off": self.begin_ballot,
        }

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        self.handlers[type(message)](sender, message, out)

    def on_timer(self, name: str, out: Outbox) -> None:
        self.timers[name](out)

    # --- clients

    def on_propose(self, sender: NodeId, message: Propose, out: Outbox) -> None:
        """Propose the first value that a client submits. Every client gets the chosen value as its reply."""
        if self.decided is not None:
            out.send(sender, Answer(message.msg_id, self.decided.value))
            return
        self.waiting[sender] = message.msg_id
        if self.own_proposal is None:
            self.own_proposal = Proposal(DECREE, NO_BALLOT, message.value)
            out.note("proposed", message.value)
            self.begin_ballot(out)

    def on_learn(self, sender: NodeId, message: Learn, out: Outbox) -> None:
        """Reply with the learned value, if any (§2.3)."""
        out.send(sender, Answer(message.msg_id, None if self.decided is None else self.decided.value))

    # --- phase 1

    def begin_ballot(self, out: Outbox) -> None:
        """Run phase 1a with a new ballot, promising it locally first (§2.2)."""
        if self.decided is not None:
            return
        self.current_ballot = self.next_ballot()
        self.promise(self.current_ballot, out)
        self.phase = PREPARING
        self.promises = {self.id: self.accepted.get(DECREE)}
        self.send_requests(out)
        self.count_promises(out)

    def send_requests(self, out: Outbox) -> None:
        """Send the current phase's request to the acceptors that have not replied, until the ballot ends (§2.1)."""
        if self.phase == IDLE:
            return
        request: Message = Prepare(self.current_ballot)
        replied: dict[NodeId, Any] = self.promises
        if self.phase == PROPOSING and self.proposal is not None:
            request, replied = Accept(self.proposal), self.acceptances
        for peer in self.others:
            if peer not in replied:
                out.send(peer, request)
        out.set_timer("retransmit", self.retransmit_ns)

    def on_prepare(self, sender: NodeId, message: Prepare, out: Outbox) -> None:
        """Promise and report the last accepted proposal, or reject the ballot (§2.2, phase 1b)."""
        if self.decided is not None:
            out.send(sender, Decided(self.decided.value))
        elif self.may_promise(message.ballot):
            self.promise(message.ballot, out)
            out.send(sender, Promise(message.ballot, self.accepted.get(DECREE)))
            self.yield_to(message.ballot, out)
        else:
            out.send(sender, Refused(message.ballot, self.promised))

    def on_promise(self, sender: NodeId, message: Promise, out: Outbox) -> None:
        """Collect the promises of the current ballot (§2.2)."""
        if self.phase == PREPARING and self.is_current(message.ballot):
            self.promises[sender] = message.accepted
            self.count_promises(out)

    def is_current(self, ballot: Ballot) -> bool:
        return ballot == self.current_ballot

    def count_promises(self, out: Outbox) -> None:
        """Start phase 2 if a majority has promised (§2.2)."""
        if len(self.promises) >= self.majority:
            self.propose(out)

    # --- phase 2

    def propose(self, out: Outbox) -> None:
        """Run phase 2a, accepting the proposal locally first (§2.2)."""
        self.phase = PROPOSING
        self.proposal = Proposal(DECREE, self.current_ballot, self.value_to_propose())
        self.acceptances = {self.id: None}
        self.accept((self.proposal,), out)
        self.send_requests(out)
        self.count_acceptances(out)

    def value_to_propose(self) -> Value:
        """Return the highest-ballot value that the promises report, or this node's value if there is none (P2c, B3)."""
        proposals = [accepted for accepted in self.promises.values() if accepted is not None]
        if proposals:
            return self.highest_accepted(proposals).value
        assert self.own_proposal is not None
        return self.own_proposal.value

    def highest_accepted(self, proposals: list[Proposal]) -> Proposal:
        return max(proposals, key=lambda accepted: accepted.ballot)

    def on_accept(self, sender: NodeId, message: Accept, out: Outbox) -> None:
        """Accept or reject the proposal (§2.2, phase 2b)."""
        ballot = message.proposal.ballot
        if self.decided is not None:
            out.send(sender, Decided(self.decided.value))
        elif self.may_accept(ballot):
            self.accept((message.proposal,), out)
            out.send(sender, Accepted(ballot))
            self.yield_to(ballot, out)
        else:
            out.send(sender, Refused(ballot, self.promised))

    def on_accepted(self, sender: NodeId, message: Accepted, out: Outbox) -> None:
        """Collect the acceptances of the current ballot (§2.3)."""
        if self.phase == PROPOSING and self.is_current(message.ballot):
            self.acceptances[sender] = None
            self.count_acceptances(out)

    def count_acceptances(self, out: Outbox) -> None:
        """Learn and announce the value if a majority has accepted it (§2.2, §2.3)."""
        if self.is_chosen() and self.proposal is not None:
            self.learn(self.proposal, out)
            for peer in self.others:
                out.send(peer, Decided(self.proposal.value))

    def is_chosen(self) -> bool:
        """Return whether a majority has accepted the current ballot (§2.2)."""
        return len(self.acceptances) >= self.majority

    # --- preempted ballots

    def on_refused(self, sender: NodeId, message: Refused, out: Outbox) -> None:  # noqa: ARG002  # the signature of all handlers
        """Abandon the ballot if an acceptor has promised a higher one (§2.2)."""
        self.observe_ballot(message.promised)
        if self.phase != IDLE and self.is_current(message.ballot):
            self.abandon(out)

    def yield_to(self, ballot: Ballot, out: Outbox) -> None:
        """Abandon the current ballot for a higher one (§2.2), or restart the backoff if already waiting (§2.4)."""
        if self.own_proposal is None or ballot <= self.current_ballot:
            return
        if self.phase != IDLE:
            self.abandon(out)
        elif self.backs_off:
            self.back_off(out)

    def abandon(self, out: Outbox) -> None:
        """Retry after a backoff. Without one, two proposers can preempt each other forever (§2.4)."""
        self.phase = IDLE
        out.cancel_timer("retransmit")
        if not self.backs_off:
            self.begin_ballot(out)
            return
        self.back_off(out)
        self.back_off_range_ns = min(2 * self.back_off_range_ns, self.back_off_max_ns)

    def back_off(self, out: Outbox) -> None:
        out.set_timer("back-off", self.back_off_ns + self.rng.below(self.back_off_range_ns))

    # --- learning

    def on_decided(self, sender: NodeId, message: Decided, out: Outbox) -> None:  # noqa: ARG002  # the signature of all handlers
        if self.decided is None:
            self.learn(Proposal(DECREE, NO_BALLOT, message.value), out)

    def learn(self, chosen: Proposal, out: Outbox) -> None:
        """Record the chosen value, reply to waiting clients and stop proposing (§2.3)."""
        self.phase = IDLE
        self.decided = chosen
        out.note("decided", DECREE, chosen.value)
        out.cancel_timer("retransmit")
        out.cancel_timer("back-off")
        for client, msg_id in self.waiting.items():
            out.send(client, Answer(msg_id, chosen.value))
        self.waiting.clear()
