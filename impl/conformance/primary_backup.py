"""The client protocol and the notes of the suite for primary-backup replication."""

from __future__ import annotations

from collections.abc import Mapping

from ..node import ClientOutbox, Context, Invocation, Message, NodeId, Outbox, Reply, Request, Value
from .store import KeyValueClient, Result

__all__ = ["GetLocal", "PrimaryBackupClient", "PrimaryBackupNotes"]


class GetLocal(Request, frozen=True):
    """A request for the value of a key in the receiver's own copy, which may be stale. It is never forwarded."""

    key: str


class PrimaryBackupClient:
    """A `KeyValueClient` with the further action `get-local`, which sends one `GetLocal` to one node."""

    def __init__(self, context: Context, *, retries_writes: bool = False) -> None:
        self._client = KeyValueClient(context, retries_writes=retries_writes)
        self._context = context
        self._local_id = 0  # negative, so that the IDs differ from those of the other requests
        self._is_waiting = False

    def on_invoke(self, invocation: Invocation, out: ClientOutbox, /) -> None:
        """Send a local read to the invocation's node or a random one, and any other request to the primary."""
        if invocation.action != "get-local":
            self._client.on_invoke(invocation, out)
            return
        self._local_id, self._is_waiting = self._local_id - 1, True
        node = invocation.node or self._context.rng.choice(self._context.peers)
        out.send(node, GetLocal(self._local_id, str(invocation.key)))

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox, /) -> None:
        """Complete the operation. A local read fails on any reply other than a `Result`."""
        if not (isinstance(message, Reply) and message.in_reply_to in range(self._local_id, 0)):
            self._client.on_message(sender, message, out)
            return
        if not self._is_waiting or message.in_reply_to != self._local_id:
            return
        self._is_waiting = False
        if isinstance(message, Result):
            out.complete("ok", message.value)
        else:
            out.complete("fail", getattr(message, "text", None))

    def on_timer(self, name: str, out: ClientOutbox, /) -> None:
        """Retry a request for the primary."""
        self._client.on_timer(name, out)


class PrimaryBackupNotes:
    """Records the notes of a primary-backup store in an outbox, as in `PrimaryBackupNotes(out).confirmed(7)`.

    The primary numbers its writes in the order of their execution. The sequence numbers start at 1, and continue across
    restarts and failovers.

    A store without failover needs no epochs, unless a restarted primary makes its backups roll back. That must begin a
    new epoch. With `leads`, faults target the current primary, and otherwise the first node. With `failover`,
    `positions_advance` and `persisted_survives` also need `leads`.
    """

    def __init__(self, out: Outbox) -> None:
        self._out = out

    def leads(self, epoch: int) -> None:
        """Record that this node becomes the primary of an epoch, before it sends anything in that role."""
        self._out.note("leads", epoch)

    def holds(self, sequence: int, data: Mapping[str, Value], *, epoch: int = 0) -> None:
        """Record the node's data when it starts, and after it applies a write or installs a snapshot.

        Args:
            sequence: The number of the last write that the data includes, or 0.
            data: All keys that are present, with their values.
            epoch: The epoch of the primary that ordered this write. Leave it out if there is no failover.
        """
        self._out.note("holds", epoch, sequence, {key: value for key, value in data.items() if value is not None})

    def persisted(self, sequence: int) -> None:
        """Record that the node's disk has all writes up to this one: after `out.sync()`, and when the node starts."""
        self._out.note("persisted", sequence)

    def confirmed(self, sequence: int) -> None:
        """Record that the primary is about to send the `Result` of this write."""
        self._out.note("confirmed", sequence)
