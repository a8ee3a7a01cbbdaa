"""The base class of a user's replicated log."""

from __future__ import annotations

from ...node import Context, Message, NodeId
from .outbox import LogOutbox
from .reports import SavedLog

__all__ = ["LogCore"]


class LogCore:
    """A Raft without a state machine or clients. Override the handlers that you need, and call `out.report`.

    Attributes:
        persists: Whether it uses the disk itself. Otherwise upheld saves what it reports, and calls `on_restore`.
        applies: Whether it calls `out.apply` and `out.load`. Otherwise upheld applies the entries up to `commit`.
        reads: Whether it has `on_read`. Otherwise reads are proposed like writes.
        compacts: Whether it decides when to take a snapshot, and then calls `out.capture`.
    """

    persists = False
    applies = False
    reads = False
    compacts = False

    def __init__(self, context: Context) -> None:
        self.context = context

    def on_restore(self, saved: SavedLog, /) -> None:
        """Adopt the state that upheld saved. It is called before every `on_start`, unless `persists` is set."""
        raise NotImplementedError("define on_restore(saved), or set `persists = True` and use the disk")

    def on_start(self, out: LogOutbox, /) -> None:
        """Handle the start or restart. With `persists`, report what was on the disk."""

    def on_message(self, sender: NodeId, message: Message, out: LogOutbox, /) -> None:
        """Handle a message of another core."""

    def on_timer(self, name: str, out: LogOutbox, /) -> None:
        """Handle the expiry of a timer that the core has set."""

    def on_tick(self, out: LogOutbox, /) -> None:
        """Advance the time by the setting `tick_ns`. A core that uses timers needs neither."""

    def on_propose(self, command: str, out: LogOutbox, /) -> None:
        """Append the command to the log, call `out.refuse` now or later, or drop it."""
        raise NotImplementedError("define on_propose(command, out)")

    def on_read(self, context: str, out: LogOutbox, /) -> None:
        """Start a read. Pass its unique `context` to `out.readable` or `out.refuse` now or later, or drop it."""
        raise NotImplementedError("`reads` needs on_read(context, out)")

    def on_change(self, node: NodeId, joins: bool, out: LogOutbox, /) -> None:  # noqa: FBT001  # as in the event
        """Propose to add or remove a member, or drop the request. Its entry has the command None."""
        raise NotImplementedError("the feature `membership` needs on_change(node, joins, out)")

    def on_transfer(self, node: NodeId, out: LogOutbox, /) -> None:
        """Begin to hand the leadership over to another node, or drop the request. It is repeated during a transfer."""
        raise NotImplementedError("the feature `leadership-transfer` needs on_transfer(node, out)")

    def on_snapshot(self, index: int, data: str, out: LogOutbox, /) -> None:
        """Replace the entries up to `index` with a snapshot that holds `data`."""
        raise NotImplementedError("the feature `snapshots` needs on_snapshot(index, data, out)")
