"""Nodes that coordinate transactions, and take part in those of others and their own.

Two-phase commit with presumed abort (Mohan, Lindsay and Obermarck, "Transaction Management in the R* Distributed Database
Management System", 1986): only a commit is written down. Of what a coordinator does not know, it says that it was aborted;
so it may forget a commit only when all participants have it on their disks.

A participant that has voted yes waits for its coordinator, and asks nobody else: this protocol blocks.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from ...node import Context, Error, Message, NodeId, Outbox
from .messages import (
    Begin,
    Begun,
    Committed,
    Decided,
    Decision,
    Done,
    Execute,
    Executed,
    Inquire,
    Prepare,
    Step,
    Transaction,
    Voted,
)
from .participant import Participant


@dataclass
class OpenVote:
    """A transaction that is not decided.

    Attributes:
        deadline_ns: when it is aborted, by the monotonic clock.
        client: who has asked for it.
        request: what it is to do; None: the client has not said so yet.
        shares: the steps of each participant.
        votes: those that have arrived.
    """

    deadline_ns: int
    client: NodeId = ""
    request: Execute | None = None
    shares: dict[NodeId, tuple[Step, ...]] = field(default_factory=dict)
    votes: dict[NodeId, tuple[Step, ...] | None] = field(default_factory=dict)


class TransactionNode(Participant):
    """A shard, and a coordinator for whoever asks it.

    A client asks for a name first, and says then what is to be done under it. A copy of its request that comes late finds
    the name gone, so nothing is done twice, and nobody has to remember clients.

    Settings, besides: `vote_ns`, how long a coordinator waits for votes.

    Attributes:
        life: how often this node has started.
        number: of its last transaction in this life.
        ballots: what is not decided.
        committed: what is, and who has not yet said that it is done there.
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.life: int = context.stored.get("life", 0) + 1
        self.number = 0
        self.ballots: dict[Transaction, OpenVote] = {}
        self.committed: dict[Transaction, tuple[NodeId, ...]] = {
            kept.transaction: kept.participants for kept in context.stored.values() if isinstance(kept, Committed)
        }

    def on_start(self, out: Outbox) -> None:
        """Begin a life of which no transaction has a name yet."""
        out.store("life", self.life)
        out.sync()
        super().on_start(out)

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Serve a client, or a participant."""
        match message:
            case Begin():
                self.on_begin(sender, message, out)
            case Execute():
                self.on_execute(sender, message, out)
            case Voted():
                self.on_voted(sender, message, out)
            case Inquire():
                self.tell(sender, message.transaction, out)
            case Done():
                self.on_done(sender, message.transaction, out)
            case _:
                super().on_message(sender, message, out)

    def on_timer(self, name: str, out: Outbox) -> None:
        """Ask again for votes, unless the time is up; and tell again what is committed."""
        for transaction, ballot in list(self.ballots.items()):
            if self.context.clock.monotonic_ns() >= ballot.deadline_ns:
                self.decide(transaction, "abort", out)
            else:
                self.ask(transaction, ballot, out)
        for transaction, participants in self.committed.items():
            for participant in participants:
                out.send(participant, Decided(transaction, "commit"))
        super().on_timer(name, out)

    # --- clients

    def on_begin(self, client: NodeId, request: Begin, out: Outbox) -> None:
        """Name a transaction. Nothing comes of it, if the client does not go on."""
        self.number += 1
        transaction = Transaction(self.id, self.life, self.number)
        self.ballots[transaction] = OpenVote(self.deadline_ns())
        out.send(client, Begun(request.msg_id, transaction))

    def deadline_ns(self) -> int:
        """Until when what begins now may take."""
        return self.context.clock.monotonic_ns() + int(self.context.settings["vote_ns"])

    def on_execute(self, client: NodeId, request: Execute, out: Outbox) -> None:
        """Ask all shards that are concerned for their votes; once, whatever the client repeats."""
        ballot = self.ballots.get(request.transaction)
        if ballot is None or ballot.request is not None:
            return
        ballot.client, ballot.request, ballot.deadline_ns = client, request, self.deadline_ns()
        for step in request.steps:
            shard = self.shard_of(step)
            ballot.shares[shard] = (*ballot.shares.get(shard, ()), step)
        out.note("enlisted", str(request.transaction), tuple(ballot.shares))
        self.ask(request.transaction, ballot, out)

    def shard_of(self, step: Step) -> NodeId:
        """Keys are dealt to the nodes in turn."""
        return self.context.peers[step[1] % len(self.context.peers)]

    # --- votes

    def ask(self, transaction: Transaction, ballot: OpenVote, out: Outbox) -> None:
        """Ask those who have not voted."""
        for participant, steps in ballot.shares.items():
            if participant not in ballot.votes:
                out.send(participant, Prepare(transaction, steps))

    def on_voted(self, participant: NodeId, vote: Voted, out: Outbox) -> None:
        """Count a vote; who votes on what is decided has not heard of it."""
        ballot = self.ballots.get(vote.transaction)
        if ballot is None:
            self.tell(participant, vote.transaction, out)
            return
        ballot.votes[participant] = vote.steps
        decision = self.decision(ballot)
        if decision is not None:
            self.decide(vote.transaction, decision, out)

    def decision(self, ballot: OpenVote) -> Decision | None:
        """Abort, if anybody has voted no; commit, when all have voted yes; else nobody knows yet."""
        if None in ballot.votes.values():
            return "abort"
        return "commit" if len(ballot.votes) == len(ballot.shares) else None

    # --- decisions

    def decide(self, transaction: Transaction, decision: Decision, out: Outbox) -> None:
        """Settle it, then tell everybody whom it concerns."""
        ballot = self.ballots.pop(transaction)
        if ballot.request is None:
            return
        if decision == "commit":
            self.committed[transaction] = tuple(ballot.shares)
            self.keep_decision(transaction, out)
        out.note("concluded", str(transaction), decision)
        for participant in ballot.shares:
            out.send(participant, Decided(transaction, decision))
        out.send(ballot.client, self.answer(ballot.request, ballot, decision))

    def keep_decision(self, transaction: Transaction, out: Outbox) -> None:
        """A commit is on the disk before anybody hears of it."""
        out.store(f"committed {transaction}", Committed(transaction, self.committed[transaction]))
        out.sync()

    def answer(self, request: Execute, ballot: OpenVote, decision: Decision) -> Message:
        """What the client hears: all steps in their order, with what the participants have found."""
        if decision == "abort":
            return Error(request.msg_id, Error.TXN_CONFLICT, "aborted: keys are in use, or a shard did not vote")
        found = {shard: iter(steps or ()) for shard, steps in ballot.votes.items()}
        return Executed(request.msg_id, tuple(next(found[self.shard_of(step)]) for step in request.steps))

    def tell(self, participant: NodeId, transaction: Transaction, out: Outbox) -> None:
        """What was decided. What is neither open nor known was aborted, or is done everywhere."""
        if transaction not in self.ballots:
            out.send(participant, Decided(transaction, self.recalled(transaction)))

    def recalled(self, transaction: Transaction) -> Decision:
        """The decision on a transaction that is not open."""
        return "commit" if transaction in self.committed else "abort"

    def on_done(self, participant: NodeId, transaction: Transaction, out: Outbox) -> None:
        """Forget a commit when all have it; a crash may bring it back, and then they say so again."""
        left = tuple(each for each in self.committed.get(transaction, ()) if each != participant)
        if left:
            self.committed[transaction] = left
        elif self.committed.pop(transaction, None) is not None:
            out.erase(f"committed {transaction}")
