"""The reference feed with one rule broken in each: what the claims must find."""

from __future__ import annotations

from ...node import Context, NodeId, Outbox
from .client import CachedFeed, FeedClient
from .messages import Added, AddPost, Counts, Post
from .reference import FeedNode


class WaitsForMajority(FeedNode):
    """Acknowledges a post when a majority has it."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.open: list[tuple[NodeId, int, int]] = []
        self.told: dict[NodeId, int] = {}

    def acknowledge(self, client: NodeId, request: AddPost, out: Outbox) -> None:
        """Not yet."""
        self.open.append((client, request.msg_id, self.counts.get(self.context.id, 0)))
        self.answer(out)

    def on_summary(self, sender: NodeId, counts: Counts, out: Outbox) -> None:
        """Learn who has which posts."""
        self.told[sender] = dict(counts).get(self.context.id, 0)
        super().on_summary(sender, counts, out)
        self.answer(out)

    def answer(self, out: Outbox) -> None:
        """Acknowledge what enough nodes have."""
        for client, msg_id, number in list(self.open):
            if 2 * (1 + sum(count >= number for count in self.told.values())) > len(self.context.peers):
                self.open.remove((client, msg_id, number))
                out.send(client, Added(msg_id))


class NoAntiEntropy(FeedNode):
    """Keeps its posts to itself."""

    def repair(self, out: Outbox) -> None:
        """Nothing is asked for."""


class AcknowledgesBeforeSync(FeedNode):
    """Acknowledges posts at once, and syncs them all when the next period of anti-entropy begins."""

    def secure(self, out: Outbox) -> None:
        """Later."""

    def repair(self, out: Outbox) -> None:
        """Sync first."""
        out.sync()
        super().repair(out)


class ReadsOldSnapshot(FeedNode):
    """Shows feeds as they were when the last period of anti-entropy began."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.snapshot: dict[str, tuple[Post, ...]] = {}

    def repair(self, out: Outbox) -> None:
        """Make the next snapshot."""
        self.snapshot = {user: super(ReadsOldSnapshot, self).feed(user) for user in self.feeds}
        super().repair(out)

    def feed(self, user: str) -> tuple[Post, ...]:
        """From the snapshot."""
        return self.snapshot.get(user, ())


class NoExpiry(FeedClient):
    """Shows copies of any age."""

    def is_fresh(self, copy: CachedFeed) -> bool:  # noqa: ARG002  # that is the fault
        """Always."""
        return True


MUTANTS = (WaitsForMajority, NoAntiEntropy, AcknowledgesBeforeSync, ReadsOldSnapshot, NoExpiry)
