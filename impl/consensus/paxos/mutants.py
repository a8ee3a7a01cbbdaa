"""Mutants of single-decree Paxos. Each breaks one rule, which a claim must detect."""

from __future__ import annotations

from ...mutants import mutants_in
from ...node import NodeId, Outbox, Value
from ..messages import Answer
from .messages import Ballot, Proposal, Propose
from .reference import Paxos


class AcceptsBelowPromise(Paxos):
    """Violates P1a of Paxos Made Simple: an acceptor accepts a ballot lower than its promise."""

    def may_accept(self, ballot: Ballot) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class PromisesBackwards(Paxos):
    """Violates P1a of Paxos Made Simple: an acceptor promises a ballot lower than an earlier promise."""

    def may_promise(self, ballot: Ballot) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class IgnoresAcceptedValue(Paxos):
    """Violates P2c of Paxos Made Simple: a proposer proposes its own value, ignoring accepted values."""

    def value_to_propose(self) -> Value:
        return super().value_to_propose() if self.own_proposal is None else self.own_proposal.value


class ProposesNull(Paxos):
    """Violates §2.1 of Paxos Made Simple: a proposer that may pick any value proposes null, not the client's."""

    def value_to_propose(self) -> Value:
        return super().value_to_propose() if any(self.promises.values()) else None


class SmallestAcceptedValue(Paxos):
    """Violates P2c of Paxos Made Simple: a proposer picks the accepted value with the lowest ballot."""

    def highest_accepted(self, proposals: list[Proposal]) -> Proposal:
        return min(proposals, key=lambda accepted: accepted.ballot)


class PromiseNotPersisted(Paxos):
    """Violates §2.5 of Paxos Made Simple: promises are not persisted, so a crash loses them."""

    def persist_promise(self, out: Outbox) -> None:
        """Do nothing."""


class AcceptanceNotPersisted(Paxos):
    """Violates §2.5 of Paxos Made Simple: acceptances are not persisted, so a crash loses them."""

    def persist_acceptance(self, vote: Proposal, out: Outbox) -> None:
        """Do nothing."""


class MinorityDecides(Paxos):
    """Violates §2.2 of Paxos Made Simple: a value is chosen with one acceptor less than a majority."""

    def is_chosen(self) -> bool:
        return len(self.acceptances) >= max(1, self.majority - 1)


class BallotsCollide(Paxos):
    """Violates B1 of The Part-Time Parliament: ballots omit the node ID, so two proposers may use the same one."""

    def ballot(self, number: int) -> Ballot:
        return (number, "")


class CountsAStalePromise(Paxos):
    """Violates §2.2 of Paxos Made Simple: promises and acceptances of earlier ballots count for the current one."""

    def is_current(self, ballot: Ballot) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class AnswersBeforeDecided(Paxos):
    """Violates §2.3 of Paxos Made Simple: a node reports a value as chosen as soon as it has proposed it."""

    def on_propose(self, sender: NodeId, message: Propose, out: Outbox) -> None:
        super().on_propose(sender, message, out)
        out.send(sender, Answer(message.msg_id, message.value))


class NoRetransmission(Paxos):
    """Violates §2.1 of Paxos Made Simple: requests are sent once, so a lost message blocks the proposer forever."""

    def send_requests(self, out: Outbox) -> None:
        super().send_requests(out)
        out.cancel_timer("retransmit")


MUTANTS = mutants_in(globals(), Paxos)
