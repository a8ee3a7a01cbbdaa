"""The feed client, which fails over between nodes and falls back to a local cache."""

from __future__ import annotations

from typing import NamedTuple

from ...node import ClientOutbox, Context, Invocation, Message, NodeId, Reply, Request, Value
from .messages import Added, AddPost, Feed, GetFeed, Post


class CachedFeed(NamedTuple):
    """A cached feed, with the time at which it was fetched on the client's clock."""

    texts: tuple[str, ...]
    fetched_ns: int


class FeedClient:
    """Actions: post (key: a user, argument: a text), read (key: a user; result: all their texts, oldest first).

    The client contacts the invocation's node or a random one. Each retry goes to that node and to the next other node,
    and the first reply wins. If all nodes have been tried without a reply, a read returns a cached feed.

    Settings: `retry_ns` (the retry interval), `cache_ns` (the maximum age of a cached feed; five minutes in the guide)
    and `copies_max` (the number of cached feeds).
    """

    def __init__(self, context: Context) -> None:
        self.context = context
        self.retry_ns: int = context.settings["retry_ns"]
        self.cache_ns: int = context.settings["cache_ns"]
        self.copies_max: int = context.settings["copies_max"]
        self.cache: dict[str, CachedFeed] = {}
        self.nodes: list[NodeId] = []
        self.msg_id = 0
        self.user = ""
        self.request: Request | None = None
        self.attempts = 0

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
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
        """Return the request for an invocation, or None if it is not supported."""
        match invocation.action, invocation.argument:
            case "post", str(text):
                now_ns = self.context.clock.wall_ns()
                return AddPost(self.msg_id, Post(f"{self.context.id}/{self.msg_id}", self.user, text, now_ns))
            case "read", _:
                return GetFeed(self.msg_id, self.user)
        return None

    def attempt(self, request: Request, out: ClientOutbox) -> None:
        """Send the request to the home node and, on a retry, to one other node."""
        out.send(self.nodes[0], request)
        other = self.attempts % len(self.nodes)
        if other:
            out.send(self.nodes[other], request)
        self.attempts += 1
        out.set_timer("silence", self.retry_ns)

    def on_timer(self, name: str, out: ClientOutbox) -> None:  # noqa: ARG002  # there is only one timer
        """Retry, or complete a read from the cache if all nodes have been tried."""
        if self.request is None:
            return
        cached = self.cache.get(self.user)
        if isinstance(self.request, GetFeed) and self.attempts >= len(self.nodes) and cached and self.is_fresh(cached):
            out.note("recalled", self.user)
            self.complete(cached.texts, out)
        else:
            self.attempt(self.request, out)

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox) -> None:  # noqa: ARG002  # any node will do
        """Complete the operation on its first reply. A post invalidates the cached feed."""
        if self.request is None or not isinstance(message, Reply) or message.in_reply_to != self.msg_id:
            return
        match message:
            case Added():
                self.cache.pop(self.user, None)
                self.complete(None, out)
            case Feed(posts=posts):
                texts = tuple(post.text for post in posts)
                self.cache_feed(texts, out)
                self.complete(texts, out)

    def complete(self, result: Value, out: ClientOutbox) -> None:
        self.request = None
        out.cancel_timer("silence")
        out.complete("ok", result)

    # --- the cache

    def cache_feed(self, texts: tuple[str, ...], out: ClientOutbox) -> None:
        """Cache the fetched feed, and evict the oldest entry if the cache is full."""
        self.cache.pop(self.user, None)
        self.cache[self.user] = CachedFeed(texts, self.context.clock.monotonic_ns())
        if len(self.cache) > self.copies_max:
            del self.cache[next(iter(self.cache))]
        out.note("copied", self.user)

    def is_fresh(self, cached: CachedFeed) -> bool:
        return self.context.clock.monotonic_ns() - cached.fetched_ns <= self.cache_ns
