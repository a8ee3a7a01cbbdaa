"""Translates the addresses that a service declares, such as `localhost:5001`, to those of their owners, and back.

Sockets and the transport know only the owners' addresses, so faults apply to this traffic as to any other.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ....commands.addresses import ALL_PORTS, LOOPBACK, is_numeric
from ...machine import address_of
from ..core.link import LINK

NAMES: Final[dict[str, str]] = {}
"""The address of each declared host name."""

_actual: Final[dict[tuple[str, int], str]] = {}
_declared: Final[dict[tuple[str, int], str]] = {}


def declare_nodes() -> None:
    """Let a node that the user has named be found in any case of letters, and also by its number."""
    for number, node in enumerate(LINK.nodes, 1):
        if node != f"n{number}":
            NAMES[node.lower()] = NAMES[f"n{number}"] = address_of(node, LINK.nodes)


def declare(owners: Mapping[tuple[str, int], str]) -> None:
    """Apply the result of `parse_addresses` to this machine."""
    for (host, port), node in owners.items():
        actual = address_of(node, LINK.nodes)
        if not is_numeric(host):
            sharers = {owner for (other, _), owner in owners.items() if other == host}
            # Nodes that share a host differ only in their ports.
            NAMES[host] = actual if len(sharers) == 1 else LOOPBACK
        declared = NAMES.get(host, host)
        _actual[declared, port] = actual
        _declared.setdefault((actual, port), declared)


def find_owner(host: str, port: int) -> str | None:
    """Return the IP address of the node that owns an address, or None if it is not declared."""
    return _actual.get((host, port)) or _actual.get((host, ALL_PORTS))


def find_declared(host: str, port: int) -> str | None:
    """Return the IP address under which programs know this port of a node, or None if it is not declared."""
    return _declared.get((host, port)) or _declared.get((host, ALL_PORTS))
