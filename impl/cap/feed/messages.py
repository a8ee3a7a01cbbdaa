"""Messages between feed nodes and clients."""

from __future__ import annotations

from typing import TypeAlias

from ...node import Message, NodeId, Reply, Request

Counts: TypeAlias = tuple[tuple[NodeId, int], ...]
"""A version vector: sorted pairs of an origin node and the number of its posts. A missing node counts as 0."""


class Post(Message, frozen=True):
    """A post (`Post`).

    Attributes:
        id: A globally unique ID, which stays the same across retries.
        user: The owner of the feed.
        text: The content.
        timestamp_ns: The creation time on the client's clock. Feeds are sorted by it.
    """

    id: str
    user: str
    text: str
    timestamp_ns: int


class AddPost(Request, frozen=True):
    """A request to add a post (`AddPost`)."""

    post: Post


class Added(Reply, frozen=True):
    """Acknowledges that the post is stored."""


class GetFeed(Request, frozen=True):
    """A request for a user's posts (`getFeedFromNode`)."""

    user: str


class Feed(Reply, frozen=True):
    """All posts of the user that the node has, oldest first."""

    posts: tuple[Post, ...]


class Entry(Message, frozen=True):
    """A log entry: a post with its origin node and its sequence number there, from 1."""

    post: Post
    node: NodeId
    number: int


class Summary(Message, frozen=True):
    """An anti-entropy request with the sender's version vector."""

    counts: Counts


class News(Message, frozen=True):
    """The entries that the receiver is missing, in order."""

    entries: tuple[Entry, ...]
