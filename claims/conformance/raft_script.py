"""A builder for timed faults and requests that steer a Raft cluster without seeing its state.

It controls elections through the timers. A node that is paused for longer than its election timeout campaigns as soon
as it resumes, and a node that has just restarted waits for a full timeout. If an implementation reacts differently,
the result is still a valid plan, only a less pointed one.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import count
from typing import Literal

from msgspec.structs import replace

from ...harness.plan import Fault, PlannedOperation
from ...harness.randomness import SeededRng


class Script:
    """The faults and operations of a fault phase, written in time order.

    Attributes:
        rng: The source of all random choices.
        nodes: The nodes of the cluster.
        timeout_ns: The maximum election timeout.
        hop_ns: The maximum delay of a message. A sync takes much less.
        client_timeout_ns: How long a request may keep its client busy.
        now_ns: The time of the next step.
        faults, operations: What has been planned so far.
        permanent_crashes: The nodes that should stay down after the heal, in order of preference.
    """

    def __init__(
        self, rng: SeededRng, nodes: tuple[str, ...], *, timeout_ns: int, hop_ns: int, client_timeout_ns: int
    ) -> None:
        self.rng, self.nodes = rng, nodes
        self.timeout_ns, self.hop_ns, self.client_timeout_ns = timeout_ns, hop_ns, client_timeout_ns
        self.now_ns = 0
        self.faults: list[Fault] = []
        self.operations: list[PlannedOperation] = []
        self.permanent_crashes: Sequence[str] = ()
        self._free_ns: list[int] = []
        self._numbers = count(1)
        self._partition: int | None = None

    def wait(self, *, hops: float = 0, timeouts: float = 0) -> None:
        """Advance the time by this many message delays and election timeouts."""
        self.now_ns += round(hops * self.hop_ns + timeouts * self.timeout_ns)

    # --- faults

    def begin(self, fault: Fault) -> int:
        """Start a fault now, and return the handle for `end`."""
        self.faults.append(replace(fault, at_ns=self.now_ns))
        return len(self.faults) - 1

    def end(self, *handles: int) -> None:
        """End these faults now."""
        for handle in handles:
            fault = self.faults[handle]
            self.faults[handle] = replace(fault, undo_after_ns=self.now_ns - (fault.at_ns or 0))

    def stop(self, kind: Literal["crash", "pause"], nodes: Iterable[str]) -> int:
        """Crash or pause some nodes, and return the handle."""
        return self.begin(Fault(fault=kind, nodes=tuple(sorted(nodes))))

    def restart(self, nodes: Iterable[str]) -> None:
        """Crash the nodes and start them again at once. An empty list means all nodes, also those that joined."""
        self.end(self.stop("crash", nodes))

    def cut(self, senders: Sequence[str], receivers: Sequence[str], mode: Literal["drop", "hold"] = "drop") -> int:
        """Drop or hold the messages from the senders to the receivers, and return the handle."""
        links = tuple(f"{sender}>{receiver}" for sender in senders for receiver in receivers if sender != receiver)
        return self.begin(Fault(fault="partition", cut=links, mode=mode))

    def connect(self, *group: str) -> None:
        """Separate the group from the other nodes, in place of the previous group. No group heals the network."""
        if self._partition is not None:
            self.end(self._partition)
        is_split = 0 < len(group) < len(self.nodes)
        self._partition = self.begin(Fault(fault="partition", sides=(tuple(sorted(group)),))) if is_split else None

    # --- elections

    def campaign(self, *candidates: str, spare: str = "") -> None:
        """Advance to the moment at which the candidates, and only they, start an election.

        All nodes restart, except `spare`. They are down for long enough to lose the messages that are in flight.
        """
        others = self.stop("crash", (node for node in self.nodes if node not in {*candidates, spare}))
        down = [self.stop("crash", [node]) for node in candidates if node != spare]
        self.wait(hops=2)
        self.end(*down)
        self.wait(hops=1)
        self.time_out(candidates, others)

    def time_out(self, candidates: Sequence[str], crash: int) -> None:
        """Pause the candidates until their timers expire. The nodes of `crash` restart just before they resume."""
        paused = self.stop("pause", candidates)
        self.wait(timeouts=1)
        self.end(crash)
        self.wait(hops=1)
        self.end(paused)

    def elect(self, node: str, spare: str = "") -> None:
        """Make the node the leader, if its log is up to date."""
        self.campaign(node, spare=spare)
        self.wait(hops=10)

    # --- requests

    def put(self, node: str, key: str = "", *, hops: float = 6, timeouts: float = 0) -> str:
        """Ask the node to write a new value, wait for `hops` message delays, and return the key. Default: a new key.

        If `timeouts` is given, the client waits for that many election timeouts instead of its usual time.
        """
        value = next(self._numbers)
        self._ask(node, "put", key or f"k{value}", value, round(timeouts * self.timeout_ns))
        self.wait(hops=hops)
        return key or f"k{value}"

    def get(self, node: str, *keys: str, hops: float = 6) -> None:
        """Ask the node for the keys, and wait for `hops` message delays."""
        for key in keys:
            self._ask(node, "get", key, None)
        self.wait(hops=hops)

    def _ask(self, node: str, action: str, key: str, argument: int | None, timeout_ns: int = 0) -> None:
        """Give the operation to a client that is certainly idle, so that it starts on time."""
        idle = (client for client, free_ns in enumerate(self._free_ns) if free_ns < self.now_ns)
        client = next(idle, len(self._free_ns))
        self._free_ns[client : client + 1] = [self.now_ns + (timeout_ns or self.client_timeout_ns)]
        self.operations.append(PlannedOperation(client, self.now_ns, action, key, argument, node, timeout_ns))
