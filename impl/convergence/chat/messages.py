"""Messages between chat nodes and clients."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from ...node import Message, NodeId, Reply, Request

Clock: TypeAlias = tuple[tuple[NodeId, int], ...]
"""A serialized vector clock: sorted pairs of a node and its message count. A missing node counts as 0."""


class ChatMessage(Message, frozen=True):
    """A chat message (`ChatMessage`).

    Attributes:
        id: A globally unique ID.
        text: The content (`Content`).
        sender: The node at which it was posted.
        timestamp_ns: The sender's wall-clock time, for display only.
        clock: The sender's vector clock, including this message.
        reply_to: The ID of the message that this one replies to, if any.
    """

    id: str
    text: str
    sender: NodeId
    timestamp_ns: int
    clock: Clock
    reply_to: str | None = None


class Send(Request, frozen=True):
    """A request to post a text (`SendMessage`)."""

    text: str
    reply_to: str | None = None


class Sent(Reply, frozen=True):
    """The reply to `Send`, with the ID of the posted message."""

    id: str


class GetMessages(Request, frozen=True):
    """A request for all messages visible at the node (`GetMessages`)."""


class Messages(Reply, frozen=True):
    """All messages visible at the node, in its order."""

    messages: tuple[ChatMessage, ...]


class Replicate(Message, frozen=True):
    """Copies of messages for another node (`replicateMessage`)."""

    messages: tuple[ChatMessage, ...]


class Summary(Message, frozen=True):
    """An anti-entropy request with the sender's vector clock."""

    clock: Clock


def to_wire(clock: Mapping[NodeId, int]) -> Clock:
    return tuple(sorted(clock.items()))
