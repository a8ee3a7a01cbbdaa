"""Messages between profile nodes and clients."""

from __future__ import annotations

from typing import TypeAlias

from ...node import Message, NodeId, Reply, Request, Value

Stamp: TypeAlias = tuple[int, NodeId]
"""The timestamp of a write: milliseconds, and the node as a tiebreaker."""


class Field(Message, frozen=True):
    """One field of a profile."""

    name: str
    value: Value
    stamp: Stamp


class Profile(Message, frozen=True):
    """A user's profile. Its fields have unique names and are sorted by name."""

    user: str
    fields: tuple[Field, ...] = ()

    def field(self, name: str) -> Field | None:
        return next((field for field in self.fields if field.name == name), None)

    @property
    def parts(self) -> tuple[str, tuple[tuple[str, Value, Stamp], ...]]:
        """The profile as plain values, for trace notes. `of` is the inverse."""
        return self.user, tuple((field.name, field.value, field.stamp) for field in self.fields)

    @classmethod
    def of(cls, parts: tuple[str, tuple[tuple[str, Value, Stamp], ...]]) -> Profile:
        """Build a profile from its `parts`."""
        user, fields = parts
        return cls(user, tuple(Field(*field) for field in fields))

    @property
    def stamps(self) -> tuple[Stamp, ...]:
        """The timestamps of the fields. Two profiles of a user with the same stamps are equal."""
        return tuple(field.stamp for field in self.fields)


class Put(Request, frozen=True):
    """A request to write one field."""

    user: str
    name: str
    value: Value


class Done(Reply, frozen=True):
    """Acknowledges that the write is durable."""


class Get(Request, frozen=True):
    """A request to read one field."""

    user: str
    name: str


class Found(Reply, frozen=True):
    """The field's value, or null if the user or field is unknown."""

    value: Value


class Profiles(Message, frozen=True):
    """Profiles for another primary, which replies with any newer data unless `is_answer` is set."""

    profiles: tuple[Profile, ...]
    is_answer: bool = False


class Summary(Message, frozen=True):
    """An anti-entropy request with the timestamps of the sender's profiles."""

    users: tuple[tuple[str, tuple[Stamp, ...]], ...]
