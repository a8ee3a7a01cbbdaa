"""Sockets, pipes, polling and host names. Traffic between machines goes through the simulator's `transport`."""

from __future__ import annotations

from ..core.link import LINK
from . import datagrams, declared, file_calls, names, pipes, polling, sockets, streams


def install() -> None:
    for part in (file_calls, pipes, polling, names, streams, datagrams, sockets):
        part.install()
    LINK.at_boot.append(declared.declare_nodes)
