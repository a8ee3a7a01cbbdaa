"""The sockets that outlive a node's process, on a machine that stays up.

The operating system closes them, and keeps retransmitting what was written, even after the node has restarted. While no
process runs, it refuses connections and datagrams. All of this is ordinary traffic, so network faults apply to it.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final

from ..channel import Entry
from ..segments import Segment
from .transport import Owner, Transport

CLOSE: Final = "close"


class OrphanedSockets:
    """Implements `transport.Owner`, and handles the inputs of `out`, the simulator's `Machine.operating_system`."""

    def __init__(self, node: Owner, out: Any) -> None:
        self.name = node.name
        self.out = out
        self._node = node
        self.transport = Transport(self)
        self._unclosed: list[tuple[Transport, Collection[int]]] = []

    def adopt(self, transport: Transport, aborted: Collection[int]) -> None:
        """Close the connections of a process that has ended, or reset those in `aborted`."""
        # A fault may have interrupted a method of the transport, which has to return first.
        self._unclosed.append((transport, aborted))
        self.out.set_timer(CLOSE, 0)

    def on_timer(self, name: str, _: Any, /) -> None:
        self._close_adopted()
        self.transport.on_timer(name)

    def on_message(self, sender: str, segment: Segment, _: Any, /) -> None:
        """Handle a segment that was sent before the node's latest restart, or while it is down."""
        self._close_adopted()
        current = self.out.endpoint.incarnation
        if current.alive and current.has_started and not self.transport.has_connection(segment.connection):
            current.receive(sender, segment)
        else:
            self.transport.on_segment(sender, segment)

    def _close_adopted(self) -> None:
        while self._unclosed:
            transport, aborted = self._unclosed.pop(0)
            transport.abandon_to(self.transport, aborted)

    def deliver(self, *events: Entry) -> None:
        """Refuse a datagram, unless it is for a group."""
        match events:
            case [("udp", sender, source, target, _, "")]:
                self.out.send(sender, Segment("rst", target, source))

    def diagnose(self, kind: str, *facts: Any) -> None:
        self._node.diagnose(kind, *facts)

    def transport_of(self, machine: str) -> Transport:
        return self._node.transport_of(machine)

    def exists(self, machine: str) -> bool:
        return self._node.exists(machine)

    def on_written(self, peer: str) -> None:
        """Do nothing, because only a process writes."""
