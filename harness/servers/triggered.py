"""Faults that begin right after an acknowledged write, and end when the cluster has reacted.

Each goes through these steps. The workload's writes are held back except in step 3.

1. The client that receives the acknowledgement stops the target's processes, so they cannot complete deferred work. A
   target that stays up gets a write instead, before it can notice the fault.
2. The other nodes read the latest writes, which shows what a failover lost.
3. They acknowledge new writes, which makes the target's state stale.
4. The target is asked for those writes, and the fault ends. A paused node thus finds the reads waiting when it resumes.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from typing import Final

import psutil

from ...impl.node import MS, SECOND
from ...specs.model import Call
from ..plan import Fault
from .clients import ClientContext, LiveClient
from .faults import STOPPING
from .nemesis import POLL_INTERVAL_NS, Nemesis
from .plans import nodes_hit
from .probes import Probes

CONNECT_TIME_NS: Final = SECOND
"""The time for reads before the fault, which open the probes' connections. A paused node cannot accept one."""

ACKNOWLEDGEMENT_TIME_NS: Final = 4 * SECOND
"""The time to wait for an acknowledgement, even if the fault is shorter."""

SEND_TIME_NS: Final = 200 * MS
"""The time in which a probe's call is expected to reach its node."""

NEW_WRITES: Final = 4
"""The number of writes in step 3. A single one may leave the state as it was."""


class TriggeredFaults:
    """Injects triggered faults from the calling thread. No wait goes beyond `heal_ns`."""

    def __init__(
        self, context: ClientContext, nemesis: Nemesis, probes: Probes, sleep: Callable[[float], None], heal_ns: int
    ) -> None:
        self._context, self._nemesis, self._probes = context, nemesis, probes
        self._sleep, self._heal_ns = sleep, heal_ns
        self._actions_before_power_loss: set[str] = set()

    @property
    def untried_actions(self) -> set[str]:
        """The write actions that no power loss has tested. A server may sync only some of them."""
        return self._probes.write_actions - self._actions_before_power_loss

    def inject(self, planned: Fault) -> None:
        """Wait for an acknowledgement, inject the fault, and return when the cluster has recovered from it."""
        context, probes = self._context, self._probes
        fault, limit_ns = context.targets.resolve_targets(planned), planned.undo_after_ns or 0
        hit = nodes_hit(fault)
        others = [node for node in context.targets.nodes if node not in hit]
        self._wait(probes.read_back(hit).is_complete, CONNECT_TIME_NS)
        probes.release()
        wait_ns = max(limit_ns, ACKNOWLEDGEMENT_TIME_NS)
        is_power_loss = fault.fault == "power-loss"
        awaited = self.untried_actions if is_power_loss else ()
        with self._stopping_at_next_write(hit if fault.fault in STOPPING else (), wait_ns, awaited) as write:
            probes.hold_writes()
            number = self._nemesis.begin(planned, fault, follows_write=write is not None)
        end_ns = context.now_ns() + limit_ns
        if fault.fault not in STOPPING:
            writes = probes.write(hit)
            self._wait(lambda: all(each.done() for each in writes), SEND_TIME_NS)
        if others:
            self._wait(probes.read_back(others).is_complete, end_ns - context.now_ns())
            probes.release()
            self._wait_for_writes(others, end_ns - context.now_ns())
            probes.hold_writes()
        reads = probes.read_back(context.targets.nodes)
        self._wait(lambda: reads.answered().issuperset(hit), SEND_TIME_NS)
        self._nemesis.end(number)
        self._wait(lambda: reads.is_complete(hit), context.recovery_ns)
        probes.release()
        is_conclusive = not self._nemesis.faults[number].effect.doubt and context.now_ns() < self._heal_ns
        if is_power_loss and write is not None and is_conclusive:
            self._actions_before_power_loss.add(write.action)

    @contextmanager
    def _stopping_at_next_write(
        self, nodes: Collection[str], limit_ns: int, actions: Collection[str]
    ) -> Iterator[Call | None]:
        """Yield the next acknowledged write, with one of `actions` if there are any, or None if none comes in time.

        The block must begin the fault; if it fails, the nodes resume. Processes on other hosts are left to the
        fault itself.
        """
        processes = []
        for pid in (pid for node in nodes for pid in self._context.targets.nodes[node].pids()):
            with suppress(psutil.NoSuchProcess):
                processes.append(psutil.Process(pid))
        try:
            yield self._stop_at_next_write(processes.copy(), limit_ns, actions)
        except BaseException:
            for process in processes:
                with suppress(psutil.NoSuchProcess):
                    process.resume()
            raise

    def _stop_at_next_write(
        self, processes: list[psutil.Process], limit_ns: int, actions: Collection[str]
    ) -> Call | None:
        acknowledged, lock = threading.Event(), threading.Lock()
        writes: list[Call] = []

        def stop(_: LiveClient, write: Call) -> None:
            if actions and write.action not in actions:
                return
            with lock:
                writes.append(write)
                while processes:
                    with suppress(psutil.NoSuchProcess):
                        processes.pop().suspend()
            acknowledged.set()

        self._probes.on_write = stop
        try:
            acknowledged.wait(min(limit_ns, self._heal_ns - self._context.now_ns()) / SECOND)
            return writes[0] if writes else None
        finally:
            with lock:  # a client that is late must not stop a process after the fault has ended
                self._probes.on_write = None
                processes.clear()

    def _wait_for_writes(self, nodes: Collection[str], limit_ns: int) -> None:
        writers: list[LiveClient] = []

        def count(client: LiveClient, _: Call) -> None:
            if any(server.name in nodes for server in client.servers):
                writers.append(client)

        self._probes.on_write = count
        self._wait(lambda: len(writers) >= NEW_WRITES, limit_ns)
        self._probes.on_write = None

    def _wait(self, is_done: Callable[[], bool], limit_ns: int) -> None:
        deadline_ns = min(self._context.now_ns() + limit_ns, self._heal_ns)
        while not is_done() and self._context.now_ns() < deadline_ns:
            self._sleep(POLL_INTERVAL_NS)
