"""Packet loss: the proxy relays its data through TCP connections in a namespace in which nftables drops packets.

The kernel then retransmits and backs off as on a lossy network, while servers and clients stay in their own namespace.
"""

from __future__ import annotations

import asyncio
import socket
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from ...histories.errors import UsageError
from .namespaces import find_program

TIMEOUT_S: Final = 30.0


class LossyNetwork:
    """A network namespace that drops each packet with probability `rate`.

    Raises:
        UsageError: The namespace cannot be created on this machine.
    """

    def __init__(self, rate: float) -> None:
        nft = find_program("nft")
        if nft is None:
            raise UsageError("nftables is not installed")
        self._ends: list[socket.socket] = []
        self._idle: list[list[socket.socket]] = []
        self._control, theirs = socket.socketpair()
        self._control.settimeout(TIMEOUT_S)
        with theirs:
            self._process = subprocess.Popen(  # noqa: S603  # our own program
                [sys.executable, "-IS", Path(__file__).with_name("loss_helper.py"), nft, str(rate)],
                stdin=theirs.fileno(),
                stderr=subprocess.PIPE,
                start_new_session=True,
            )
        if not self._control.recv(16):
            raise UsageError(f"nftables cannot be used: {self._end()}")

    async def carry(self, data: bytes) -> None:
        """Send `data` through the namespace, and return when all of it has arrived."""
        loop = asyncio.get_running_loop()
        sender, receiver = ends = self._idle.pop() if self._idle else self._connect()
        await loop.sock_sendall(sender, data)
        missing = len(data)
        while missing and (arrived := await loop.sock_recv(receiver, missing)):
            missing -= len(arrived)
        self._idle.append(ends)

    def _connect(self) -> list[socket.socket]:
        self._control.sendall(b"c")
        ends = [socket.socket(fileno=each) for each in socket.recv_fds(self._control, 1, 2)[1]]
        for end in ends:
            end.setblocking(False)
        self._ends += ends
        return ends

    def close(self) -> int:
        """Close the namespace and return the number of dropped packets. No transfer may be in progress."""
        dropped = 0
        with suppress(OSError, ValueError):
            self._control.sendall(b"q")
            dropped = int(self._control.recv(32))
        self._end()
        return dropped

    def _end(self) -> str:
        """Stop the helper process and return the first line of its standard error."""
        for end in (self._control, *self._ends):
            end.close()
        return self._process.communicate(timeout=TIMEOUT_S)[1].decode(errors="replace").partition("\n")[0]


def why_no_loss() -> str:
    """Try to create a namespace. Return the reason why that fails, or "" if it works."""
    try:
        LossyNetwork(0.5).close()
    except UsageError as error:
        return str(error)
    return ""
