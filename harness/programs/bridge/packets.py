"""The messages and stored values of a program's nodes. They stay JSON, because the simulator does not read them."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

import msgspec

from ....impl.node import Message


class Packet(Message, frozen=True):
    """A message as JSON. Each kind has its own subclass, by which faults select it and the trace shows it."""

    json: bytes

    @property
    def fields(self) -> dict[str, Any]:
        """The decoded message."""
        return msgspec.json.decode(self.json, type=dict[str, Any])


class StoredJson(Message, frozen=True):
    """A value on a node's disk."""

    json: bytes


@lru_cache(maxsize=256)
def packet_class(kind: str) -> type[Packet]:
    """Return the class of the messages of a kind."""
    subclass = msgspec.defstruct(kind, (), bases=(Packet,), tag=kind, frozen=True, module=__name__)
    assert issubclass(subclass, Packet)
    return subclass
