"""Messages between shards and clients."""

from __future__ import annotations

from ..node import Message, NodeId, Reply, Request, Value


class Span(Message, frozen=True):
    """A contiguous range of keys with one owner.

    Attributes:
        first: The lowest key.
        last: The highest key, inclusive.
        owner: The owning node, or "" for keys outside all shards.
        epoch: A version that increases with every move.
    """

    first: int
    last: int
    owner: NodeId
    epoch: int


class Ask(Request, frozen=True):
    """A client's request for a key.

    `epoch` is the key's epoch as known to the client. Nodes reject any other epoch, so a delayed request has no effect
    after its key has moved.
    """

    action: str
    key: int
    argument: Value = None
    epoch: int = 0


class Answer(Reply, frozen=True):
    """The result of a successful request."""

    result: Value = None


class Elsewhere(Reply, frozen=True):
    """A redirect to the span that contains the key. The request had no effect."""

    span: Span


class Moving(Reply, frozen=True):
    """The key is migrating to this span. The request has no other effect and may be retried later."""

    span: Span


class Take(Request, frozen=True):
    """Transfers a span and its values to the new owner."""

    span: Span
    contents: tuple[tuple[int, Value], ...]


class Taken(Reply, frozen=True):
    """Acknowledges that the new owner has persisted the span."""


def span_fields(span: Span) -> tuple[int, int, NodeId]:
    """Return a span as it appears in trace notes and results."""
    return span.first, span.last, span.owner
