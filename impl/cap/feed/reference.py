"""A feed that takes and shows posts at any node that is up, whoever else can be reached.

A post is kept by the node that took it, and acknowledged when it is on its disk. It comes to the others by anti-entropy
(Demers and others, "Epidemic algorithms for replicated database maintenance", 1987, section 1.3): in turn a node tells each of
the others how many posts of each node it has, and gets what it lacks. Until then feeds differ.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...node import Context, Message, NodeId, Outbox
from .messages import Added, AddPost, Counts, Entry, Feed, GetFeed, News, Post, Summary


class FeedNode:
    """One node of the feed.

    Settings: `anti_entropy_ns`, the period; `batch_max`, how many posts one summary is answered with.
    """

    def __init__(self, context: Context) -> None:
        self.context = context
        self.others = tuple(peer for peer in context.peers if peer != context.id)
        self.period_ns: int = context.settings["anti_entropy_ns"]
        self.batch_max: int = context.settings["batch_max"]
        self.turn = 0
        self.log: list[Entry] = []
        self.counts: dict[NodeId, int] = {}
        self.feeds: dict[str, dict[str, Post]] = {}
        """By user, then by id: a post that two nodes took, since its client asked both, shows once."""

    # --- the contract of a node

    def on_start(self, out: Outbox) -> None:
        """Take back what is on the disk, and begin with anti-entropy at a moment of its own."""
        while isinstance(entry := self.context.stored.get(("log", len(self.log))), Entry):
            self.add(entry)
        out.set_timer("anti-entropy", 1 + self.context.rng.below(self.period_ns))

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Answer a client, or exchange posts with another node."""
        match message:
            case AddPost():
                self.on_post(sender, message, out)
            case GetFeed():
                out.send(sender, Feed(message.msg_id, self.feed(message.user)))
            case Summary():
                self.on_summary(sender, message.counts, out)
            case News():
                self.on_news(sender, message.entries, out)

    def on_timer(self, name: str, out: Outbox) -> None:  # noqa: ARG002  # there is only one
        """A period of anti-entropy is over: ask the next node in turn."""
        out.set_timer("anti-entropy", self.period_ns)
        self.repair(out)

    # --- clients

    def on_post(self, client: NodeId, request: AddPost, out: Outbox) -> None:
        """Keep a post, once however often it is sent; nobody else is asked."""
        post = request.post
        if post.id not in self.feeds.get(post.user, {}):
            self.keep(Entry(post, self.context.id, self.counts.get(self.context.id, 0) + 1), out)
            self.secure(out)
        self.acknowledge(client, request, out)

    def acknowledge(self, client: NodeId, request: AddPost, out: Outbox) -> None:
        """Tell the client that its post is kept."""
        out.send(client, Added(request.msg_id))

    def feed(self, user: str) -> tuple[Post, ...]:
        """What the user has posted, as far as it is known here, the oldest first."""
        posts = self.feeds.get(user, {}).values()
        return tuple(sorted(posts, key=lambda post: (post.timestamp_ns, post.id)))

    # --- the log

    def keep(self, entry: Entry, out: Outbox) -> None:
        """Write it to the log; the caller secures it before anybody can know."""
        out.store(("log", len(self.log)), entry)
        self.add(entry)

    def secure(self, out: Outbox) -> None:
        """Make what was kept durable."""
        out.sync()

    def add(self, entry: Entry) -> None:
        """Show its post."""
        self.log.append(entry)
        self.counts[entry.node] = entry.number
        self.feeds.setdefault(entry.post.user, {})[entry.post.id] = entry.post

    # --- anti-entropy

    def repair(self, out: Outbox) -> None:
        """Tell the next node in turn what this one has."""
        if self.others:
            self.ask(self.others[self.turn % len(self.others)], out)
            self.turn += 1

    def ask(self, other: NodeId, out: Outbox) -> None:
        """Ask another node for what this one lacks."""
        out.send(other, Summary(tuple(sorted(self.counts.items()))))

    def on_summary(self, sender: NodeId, counts: Counts, out: Outbox) -> None:
        """Send what the other lacks, or the beginning of it."""
        has = dict(counts)
        lacking = [entry for entry in self.log if entry.number > has.get(entry.node, 0)]
        if lacking:
            out.send(sender, News(tuple(lacking[: self.batch_max])))

    def on_news(self, sender: NodeId, entries: Sequence[Entry], out: Outbox) -> None:
        """Keep what is next of each node's posts; a full batch of news says that there is more."""
        before = len(self.log)
        for entry in entries:
            if entry.number == self.counts.get(entry.node, 0) + 1:
                self.keep(entry, out)
        if len(self.log) > before:
            self.secure(out)
        if len(self.log) - before >= self.batch_max:
            self.ask(sender, out)
