"""The default network: all nodes listen on loopback, and reach each other through the ports of a `proxy`."""

from __future__ import annotations

import asyncio
import os
import socket
import time
from collections.abc import Collection, Mapping
from contextlib import suppress
from itertools import chain, zip_longest
from typing import Final

from ...checkers.advice import Advice
from ...histories.errors import UsageError
from ...impl.node import SECOND
from ..plan import Fault
from ..randomness import SeededRng, stream
from .loss import LossyNetwork, why_no_loss
from .network import Effect, EndFault, Links, ServerNetwork, affected_links
from .node import LiveNode
from .proxy import HOST, LinkFault, LinkProxy
from .sockets import descriptors, find_socket, tcp_sockets

PORTS: Final = range(20_000, 32_000)
"""The ports for servers. They are below Linux's ephemeral range, so that none is taken while its server is down."""

LAG_MAX_S: Final = 0.25
"""The delay of the proxy above which the verdict mentions it."""


class ProxiedNetwork(ServerNetwork):
    """Loopback ports, and a proxy port for each port that a node gives to its peers."""

    bypass_remedy = Advice(
        "pass", "network", "namespaces", ", or make nodes advertise {address} or {proxy}, not {port}"
    )

    def __init__(self, nodes: Mapping[str, LiveNode]) -> None:
        super().__init__(nodes)
        self._proxy = LinkProxy()
        self._ports: dict[tuple[str, str], int] = {}
        self._proxied: dict[tuple[str, str, str], int] = {}
        self._reservations: list[socket.socket] = []
        self._has_direct_links = False
        self._pids: dict[int, str] = {}
        self._owners: dict[str | None, str] = {}

    def close(self) -> None:
        """Release all ports."""
        self._proxy.close()
        for reservation in self._reservations:
            reservation.close()

    def fix_ports(self, main: Mapping[str, int], direct: Collection[int]) -> None:
        """Reserve the nodes' `main` ports and those that they dial directly, or raise `UsageError` if one is taken."""
        for port in sorted({*main.values(), *direct}):
            if not self._reserve(port, is_fixed=True):
                raise UsageError(f"the fixed port {port} is not free on {HOST}; stop what uses it, and omit --jobs")
        self._ports.update({(node, ""): port for node, port in main.items()})
        self._has_direct_links = bool(direct)

    def host(self, _: str, /) -> str:
        return HOST

    def port(self, node: str, label: str = "", /) -> int:
        if (node, label) not in self._ports:
            self._ports[node, label] = self._free_port()
        return self._ports[node, label]

    def advertised_port(self, node: str, label: str, caller: str, /) -> int:
        if (node, label, caller) not in self._proxied:
            callers = (lambda _source, _port: (caller,)) if caller else self._callers
            self._proxied[node, label, caller] = self._proxy.listen(node, self.port(node, label), callers)
        return self._proxied[node, label, caller]

    def ports_of(self, node: str) -> set[int]:
        with self._lock:
            return {self.port(node), *(port for key, port in self._proxied.items() if key[:2] == (node, ""))}

    def notes(self) -> list[str]:
        lag_s = self._proxy.lag_s
        note = f"the proxy fell behind by up to {lag_s:.1f} s, which delayed all links; --network namespaces has none"
        return [note] if lag_s > LAG_MAX_S else []

    def _free_port(self) -> int:
        """Return an unused port."""
        first = os.getpid() * 61 % len(PORTS)
        for port in chain(PORTS[first:], PORTS[:first]):
            if self._reserve(port):
                return port
        raise UsageError(f"no port from {PORTS[0]} to {PORTS[-1]} is free on {HOST}")

    def _reserve(self, port: int, *, is_fixed: bool = False) -> bool:
        """Return whether a port is free. Binding an abstract Unix socket reserves it against other clusters."""
        with suppress(OSError), socket.socket(socket.AF_UNIX) as reservation, socket.socket() as probe:
            reservation.bind(f"\0upheld-port-{port}")
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, is_fixed)  # the last run leaves it in TIME_WAIT
            probe.bind((HOST, port))
            self._reservations.append(reservation.dup())
            return True
        return False

    # --- who connects to whom

    def _callers(self, source: int, port: int) -> Collection[str]:
        """Return the node that owns this connection, nothing for a client, or all nodes if it is already closed."""
        name = find_socket(HOST, source, port)
        if name and not self._find_owner(name):  # listing the processes takes longer than reading their descriptors
            self._pids = {pid: node for node in self._nodes for pid in self._nodes[node].pids()} | {os.getpid(): ""}
            self._find_owner(name)
        if name in self._owners:
            return tuple(filter(None, [self._owners[name]]))
        return () if name and find_socket(HOST, source, port) else tuple(self._nodes)

    def _find_owner(self, name: str) -> bool:
        """Look for a socket in all known processes side by side, since a new one tends to have a high descriptor."""
        if name not in self._owners:
            self._owners = {}
            for names in zip_longest(*map(descriptors, self._pids)):
                self._owners.update(zip(names, self._pids.values(), strict=True))
                if name in self._owners:
                    break
        return name in self._owners

    def _look_for_bypasses(self) -> None:
        """Record the nodes that are connected directly to another node's port."""
        with self._lock:
            owners = {port: node for (node, _), port in self._ports.items()}
        direct = {each.name: owners[each.remote_port] for each in tcp_sockets() if each.remote_port in owners}
        for caller, node in self._nodes.items() if direct else ():
            others = {direct[name] for pid in node.pids() for name in descriptors(pid) if name in direct}
            self.bypasses += [f"{caller} connects to {other} without the proxy" for other in sorted(others - {caller})]

    # --- faults

    def why_unsupported(self, name: str, /) -> str:
        if self._has_direct_links:
            return "the nodes reach each other at fixed addresses, which do not pass the proxy"
        if len(self._nodes) == 1 or not self._proxied:
            return "no node connects to another through {peers} or {address}"
        return why_no_loss() if name == "loss" else ""

    def inject(self, fault: Fault, /) -> EndFault:
        self._look_for_bypasses()
        links = affected_links(fault, self._nodes)
        if fault.fault == "delay":
            return self._delay(links, fault)
        if fault.fault == "loss":
            return self._lose(links, fault.rate)
        if fault.fault == "reset":
            link_fault = LinkFault(links, resets=True)
        elif fault.mode == "slow":
            link_fault = LinkFault(links, lambda _, sent: _sleep_until_due(sent, fault.amount_ns))
        else:
            link_fault = LinkFault(links, drops=fault.mode == "drop")
        undo = self._proxy.inject(link_fault)
        return lambda: Effect(undo())

    def _delay(self, links: Links, fault: Fault) -> EndFault:
        rng, fired = SeededRng(stream(fault.at_ns or 0, "delay")), False

        async def detain(_: bytes, sent: float) -> None:
            nonlocal fired
            if fault.amount_ns > 0 and rng.random() < fault.rate:
                fired = True
                await _sleep_until_due(sent, rng.between(1, fault.amount_ns))

        undo = self._proxy.inject(LinkFault(links, detain))
        return lambda: Effect(undo() and fired)

    def _lose(self, links: Links, rate: float) -> EndFault:
        lossy = LossyNetwork(rate)
        undo = self._proxy.inject(LinkFault(links, lambda chunk, _: lossy.carry(chunk or b".")))

        def end() -> Effect:
            undo()
            return Effect(lossy.close() > 0)

        return end


async def _sleep_until_due(sent: float, amount_ns: int) -> None:
    await asyncio.sleep(sent + amount_ns / SECOND - time.monotonic())
