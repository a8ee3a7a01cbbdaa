"""The fixed addresses and host names in a program's source, and the nodes that own them."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ...histories.errors import UsageError
from .node_names import format_choices, resolve_alias

LOOPBACK: Final = "127.0.0.1"
LOOPBACK_NAMES: Final = ("localhost", "0.0.0.0")  # noqa: S104  # a connection to it goes to the loopback address
ALL_PORTS: Final = 0
PORT_MAX: Final = 65_535


def parse_addresses(addresses: object, nodes: Collection[str]) -> dict[tuple[str, int], str]:
    """Return the owner of each host and port in a declaration such as `{"localhost:5001": "n1", "db2": "n2"}`.

    Raises:
        UsageError: An address is malformed or has two owners, or its owner is not one of the nodes.
    """
    if not isinstance(addresses, Mapping):
        raise UsageError(f'`addresses` must be a dictionary such as {{"localhost:5001": "n1"}}, got {addresses!r:.80}')
    owners: dict[tuple[str, int], str] = {}
    names = list(nodes)
    for text, given in addresses.items():
        node = resolve_alias(str(given), names)
        if node not in names:
            raise UsageError(f"`addresses` gives {text} to {given!r}; name a node {format_choices(names)}")
        if owners.setdefault(_parse_address(text), node) != node:
            raise UsageError(f"`addresses` gives {text} to two nodes; keep one")
    return owners


def _parse_address(text: object) -> tuple[str, int]:
    match = re.fullmatch(r"(\w[\w.-]*)(?::([1-9]\d{0,4}))?", text.lower()) if isinstance(text, str) else None
    if match is None or match[1].isdigit() or int(match[2] or 0) > PORT_MAX:
        raise UsageError(
            f'`addresses` has {text!r}; write a host name or IPv4 address, as in "db1" or "localhost:5001"'
        )
    host = LOOPBACK if match[1] in LOOPBACK_NAMES else match[1].removesuffix(".")
    if host == LOOPBACK and not match[2]:
        raise UsageError(f'`addresses` has {text!r}, which every node has; add a port, as in "{text}:5001"')
    return host, int(match[2] or ALL_PORTS)


def is_numeric(host: str) -> bool:
    """Return whether a host is an IPv4 address, and not a name."""
    return host.replace(".", "").isdigit()


def ports_by_node(port: int | Sequence[int], nodes: Collection[str]) -> dict[str, int]:
    """Return the port of each node, given one for all or a list, or raise `UsageError`."""
    if isinstance(port, int):
        return dict.fromkeys(nodes, port)
    if len(port) != len(nodes):
        raise UsageError(f"`port` is {list(port)}, but the number of nodes is {len(nodes)}; give one port for each")
    return dict(zip(nodes, port, strict=True))
