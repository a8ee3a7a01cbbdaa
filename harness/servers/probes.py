"""Extra clients that read the latest writes back around a fault, before a new write can hide a loss.

The workload's clients cannot do this, because a fault leaves them waiting for their own calls. A probe is idle until it is
needed. It is bound to one node, and its calls are recorded and checked like any others.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Collection, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from functools import partial
from typing import Any, Final

from ...impl.node import SECOND
from ...specs.model import Call
from ...specs.workloads import Workload
from ..clients.call_thread import CallThread
from ..commands.server import Server
from .clients import RETRY_DELAY_S, ClientContext, LiveClient, is_read
from .node import accepts_connections

PROBES_PER_NODE: Final = 2
"""One probe can read while the other waits for a write."""

RECENT_READS_MAX: Final = 8
PORT_POLL_INTERVAL_S: Final = 0.005

REJOIN_MAX_NS: Final = 2 * SECOND
"""How long to wait for a node that is up but does not answer, if another does. A follower may never answer."""


class Probe(LiveClient):
    """A client that runs its tasks on its own thread, one after another."""

    def __init__(self, context: ClientContext, number: int, server: Server) -> None:
        super().__init__(context, number, [server], is_read_only=False)
        self.server, self.tasks = server, CallThread()

    def skips(self, call: Call) -> bool:
        """Skip the workload's reads, which would delay the write that follows them."""
        return super().skips(call) or is_read(call, self._context.model, self._context.workload)

    def close(self) -> None:
        self.tasks.close()
        super().close()


class ReadBack:
    """Reads that each node's probes share, and retry in the background until they succeed or `close` is called."""

    def __init__(self, context: ClientContext, probes: dict[str, list[Probe]], reads: Sequence[Call]) -> None:
        self._context, self._closed = context, threading.Event()
        self._up_since_ns: dict[str, int] = {}
        self._tasks = {
            node: [
                probe.tasks.submit(partial(self._read, probe, reads[index :: len(own)] or reads))
                for index, probe in enumerate(own)
            ]
            for node, own in probes.items()
        }

    def close(self) -> None:
        self._closed.set()

    @property
    def is_closed(self) -> bool:
        return self._closed.is_set()

    def answered(self) -> set[str]:
        """Return the nodes that have answered every read."""
        return {node for node, tasks in self._tasks.items() if all(each.done() and each.result() for each in tasks)}

    def is_complete(self, awaited: Collection[str] = ()) -> bool:
        """Return whether some node has answered, and each awaited node has too, has had time to, or is down for good."""
        answered, now_ns = self.answered(), self._context.now_ns()
        nodes = self._context.targets.nodes
        if not answered:
            return not any(nodes[node].is_running() for node in self._tasks)
        recent = (node for node in awaited if now_ns - self._up_since_ns.get(node, now_ns) < REJOIN_MAX_NS)
        return not any(nodes[node].is_running() for node in recent if node not in answered)

    def _read(self, probe: Probe, reads: Sequence[Call]) -> bool:
        """Begin as soon as the port is open, since a server may answer before it has recovered its state."""
        while not accepts_connections(probe.server, self._context.timeout_s):
            if self._closed.wait(PORT_POLL_INTERVAL_S):
                return False
        self._up_since_ns.setdefault(probe.server.name, self._context.now_ns())
        for read in reads:
            while not self._closed.is_set() and not probe.send(read, probe.server).is_ok:
                self._closed.wait(RETRY_DELAY_S)
        return not self._closed.is_set()


class Probes:
    """The probes of a run, and its latest writes. Clients call `note_write`, and the nemesis calls everything else.

    Args:
        first_number: The client number of the first probe.
        workload: Names the reads that show a write, or None if they are not known.
        may_write: Whether the probes may add writes to those of the plan's clients.

    Attributes:
        on_write: Called with a client and its write, on its thread, when the write has been acknowledged.
        write_actions: The actions of the acknowledged writes.
    """

    def __init__(
        self, context: ClientContext, first_number: int, workload: Workload | None, *, may_write: bool
    ) -> None:
        servers = context.targets.servers
        self.clients = [Probe(context, *each) for each in enumerate(servers * PROBES_PER_NODE, first_number)]
        self.on_write: Callable[[LiveClient, Call], None] | None = None
        self.write_actions: set[str] = set()
        self._context, self._workload, self._may_write = context, workload, may_write
        self._by_node = {server.name: self.clients[index :: len(servers)] for index, server in enumerate(servers)}
        self._recent_reads: deque[tuple[Call, Call]] = deque(maxlen=RECENT_READS_MAX)
        self._reading = ExitStack()

    def note_write(self, client: LiveClient, write: Call) -> None:
        """Record that a write has been acknowledged."""
        self.remember(write)  # first, because `on_write` wakes the thread that reads it back
        if on_write := self.on_write:
            on_write(client, write)

    def remember(self, write: Call) -> None:
        """Make this the latest write to read back."""
        self.write_actions.add(write.action)
        with suppress(NotImplementedError):  # not every object can be read without changing it
            for read in self._workload.reads_of(write) if self._workload else ():
                self._recent_reads.appendleft((read, write))

    def hold_writes(self) -> None:
        """Hold back the workload's writes until `release`, unless there is nothing to read back."""
        if self._recent_reads:
            self._context.writes_allowed.clear()

    def release(self) -> None:
        """Stop reading, and let the workload write again."""
        self._reading.close()
        self._context.writes_allowed.set()

    def read_back(self, nodes: Collection[str]) -> ReadBack:
        """Begin to read the latest writes on these nodes, newest first. This ends any earlier reads.

        A write without a value, such as a delete, is read last, because a stale or empty node may well agree with it.
        """
        self._reading.close()
        latest: dict[Call, Call] = {}
        for read, write in self._recent_reads.copy():
            latest.setdefault(read, write)
        reads = sorted(latest, key=lambda read: latest[read].argument is None)
        read_back = ReadBack(self._context, {node: self._by_node[node] for node in nodes}, reads)
        self._reading.callback(read_back.close)
        return read_back

    def write(self, nodes: Collection[str]) -> list[Future[Any]]:
        """Begin a write on each of these nodes, if it can be read back."""
        if not (self._may_write and self._workload and self._recent_reads):
            return []
        writers = [self._by_node[node][-1] for node in nodes]
        return [probe.tasks.submit(partial(self._write, probe, self._workload)) for probe in writers]

    def _write(self, probe: Probe, workload: Workload) -> None:
        before = len(probe.attempts)
        workload.closing(probe)
        for attempt in probe.attempts[before:]:
            if attempt.is_ok and workload.may_have_written(attempt):
                self.remember(attempt.call)

    def wait(self) -> None:
        """Wait for the calls that are still in progress after `release`."""
        for probe in self.clients:
            probe.tasks.submit(lambda: None).result()
