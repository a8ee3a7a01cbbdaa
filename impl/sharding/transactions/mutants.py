"""The reference with one rule broken in each: what the claims must find."""

from __future__ import annotations

from msgspec.structs import replace

from ...node import NodeId, Outbox
from .messages import Decided, Decision, Step, Transaction, Voted
from .reference import OpenVote, TransactionNode


class IgnoresOneVote(TransactionNode):
    """Counts votes, and does not look at the last one."""

    def on_voted(self, participant: NodeId, vote: Voted, out: Outbox) -> None:
        """Take the last vote for a yes."""
        ballot = self.ballots.get(vote.transaction)
        if ballot is not None and len(ballot.votes) == len(ballot.shares) - 1:
            vote = replace(vote, steps=ballot.shares[participant])
        super().on_voted(participant, vote, out)


class DecisionNotPersisted(TransactionNode):
    """Tells everybody of a commit that it forgets in a crash."""

    def keep_decision(self, transaction: Transaction, out: Outbox) -> None:
        """Rely on memory."""


class AbortsAnyway(TransactionNode):
    """Aborts a transaction on three shards or more, whatever they say."""

    def decision(self, ballot: OpenVote) -> Decision | None:
        """Find it too large in the end."""
        decision = super().decision(ballot)
        return "abort" if decision == "commit" and len(ballot.shares) > 2 else decision


class AbortsWhilePrepared(TransactionNode):
    """Loses patience with a coordinator after it has voted yes."""

    def inquire(self, out: Outbox) -> None:
        """Take silence for an abort."""
        for transaction in list(self.prepared):
            self.on_decided(Decided(transaction, "abort"), out)


class AcknowledgesBeforeSync(TransactionNode):
    """Lets the coordinator forget a commit that a crash may still take back here."""

    def keep_conclusion(self, out: Outbox) -> None:
        """Leave it to the disk."""


class VoteNotPersisted(TransactionNode):
    """Votes yes, and may forget what on."""

    def keep_vote(self, out: Outbox) -> None:
        """Leave it to the disk."""


class VotesOnCopies(TransactionNode):
    """Votes again on a transaction that is over, when a copy of the request comes late."""

    def is_new(self, transaction: Transaction) -> bool:
        """Look only at what is prepared."""
        return transaction not in self.prepared


class NeverAsks(TransactionNode):
    """Waits to be told."""

    def inquire(self, out: Outbox) -> None:
        """Ask nobody."""


class TakesNoLocks(TransactionNode):
    """Votes yes on every transaction, whatever others that are prepared read and write."""

    def is_free(self, steps: tuple[Step, ...]) -> bool:  # noqa: ARG002  # the rule is what is missing
        """Always."""
        return True


MUTANTS = (
    TakesNoLocks,
    IgnoresOneVote,
    DecisionNotPersisted,
    AbortsAnyway,
    AbortsWhilePrepared,
    AcknowledgesBeforeSync,
    VoteNotPersisted,
    VotesOnCopies,
    NeverAsks,
)
