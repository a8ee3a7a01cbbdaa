"""A helper program that creates a network namespace with packet loss, and hands out TCP connections inside it.

Its arguments are the path of `nft` and the loss rate, and its standard input is a Unix socket. It first sends `ready`.
It replies to `c` with both ends of a new connection. It replies to anything else with the number of dropped packets and
exits, which destroys the namespace.
"""

from __future__ import annotations

import ctypes
import fcntl
import json
import os
import socket
import struct
import subprocess
import sys
from pathlib import Path
from typing import Final

CLONE_NEWNET: Final = 0x40000000
CLONE_NEWUSER: Final = 0x10000000
SIOCSIFFLAGS: Final = 0x8914
IFF_UP: Final = 1

RULES: Final = """
add table ip upheld
add counter ip upheld dropped
add chain ip upheld loss {{ type filter hook input priority 0; }}
add rule ip upheld loss meta mark 1 numgen random mod 1000001 < {share} counter name dropped drop
"""
"""The nftables rules. Connections are marked only once established, so that handing one out never blocks."""


def main(nft: str, rate: str) -> None:
    """Serve requests until upheld sends a stop request or exits."""
    _enter_namespace()  # raises on failure, so `nft` never sees the host's network

    def run_nft(rules: str) -> bytes:
        return subprocess.run([nft, "--json", rules], check=True, stdout=subprocess.PIPE).stdout  # noqa: S603

    run_nft(RULES.format(share=round(float(rate) * 1_000_000)))
    with socket.socket(fileno=0) as upheld, socket.create_server(("127.0.0.1", 0)) as listener:
        upheld.sendall(b"ready")
        while upheld.recv(1) == b"c":
            with socket.create_connection(listener.getsockname()) as one, listener.accept()[0] as other:
                for end in (one, other):
                    end.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, 1)
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                socket.send_fds(upheld, [b"c"], [one.fileno(), other.fileno()])
        counter = json.loads(run_nft("list counter ip upheld dropped"))["nftables"][-1]["counter"]
        upheld.sendall(str(counter["packets"]).encode())


def _enter_namespace() -> None:
    """Enter a new network namespace and bring up its loopback. Without privileges, enter a user namespace first."""
    unshare, user = ctypes.CDLL(None, use_errno=True).unshare, os.geteuid()
    if unshare(CLONE_NEWNET):
        if unshare(CLONE_NEWUSER | CLONE_NEWNET):
            raise OSError(f"a network namespace requires root or user namespaces ({os.strerror(ctypes.get_errno())})")
        Path("/proc/self/uid_map").write_text(f"0 {user} 1", encoding="ascii")
    with socket.socket() as handle:
        fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(str(error))
