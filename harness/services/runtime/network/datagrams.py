"""UDP and Unix datagram sockets."""

from __future__ import annotations

from _socket import (
    IP_ADD_MEMBERSHIP,
    IP_DROP_MEMBERSHIP,
    IP_MULTICAST_LOOP,
    IPPROTO_IP,
    MSG_PEEK,
    SHUT_RD,
    SHUT_WR,
    SO_BROADCAST,
    SOCK_DGRAM,
    SOL_SOCKET,
    inet_ntoa,
)
from collections import deque
from errno import EACCES, ECONNREFUSED, EDESTADDRREQ, EMSGSIZE, ENOTCONN, EPIPE
from select import POLLERR, POLLIN, POLLOUT
from typing import Any, Final

from ...machine import address_of
from ..core.link import LINK
from .descriptors import os_error
from .endpoints import Address, Endpoint
from .names import BROADCASTS, hosts, is_group, is_local, own_address

DATAGRAM_MAX_BYTES: Final = 65_507


class DatagramSocket(Endpoint):
    """A datagram socket. Sending never blocks. UDP drops what arrives while the receive buffer is full."""

    kind = SOCK_DGRAM
    protocol = "UDP"

    def __init__(self, family: int) -> None:
        super().__init__(family)
        self._queue: deque[tuple[bytes, Address]] = deque()
        self._queued_bytes = 0
        self._groups = set[str](BROADCASTS)
        self._peer: DatagramSocket | None = None

    def events(self) -> int:
        return POLLOUT | (POLLIN if self._queue or self.is_read_shut else 0) | (POLLERR if self.error else 0)

    def set_option(self, level: int, name: int, value: bytes) -> None:
        super().set_option(level, name, value)
        if (level, name) == (IPPROTO_IP, IP_ADD_MEMBERSHIP):
            self._groups.add(inet_ntoa(value[:4]))
        elif (level, name) == (IPPROTO_IP, IP_DROP_MEMBERSHIP):
            self._groups.discard(inet_ntoa(value[:4]))

    def bind(self, address: Address) -> None:
        super().bind(address)
        self.report_listening()

    def connect(self, target: Address) -> None:
        self.local, self.remote = self.route(target)

    def pair(self, other: DatagramSocket) -> None:
        self._peer, self.remote, other._peer, other.remote = other, other.local, self, self.local

    def shutdown(self, how: int) -> None:
        self.is_read_shut |= how != SHUT_WR
        self.is_write_shut |= how != SHUT_RD
        self.update()
        if self.remote is None:  # Linux wakes the readers even so
            raise os_error(ENOTCONN)

    def available(self) -> int:
        return len(self._queue[0][0]) if self._queue else 0

    def receive(self, size: int, flags: int) -> tuple[bytes, Any, int]:
        if self.error:
            raise os_error(self.take_error())
        if not self._queue:
            return b"", None, 0
        data, sender = self._queue[0]
        if not flags & MSG_PEEK:
            self._queue.popleft()
            self._queued_bytes -= len(data)
            self.update()
        return data[:size], self.format(sender) or None, len(data)

    def put(self, data: memoryview, target: Address | None = None) -> int:
        if self.error or self.is_write_shut:
            raise os_error(self.take_error() or EPIPE)
        if (target := target or self.remote) is None:
            raise os_error(EDESTADDRREQ)
        if len(data) > (self.send_capacity if self.is_unix else DATAGRAM_MAX_BYTES):
            raise os_error(EMSGSIZE)
        if self.is_unix:
            receivers = [self._peer] if self._peer else self.bound_to(self.route(target)[1])
            if not receivers or not receivers[0].references:
                raise os_error(ECONNREFUSED)
            receivers[0]._enqueue(bytes(data), self.local)
        else:
            self._send(bytes(data), *self.route(target))
        return len(data)

    def _send(self, data: bytes, source: Address, target: Address) -> None:
        host, port = target
        if host in BROADCASTS and not self.option(SOL_SOCKET, SO_BROADCAST):
            raise os_error(EACCES)
        if is_group(host):
            for name in hosts().values():
                if name != LINK.name:
                    LINK.sends += 1
                    LINK.emit("udp", name, source[1], port, data, host)
                elif host in BROADCASTS or self.option(IPPROTO_IP, IP_MULTICAST_LOOP, 1):
                    _deliver(data, source, target)
        elif is_local(host):
            if not _deliver(data, source, target):
                self.report_misdialed(target)
                self._on_refused(target)
        elif host in hosts():
            LINK.sends += 1
            LINK.emit("udp", hosts()[host], source[1], port, data, "")

    def _enqueue(self, data: bytes, sender: Address) -> None:
        if self.is_unix or self._queued_bytes < self.receive_capacity:
            self._queue.append((data, sender))
            self._queued_bytes += len(data)
            self.update(POLLIN)

    def _on_refused(self, target: Address) -> None:
        if self.remote == target:
            self.error = ECONNREFUSED
            self.update()


def _deliver(data: bytes, source: Address, target: Address) -> bool:
    """Pass a UDP datagram to the sockets of this machine that it is for, and return whether there are any."""
    receivers = [each for each in DatagramSocket.bound_to(target) if each.remote in {None, source}]
    if is_group(target[0]):
        receivers = [each for each in receivers if target[0] in each._groups]
    else:
        receivers = sorted(receivers, key=lambda each: (each.remote == source, each.local == target))[-1:]
    for each in receivers:
        each._enqueue(data, source)
    return bool(receivers)


def _on_datagram(peer: str, source: int, target: int, data: bytes, group: str) -> None:
    if _deliver(data, (address_of(peer, LINK.nodes), source), (group or own_address(), target)):
        LINK.emit("udp_received", peer)
    elif not group:
        LINK.emit("udp_refused", peer, target, source)


def _on_refused(peer: str, source: int, target: int) -> None:
    for each in DatagramSocket.bound_to((own_address(), target)):
        each._on_refused((address_of(peer, LINK.nodes), source))


def install() -> None:
    LINK.handlers.update(udp=_on_datagram, udp_refused=_on_refused)
