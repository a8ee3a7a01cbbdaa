"""Messages between CRDT replicas and clients."""

from __future__ import annotations

from ...node import Message, Reply, Request, Value
from .lattices import Clock, DataType, Update


class Change(Request, frozen=True):
    """A request for an update."""

    action: str
    key: Value = None
    argument: Value = None


class Changed(Reply, frozen=True):
    """The reply to `Change`, with the update's ID."""

    update: str


class Read(Request, frozen=True):
    """A request for the object's value."""


class Shown(Reply, frozen=True):
    """The object's value at the replica."""

    value: Value


class News(Message, frozen=True):
    """Changes that advance a replica from one vector clock to another.

    Attributes:
        since: The clock that the receiver must already have reached.
        until: The clock that the receiver reaches by applying the changes.
        changes: A state or delta to join, or updates to apply in order.
    """

    since: Clock
    until: Clock
    changes: tuple[DataType | Update, ...]


class Summary(Message, frozen=True):
    """An anti-entropy request with the sender's vector clock."""

    clock: Clock
