"""A port of the guide's Go `SocialMediaSystem`, including its bugs.

Each `FeedNode` is a node, and `SocialMediaSystem` is the client. `range` copies the nodes, so `AddPost` locks and
appends to a copy, and stores nothing.

The guide uses some names without defining them, and this port gives them the simplest meaning: `isNodeHealthy` pings
the node, `getFeedFromNode` fetches the user's posts, and `Cache` is a map whose entries expire.
"""

from __future__ import annotations

from typing import NamedTuple

from ...node import Context, Invocation, Message, NodeId, Outcome, Reply, Request, Value
from ...sequential import SequentialClient, SequentialNode
from .messages import Feed, GetFeed, Post


class IsHealthy(Request, frozen=True):
    """A health check."""


class Healthy(Reply, frozen=True):
    """The reply to `IsHealthy`."""


class FeedNode(SequentialNode):
    """`FeedNode`: posts in memory, which a crash loses."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.posts: list[Post] = []

    async def handle(self, sender: NodeId, message: Message) -> None:
        match message:
            case IsHealthy():
                self.out.send(sender, Healthy(message.msg_id))
            case GetFeed():
                posts = tuple(post for post in self.posts if post.user == message.user)
                self.out.send(sender, Feed(message.msg_id, posts))


class Cached(NamedTuple):
    """A value in the `Cache`, with its expiry time on the client's clock."""

    texts: tuple[str, ...]
    expires_ns: int


class SocialMediaSystem(SequentialClient):
    """`SocialMediaSystem`. Actions: post (key: a user, argument: a text), read (key: a user; result: all their texts).

    It tries the nodes in order and ignores the invocation's node. Settings: `health_ns` (the call timeout) and
    `cache_ns` (five minutes in the guide).
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.call_timeout_ns = context.settings["health_ns"]
        self.cache: dict[str, Cached] = {}

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """`AddPost` or `GetUserFeed`."""
        user = str(invocation.key)
        if invocation.action == "read":
            return await self.get_user_feed(user)
        return await self.add_post(user, str(invocation.argument))

    async def get_user_feed(self, user: str) -> tuple[Outcome, Value]:
        """`GetUserFeed`: from the first node that is healthy, else from the cache."""
        for node in self.context.peers:
            if await self.is_node_healthy(node):
                reply = await self.call(node, GetFeed(0, user))
                if isinstance(reply, Feed):
                    texts = tuple(post.text for post in reply.posts)
                    self.cache[user] = Cached(texts, self.now_ns() + self.context.settings["cache_ns"])
                    self.out.note("copied", user)
                    return "ok", texts
        cached = self.cache.get(user)
        if cached is not None and self.now_ns() < cached.expires_ns:
            self.out.note("recalled", user)
            return "ok", cached.texts
        return "fail", "no nodes available"

    async def add_post(self, user: str, content: str) -> tuple[Outcome, Value]:
        """`AddPost`: to the first node that is healthy."""
        post = Post(self.generate_id(), user, content, self.now_ns())
        for node in self.context.peers:
            if await self.is_node_healthy(node):
                await self.append(node, post)
                self.cache.pop(user, None)
                return "ok", None
        return "fail", "no nodes available for write"

    async def append(self, node: NodeId, post: Post) -> None:
        """Do nothing: `AddPost` locks and appends to a copy of the node."""

    async def is_node_healthy(self, node: NodeId) -> bool:
        """`isNodeHealthy`: return whether the node replies in time."""
        return isinstance(await self.call(node, IsHealthy(0)), Healthy)

    def generate_id(self) -> str:
        """`generateID`: return a globally unique ID."""
        return f"{self.context.id}/{self.fresh()}"

    def now_ns(self) -> int:
        """`time.Now()`."""
        return self.context.clock.wall_ns()
