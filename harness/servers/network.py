"""The addresses of a cluster: node ports, the proxy ports that lead to them, and identification of callers."""

from __future__ import annotations

import os
import re
import socket
import threading
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import Final

from ...histories.errors import UsageError, no_such
from .node import LiveNode
from .proxy import HOST, LinkProxy

PORTS: Final = range(20_000, 32_000)
"""The ports for servers. They are below Linux's ephemeral range, so that none is taken while its server is down."""

PLACEHOLDER: Final = re.compile(r"\{(\{[\w.:]+\})\}|(?<!\$)\{(?:(n\d+)\.)?([a-z]+)(?::(\w+))?\}")
"""Matches a placeholder such as `{port}` or `{n1.address:peer}`, or one that is escaped with double braces."""


class ServerNetwork:
    """The ports and addresses of the nodes, each allocated on first use.

    Attributes:
        proxy: Forwards the traffic that is sent to the addresses.
        bypasses: A message for each link that was seen to bypass the proxy.
    """

    def __init__(self, nodes: Mapping[str, LiveNode], here: Path) -> None:
        self.proxy = LinkProxy()
        self.bypasses: list[str] = []
        self._nodes, self._here = nodes, here
        self._ports: dict[tuple[str, str], int] = {}
        self._proxied: dict[tuple[str, str, str], int] = {}
        self._reservations: list[socket.socket] = []
        self._lock = threading.Lock()

    def close(self) -> None:
        """Release all ports."""
        self.proxy.close()
        for reservation in self._reservations:
            reservation.close()

    @property
    def has_links(self) -> bool:
        """Whether any node was given a proxy address of another node."""
        return len(self._nodes) > 1 and bool(self._proxied)

    def port(self, node: str, label: str = "") -> int:
        """Return the port on which `node` must listen. Each label names an additional port."""
        if (node, label) not in self._ports:
            self._ports[node, label] = self._free_port()
        return self._ports[node, label]

    def fill(self, node: str, text: str) -> str:
        """Return `text` with the placeholders expanded for `node`.

        Raises:
            UsageError: A placeholder or node is unknown.
        """
        with self._lock:
            return PLACEHOLDER.sub(
                lambda match: match[1] or self._expand(match[2] or node, match[3], match[4] or ""), text
            )

    def _expand(self, node: str, word: str, label: str) -> str:
        if node not in self._nodes:
            raise no_such("node", node, self._nodes)

        def address(to: str, caller: str = "") -> str:
            return f"{HOST}:{self._proxy_port(to, label, caller)}"

        expansions: dict[str, Callable[[], object]] = {
            "node": lambda: node,
            "number": lambda: node[1:],
            "host": lambda: HOST,
            "port": lambda: self.port(node, label),
            "peers": lambda: ",".join(address(other, node) for other in self._nodes if other != node),
            "address": lambda: address(node),
            "addresses": lambda: ",".join(map(address, self._nodes)),
            "proxy": lambda: self._proxy_port(node, label, ""),
            "folder": lambda: self._nodes[node].server.folder,
            "here": lambda: self._here,
        }
        if word not in expansions:
            raise no_such("placeholder", word, expansions)
        return str(expansions[word]())

    def _proxy_port(self, node: str, label: str, caller: str) -> int:
        """Return the proxy port that leads to `node`: a port for one caller, or the shared port if `caller` is ""."""
        if (node, label, caller) not in self._proxied:
            callers = (lambda _source, _port: (caller,)) if caller else self._callers
            self._proxied[node, label, caller] = self.proxy.listen(node, self.port(node, label), callers)
        return self._proxied[node, label, caller]

    def _free_port(self) -> int:
        """Return an unused port. Binding an abstract Unix socket reserves it against other clusters."""
        first = os.getpid() * 61 % len(PORTS)
        for port in chain(PORTS[first:], PORTS[:first]):
            with suppress(OSError), socket.socket(socket.AF_UNIX) as reservation, socket.socket() as probe:
                reservation.bind(f"\0upheld-port-{port}")
                probe.bind((HOST, port))
                self._reservations.append(reservation.dup())
                return port
        raise UsageError(f"no port from {PORTS[0]} to {PORTS[-1]} is free on {HOST}")

    def _callers(self, source: int, port: int) -> Collection[str]:
        """Return the node that owns this connection, nothing for a client, or all nodes if it is already closed."""

        def find_socket() -> str:
            return next(
                (
                    name
                    for local_port, remote_port, name in _connections()
                    if (local_port, remote_port) == (source, port)
                ),
                "",
            )

        name = find_socket()
        for node in self._nodes.values() if name else ():
            if name in _descriptors(node):
                return (node.server.name,)
        return () if name and find_socket() else tuple(self._nodes)

    def look_for_bypasses(self) -> None:
        """Record the nodes that are connected directly to another node's port."""
        with self._lock:
            owners = {port: node for (node, _), port in self._ports.items()}
        direct = {name: owners[remote_port] for _, remote_port, name in _connections() if remote_port in owners}
        for caller, node in self._nodes.items() if direct else ():
            for other in sorted({direct[name] for name in _descriptors(node) if name in direct} - {caller}):
                self.bypasses.append(
                    f"{caller} connects to {other} without the proxy, so network faults do not affect it; "
                    "make nodes advertise {address} or {proxy}, not {port}"
                )


def _connections() -> Iterator[tuple[int, int, str]]:
    """Yield the local port, remote port and descriptor name of each open TCP socket.

    psutil would reread these tables for each process, which would block the proxy.
    """
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        with suppress(FileNotFoundError), Path(table).open(encoding="ascii") as lines:
            next(lines)
            for fields in map(str.split, lines):
                if fields[9] != "0":
                    yield int(fields[1][-4:], 16), int(fields[2][-4:], 16), f"socket:[{fields[9]}]"


def _descriptors(node: LiveNode) -> Iterator[str]:
    for pid in node.pids():
        with suppress(OSError):
            for descriptor in Path(f"/proc/{pid}/fd").iterdir():
                with suppress(OSError):
                    yield str(descriptor.readlink())
