"""The node around a core. It turns requests into proposals, reads and changes, and schedules ticks and snapshots."""

from __future__ import annotations

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, Final

from msgspec import UNSET
from msgspec.structs import asdict

from ...node import Context, Message, NodeId, Outbox, Request
from ..raft import Join, Leave, TransferLeadership
from ..store import Cas, Delete, Get, Put, Redirect, Result
from .core import LogCore
from .outbox import LogOutbox
from .replica import Replica
from .reports import Duties, InvalidEffectError, Report
from .store import Command

TICK: Final = "log tick"
REQUESTS: Final = (Get, Put, Delete, Cas, Join, Leave)

BARRIER: Final = "no-op"
"""A proposal without an effect, after which a new leader knows all committed changes."""


class LogNode:
    """A node of the key-value store.

    Args:
        create: Creates the core.
        takes_snapshots: Whether the implementation has the feature `snapshots`.
        usage_error: The exception that ends the command, for a core that uses the interface wrongly.
    """

    def __init__(
        self,
        create: Callable[[Context], Any],
        context: Context,
        *,
        takes_snapshots: bool,
        usage_error: Callable[[str], Exception],
    ) -> None:
        self.core: LogCore = create(context)
        duties = Duties(self.core.persists, self.core.applies, self.core.reads, self.core.compacts)
        self._context, self._usage_error, self._replica = context, usage_error, Replica(context, duties)
        self._snapshot_every: int = context.settings["snapshot_every"] if takes_snapshots and not duties.compacts else 0
        self._snapshot_members = tuple(sorted(context.peers))
        self._tick_ns: int = context.settings.get("tick_ns", 0)
        self._next_tick_ns = 0
        self._shown: SimpleNamespace | None = None

    def follow_state(self) -> object:
        """Return an object for the debugger, with the attributes `core` and `reported`."""
        follow_core = getattr(self.core, "follow_state", None)
        self._shown = SimpleNamespace(core=follow_core() if follow_core else self.core)
        return self._shown

    def on_start(self, out: Outbox, /) -> None:
        self._core_out = LogOutbox(self._replica, out)
        if self._tick_ns:  # the nodes must not tick together
            delay_ns = self._tick_ns + self._context.rng.below(self._tick_ns)
            self._next_tick_ns = self._context.clock.monotonic_ns() + delay_ns
            out.set_timer(TICK, delay_ns)
        self._replica.load("", out)
        if disk := self._replica.disk:
            if self._context.damaged:
                raise self._usage_error("the faults torn and rot need `persists`, because upheld cannot repair a log")
            self._replica.update(Report(**asdict(disk.saved)), out, is_saved=True)
            self.core.on_restore(disk.saved)
        self._step(out, self.core.on_start)

    def on_timer(self, name: str, out: Outbox, /) -> None:
        if name == TICK:
            self._tick(out)
        else:
            self._step(out, self.core.on_timer, name)

    def on_message(self, sender: NodeId, message: Message, out: Outbox, /) -> None:
        if isinstance(message, REQUESTS):
            self._serve(sender, message, out)
        elif isinstance(message, TransferLeadership):
            self._transfer(sender, message, out)
        else:
            self._step(out, self.core.on_message, sender, message)

    def _tick(self, out: Outbox) -> None:
        """Make up for the ticks of a pause until the core sends, so that a timeout expires as a timer would: once."""
        now_ns = self._context.clock.monotonic_ns()
        due = 1 + max(0, now_ns - self._next_tick_ns) // self._tick_ns
        self._next_tick_ns += due * self._tick_ns
        out.set_timer(TICK, self._next_tick_ns - now_ns)
        sends = self._replica.sends
        for _ in range(due):
            self._step(out, self.core.on_tick)
            if self._replica.sends > sends:
                break

    def _serve(self, client: NodeId, request: Request, out: Outbox) -> None:
        command, service, leader = Command.of(client, request), self._replica.service, self._replica.observer.leader
        if isinstance(request, Get) and self.core.reads and leader is not None:
            self._step(out, self.core.on_read, service.begin_read(command))
        elif leader is not UNSET and leader != self._context.id:
            out.send(client, Redirect(request.msg_id, leader))
        elif isinstance(request, Join | Leave) and not service.store.has_executed(command):
            self._change(request, command, out)
        else:
            self._step(out, self.core.on_propose, service.begin_proposal(command))

    def _change(self, request: Join | Leave, command: Command, out: Outbox) -> None:
        """Take the next step of a membership change. The operator repeats its request until it gets a reply.

        The reply is that to an ordinary entry after the change. Some libraries use the new members only once they know
        that the change is committed, and until a majority knows that, they may need the node that leaves.
        """
        observer, joins = self._replica.observer, isinstance(request, Join)
        if observer.members is UNSET or observer.leader is UNSET:
            raise self._usage_error("the feature `membership` needs `members` and `leader` in the first report")
        if observer.log.term_at(observer.committed) != observer.term:
            self._step(out, self.core.on_propose, BARRIER)
        elif (request.node in observer.members) != joins:
            self._step(out, self.core.on_change, request.node, joins)
        else:
            self._step(out, self.core.on_propose, self._replica.service.begin_proposal(command))

    def _transfer(self, client: NodeId, request: TransferLeadership, out: Outbox) -> None:
        """Confirm a transfer to this leader, or begin one to another node. The client then asks again."""
        leader = self._replica.observer.leader
        if leader is UNSET:
            raise self._usage_error("the feature `leadership-transfer` needs `leader` in the first report")
        if leader != self._context.id:
            out.send(client, Redirect(request.msg_id, leader))
        elif request.node == leader:
            out.send(client, Result(request.msg_id))
        else:
            self._step(out, self.core.on_transfer, request.node)
            out.send(client, Redirect(request.msg_id, None))

    def _step(self, out: Outbox, handler: Callable[..., None], *arguments: Any) -> None:
        """Call a handler of the core, and then give it the snapshots that are due."""
        replica = self._replica
        try:
            handler(*arguments, self._core_out)
            replica.finish_step(out)
            self._capture_if_due()
            while replica.captured:
                self.core.on_snapshot(*replica.captured.pop(0), self._core_out)
                replica.finish_step(out)
        except InvalidEffectError as error:
            raise self._usage_error(str(error)).with_traceback(error.__traceback__) from None
        finally:
            if self._shown is not None:
                self._shown.reported = replica.describe()

    def _capture_if_due(self) -> None:
        """A change of members makes a snapshot due, because a new member may ignore one that does not list it."""
        replica = self._replica
        members = replica.observer.members or self._snapshot_members
        entries_min = self._snapshot_every if members == self._snapshot_members else 1
        if self._snapshot_every and replica.service.store.index >= replica.snapshot_index + entries_min:
            self._snapshot_members = members
            replica.capture()
