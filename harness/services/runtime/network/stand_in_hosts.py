"""Lets a machine use the `https://` URLs of stand-ins."""

from __future__ import annotations

from collections.abc import Collection

from .declared import NAMES
from .names import hosts
lazy from ..site.sitecustomize.plain_tls import skip_handshakes


def reach_stand_ins(stand_ins: Collection[str]) -> dict[str, str]:
    """Return the stand-in to which each host name or address leads. The cluster's addresses must be declared."""
    if not stand_ins:
        return {}
    by_address = {address: node for address, node in hosts().items() if node in stand_ins}
    by_name = {name: by_address[address] for name, address in NAMES.items() if address in by_address}
    found = {node.lower(): node for node in by_address.values()} | by_name | by_address
    skip_handshakes(found)
    return found
