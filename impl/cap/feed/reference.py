"""The reference feed, in which any running node accepts posts and serves reads, even when partitioned.

A node acknowledges a post once it is on its own disk. Posts spread by anti-entropy (Demers et al., "Epidemic algorithms
for replicated database maintenance", 1987, section 1.3): each node sends its version vector to its peers in turn and
receives the posts that it is missing. Until then, feeds may differ.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...node import Context, Message, NodeId, Outbox
from .messages import Added, AddPost, Counts, Entry, Feed, GetFeed, News, Post, Summary


class FeedNode:
    """A feed node.

    Settings: `anti_entropy_ns` (the period) and `batch_max` (the maximum number of posts per reply to a summary).
    """

    def __init__(self, context: Context) -> None:
        self.context = context
        self.others = tuple(peer for peer in context.peers if peer != context.id)
        self.period_ns: int = context.settings["anti_entropy_ns"]
        self.batch_max: int = context.settings["batch_max"]
        self.round = 0
        self.log: list[Entry] = []
        self.counts: dict[NodeId, int] = {}
        self.feeds: dict[str, dict[str, Post]] = {}
        """Posts by user and ID. The ID deduplicates a post that a client sent to two nodes."""

    # --- the Node interface

    def on_start(self, out: Outbox) -> None:
        """Recover the log from disk, and start anti-entropy at a random offset."""
        while isinstance(entry := self.context.stored.get(("log", len(self.log))), Entry):
            self.add(entry)
        out.set_timer("anti-entropy", 1 + self.context.rng.below(self.period_ns))

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        match message:
            case AddPost():
                self.on_post(sender, message, out)
            case GetFeed():
                out.send(sender, Feed(message.msg_id, self.feed(message.user)))
            case Summary():
                self.on_summary(sender, message.counts, out)
            case News():
                self.on_news(sender, message.entries, out)

    def on_timer(self, name: str, out: Outbox) -> None:  # noqa: ARG002  # there is only one timer
        out.set_timer("anti-entropy", self.period_ns)
        self.run_anti_entropy(out)

    # --- clients

    def on_post(self, client: NodeId, request: AddPost, out: Outbox) -> None:
        """Persist a new post locally and acknowledge it. Duplicates are only acknowledged."""
        post = request.post
        if post.id not in self.feeds.get(post.user, {}):
            self.append(Entry(post, self.context.id, self.counts.get(self.context.id, 0) + 1), out)
            self.sync(out)
        self.acknowledge(client, request, out)

    def acknowledge(self, client: NodeId, request: AddPost, out: Outbox) -> None:
        out.send(client, Added(request.msg_id))

    def feed(self, user: str) -> tuple[Post, ...]:
        """Return the user's posts known to this node, oldest first."""
        posts = self.feeds.get(user, {}).values()
        return tuple(sorted(posts, key=lambda post: (post.timestamp_ns, post.id)))

    # --- the log

    def append(self, entry: Entry, out: Outbox) -> None:
        """Append an entry to the log. The caller must sync before the entry becomes visible."""
        out.store(("log", len(self.log)), entry)
        self.add(entry)

    def sync(self, out: Outbox) -> None:
        out.sync()

    def add(self, entry: Entry) -> None:
        """Add an entry to the in-memory state."""
        self.log.append(entry)
        self.counts[entry.node] = entry.number
        self.feeds.setdefault(entry.post.user, {})[entry.post.id] = entry.post

    # --- anti-entropy

    def run_anti_entropy(self, out: Outbox) -> None:
        """Run one anti-entropy round with the next peer."""
        if self.others:
            self.send_summary(self.others[self.round % len(self.others)], out)
            self.round += 1

    def send_summary(self, peer: NodeId, out: Outbox) -> None:
        out.send(peer, Summary(tuple(sorted(self.counts.items()))))

    def on_summary(self, sender: NodeId, counts: Counts, out: Outbox) -> None:
        """Send up to `batch_max` entries that the sender is missing."""
        peer_counts = dict(counts)
        missing = [entry for entry in self.log if entry.number > peer_counts.get(entry.node, 0)]
        if missing:
            out.send(sender, News(tuple(missing[: self.batch_max])))

    def on_news(self, sender: NodeId, entries: Sequence[Entry], out: Outbox) -> None:
        """Append the entries that are next in sequence for their origin. After a full batch, ask for more."""
        old_length = len(self.log)
        for entry in entries:
            if entry.number == self.counts.get(entry.node, 0) + 1:
                self.append(entry, out)
        if len(self.log) > old_length:
            self.sync(out)
        if len(self.log) - old_length >= self.batch_max:
            self.send_summary(sender, out)
