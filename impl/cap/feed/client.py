"""The front of the feed: it finds a node that answers, and keeps copies for when there is none."""

from __future__ import annotations

from typing import NamedTuple

from ...node import ClientOutbox, Context, Invocation, Message, NodeId, Reply, Request, Value
from .messages import Added, AddPost, Feed, GetFeed, Post


class CachedFeed(NamedTuple):
    """A feed as it was fetched, and when by the front's clock."""

    texts: tuple[str, ...]
    fetched_ns: int


class FeedClient:
    """Actions: post (key: a user, argument: a text), read (key: a user; result: all their texts, the oldest first).

    It asks the node that is named, or one that its dice choose, and whoever is silent is asked again, beside one more node
    each time: the first answer counts, whose ever it is. When all have been asked and nobody has answered, a copy will do.

    Settings: `retry_ns`, how long it waits before it asks again; `cache_ns`, how old a copy may be (five minutes in the
    guide); `copies_max`, how many feeds it keeps copies of.
    """

    def __init__(self, context: Context) -> None:
        self.context = context
        self.retry_ns: int = context.settings["retry_ns"]
        self.cache_ns: int = context.settings["cache_ns"]
        self.copies_max: int = context.settings["copies_max"]
        self.copies: dict[str, CachedFeed] = {}
        self.nodes: list[NodeId] = []
        self.msg_id = 0
        self.user = ""
        self.request: Request | None = None
        self.attempts = 0

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
        """Ask the first node."""
        home = invocation.node or self.context.rng.choice(self.context.peers)
        self.nodes = [home, *(node for node in self.context.peers if node != home)]
        self.msg_id += 1
        self.user = str(invocation.key)
        self.attempts = 0
        self.request = self.request_for(invocation)
        if self.request is None:
            out.complete("fail", f"a feed has no {invocation.action}")
        else:
            self.attempt(self.request, out)

    def request_for(self, invocation: Invocation) -> Request | None:
        """The request that the action means, if it means one."""
        match invocation.action, invocation.argument:
            case "post", str(text):
                now_ns = self.context.clock.wall_ns()
                return AddPost(self.msg_id, Post(f"{self.context.id}/{self.msg_id}", self.user, text, now_ns))
            case "read", _:
                return GetFeed(self.msg_id, self.user)
        return None

    def attempt(self, request: Request, out: ClientOutbox) -> None:
        """Ask the first node, perhaps again, and another one besides when it has been silent."""
        out.send(self.nodes[0], request)
        other = self.attempts % len(self.nodes)
        if other:
            out.send(self.nodes[other], request)
        self.attempts += 1
        out.set_timer("silence", self.retry_ns)

    def on_timer(self, name: str, out: ClientOutbox) -> None:  # noqa: ARG002  # there is only one
        """Nobody has answered so far."""
        if self.request is None:
            return
        copy = self.copies.get(self.user)
        if isinstance(self.request, GetFeed) and self.attempts >= len(self.nodes) and copy and self.is_fresh(copy):
            out.note("recalled", self.user)
            self.end(copy.texts, out)
        else:
            self.attempt(self.request, out)

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox) -> None:  # noqa: ARG002  # any node will do
        """Take the first answer to the request that is open; a post makes the copy of its feed worthless."""
        if self.request is None or not isinstance(message, Reply) or message.in_reply_to != self.msg_id:
            return
        match message:
            case Added():
                self.copies.pop(self.user, None)
                self.end(None, out)
            case Feed(posts=posts):
                texts = tuple(post.text for post in posts)
                self.copy(texts, out)
                self.end(texts, out)

    def end(self, result: Value, out: ClientOutbox) -> None:
        """The operation has its answer."""
        self.request = None
        out.cancel_timer("silence")
        out.complete("ok", result)

    # --- copies

    def copy(self, texts: tuple[str, ...], out: ClientOutbox) -> None:
        """Keep a copy of the feed that was fetched; the one that was fetched first makes room."""
        self.copies.pop(self.user, None)
        self.copies[self.user] = CachedFeed(texts, self.context.clock.monotonic_ns())
        if len(self.copies) > self.copies_max:
            del self.copies[next(iter(self.copies))]
        out.note("copied", self.user)

    def is_fresh(self, copy: CachedFeed) -> bool:
        """Whether the copy may still be shown."""
        return self.context.clock.monotonic_ns() - copy.fetched_ns <= self.cache_ns
