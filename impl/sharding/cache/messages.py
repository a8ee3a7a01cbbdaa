"""Messages between cache shards and clients."""

from __future__ import annotations

from typing import TypeAlias

from ...node import Error, Message, NodeId, Reply, Request, Value

View: TypeAlias = tuple[int, NodeId, int]
"""A shard configuration: (view number, proposer, n), in which the first n nodes are shards. Later views are greater."""

FIRST_VIEW: View = (0, "", 0)
"""The initial view, which takes the number of shards from the settings."""


class Addressed(Request, frozen=True):
    """A request for a key, addressed to a specific view and incarnation of a shard.

    Attributes:
        key: The key.
        view: The view in which the client chose the shard.
        life: The shard's incarnation. Any other incarnation must reject the request, because it has lost the state that
            preceded it.
    """

    key: str
    view: View
    life: int


class Set(Addressed, frozen=True):
    """`Set`: store a value for `ttl_ns`."""

    value: Value
    ttl_ns: int


class Get(Addressed, frozen=True):
    """`Get`."""


class Delete(Addressed, frozen=True):
    """`Delete`."""


class Held(Reply, frozen=True):
    """The result of a request: the value that was read, or null."""

    value: Value = None


class Elsewhere(Error, frozen=True):
    """Rejects a request that was addressed to another view, incarnation or shard.

    Attributes:
        view: The sender's active view.
        life: The sender's current incarnation.
        shard: The shard that owns the key.
    """

    view: View = FIRST_VIEW
    life: int = 0
    shard: NodeId = ""


class Resize(Request, frozen=True):
    """A request to change the number of shards."""

    shards: int


class Resized(Reply, frozen=True):
    """Acknowledges that the new view is active."""


class Prepare(Message, frozen=True):
    """Asks the receiver to stop serving the keys that this view assigns to other nodes."""

    view: View


class Prepared(Message, frozen=True):
    """The reply to `Prepare`, with the latest view that the sender has promised."""

    view: View


class Activate(Message, frozen=True):
    """Announces that all nodes have promised this view, so that it is now active."""

    view: View
