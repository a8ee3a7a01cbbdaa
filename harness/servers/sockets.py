"""Finds TCP sockets and the processes that hold them. A socket is named as in `/proc/PID/fd`: `socket:[1234]`.

psutil would read the whole socket table for each process, which takes tens of milliseconds on a busy machine.
"""

from __future__ import annotations

import os
import socket
import struct
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

NETLINK_SOCK_DIAG: Final = 4
SOCK_DIAG_BY_FAMILY: Final = 20
NLM_F_REQUEST: Final = 1
INODE_OFFSET: Final = 84
"""The position of `idiag_inode` in a reply; see sock_diag(7)."""


class TcpSocket(NamedTuple):
    """An open socket. `remote_port` is 0 if it listens."""

    local_port: int
    remote_port: int
    name: str


def tcp_sockets(process: int | str = "thread-self") -> Iterator[TcpSocket]:
    """Yield the open sockets in the network namespace of a process."""
    for table in ("tcp", "tcp6"):
        with suppress(OSError), Path(f"/proc/{process}/net/{table}").open(encoding="ascii") as lines:
            next(lines)
            for fields in map(str.split, lines):
                if fields[9] != "0":
                    yield TcpSocket(int(fields[1][-4:], 16), int(fields[2][-4:], 16), f"socket:[{fields[9]}]")


def find_socket(host: str, local_port: int, remote_port: int) -> str:
    """Return the name of one end of a connection between two ports of `host`, or "" if it is closed."""
    ends = struct.pack("!HH16s16s", local_port, remote_port, socket.inet_aton(host), socket.inet_aton(host))
    query = struct.pack("=BBxxI", socket.AF_INET, socket.IPPROTO_TCP, 0xFFFFFFFF) + ends + bytes(4) + b"\xff" * 8
    with suppress(OSError), socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHHII", 16 + len(query), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0) + query)
        reply = kernel.recv(4096)
        if struct.unpack_from("=H", reply, 4)[0] == SOCK_DIAG_BY_FAMILY:
            (inode,) = struct.unpack_from("=I", reply, INODE_OFFSET)
            return f"socket:[{inode}]" if inode else ""
    # A kernel without sock_diag gives the same error as for an unknown connection.
    return next((each.name for each in tcp_sockets() if each[:2] == (local_port, remote_port)), "")


def descriptors(pid: int) -> Iterator[str]:
    """Yield the names of a process's open files, highest descriptor first. Nothing if it cannot be inspected."""
    with suppress(OSError):  # pathlib would take three times as long
        for number in reversed(os.listdir(f"/proc/{pid}/fd")):  # noqa: PTH208
            with suppress(OSError):
                yield os.readlink(f"/proc/{pid}/fd/{number}")  # noqa: PTH115
