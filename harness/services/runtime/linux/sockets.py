"""System calls on sockets. They convert arguments, and leave the behavior to the machine's `network`."""

from __future__ import annotations

import os
import struct
from _socket import (
    AF_INET,
    AF_NETLINK,
    AF_UNIX,
    MSG_DONTWAIT,
    MSG_WAITALL,
    SO_RCVTIMEO,
    SO_SNDTIMEO,
    SOL_SOCKET,
    inet_aton,
    inet_ntoa,
    socketpair,
)
from collections.abc import Callable
from errno import EAFNOSUPPORT, ENOTSOCK, EPROTONOSUPPORT
from select import POLLIN, POLLOUT
from typing import Any, Final, TypeVar

from ..errors import refuse
from ..network.descriptors import allocate, os_error
from ..network.sockets import Socket
from ..syncs import JOURNAL
from .descriptors import Pollable, add, lookup
from .dispatch import system_call
from .interfaces import NetlinkSocket
from .paths import to_real, to_virtual
from .process import MESSAGE_HEADER, PROCESS, Blocked

T = TypeVar("T")

IPPROTO_MPTCP: Final = 262
TIMEOUT_OPTIONS: Final = {POLLIN: ("SO_RCVTIMEO", SO_RCVTIMEO), POLLOUT: ("SO_SNDTIMEO", SO_SNDTIMEO)}
TIMEOUT_BYTES: Final = struct.calcsize("ll")


class OpenSocket(Pollable):
    """A socket of the server."""

    def __init__(self, descriptor: int, flags: int) -> None:
        super().__init__(descriptor, flags)
        self.socket = Socket(fileno=descriptor)
        self.socket.setblocking(False)

    def is_drained(self) -> bool:
        return self.file.ready == POLLOUT and not self.is_blocking

    def require(self, event: int, resume: Callable[[], int] | None = None) -> None:
        try:
            super().require(event, resume)
        except Blocked:
            name, option = TIMEOUT_OPTIONS[event]
            if self.socket.getsockopt(SOL_SOCKET, option, TIMEOUT_BYTES) != bytes(TIMEOUT_BYTES):
                refuse(f"waiting with {name}", "use the deadlines of package net")
            raise

    def attempt(self, event: int, flags: int, call: Callable[..., T], *arguments: object) -> T:
        """Call a method of the socket. If that must wait, block the goroutine until the event, or fail."""
        may_block = self.is_blocking and not flags & MSG_DONTWAIT
        if may_block and flags & MSG_WAITALL:
            refuse("waiting with MSG_WAITALL", "use io.ReadFull")
        try:
            return call(*arguments)
        except BlockingIOError:
            if not may_block:
                raise
        self.require(event)
        return call(*arguments)  # a repeated `connect` reports the result

    def send(self, data: bytes, ancillary: bytes, flags: int, address: object) -> int:
        sent = self.attempt(POLLOUT, flags, self.socket.sendmsg, [data], ancillary, flags, address)
        return sent if flags & MSG_DONTWAIT else self.write_rest(data, sent)

    def close(self) -> None:
        self.socket.close()


def _lookup(number: int) -> OpenSocket:
    file = lookup(number)
    if not isinstance(file, OpenSocket):
        raise os_error(ENOTSOCK)
    return file


def _read_address(address: int, size: int) -> Any:
    """Return a `sockaddr` in the form of Python's socket module, or None for a null pointer."""
    if not address:
        return None
    data = PROCESS.read(address, size)
    family = struct.unpack_from("H", data)[0]
    if family == AF_INET:
        return inet_ntoa(data[4:8]), int.from_bytes(data[2:4])
    if family == AF_UNIX:
        is_abstract = data[2:3] == b"\0"
        return data[2:] if is_abstract else to_real(os.fsdecode(data[2:].partition(b"\0")[0]))
    if family == AF_NETLINK:
        return None
    raise os_error(EAFNOSUPPORT)


def _write_address(socket: Socket, value: Any, buffer: int, size_address: int) -> None:
    if not buffer:
        return
    data = struct.pack("H", socket.family)
    if socket.family == AF_NETLINK:
        data += bytes(10)
    elif value is None:
        data = b""
    elif socket.family == AF_INET:
        data += struct.pack("!H4s8x", value[1], inet_aton(value[0]))
    else:
        data += os.fsencode(to_virtual(os.fsdecode(value)))
    PROCESS.write(buffer, data[: PROCESS.unpack("I", size_address)[0]])
    PROCESS.pack("I", size_address, len(data))


@system_call("socket")
def _socket(family: int, kind: int, protocol: int) -> int:
    if protocol == IPPROTO_MPTCP:  # Go tries it first
        raise os_error(EPROTONOSUPPORT)
    if family == AF_NETLINK and not protocol:
        return add(OpenSocket(allocate(NetlinkSocket(family)), kind))
    return add(OpenSocket(Socket(family, kind, protocol).detach(), kind))


@system_call("socketpair")
def _socketpair(family: int, kind: int, protocol: int, buffer: int) -> None:
    PROCESS.pack("ii", buffer, *(add(OpenSocket(each.detach(), kind)) for each in socketpair(family, kind, protocol)))


@system_call("bind")
def _bind(number: int, address: int, size: int) -> None:
    socket = _lookup(number).socket
    if socket.family != AF_NETLINK:
        socket.bind(_read_address(address, size))
    JOURNAL.has_new_names |= socket.family == AF_UNIX


@system_call("listen")
def _listen(number: int, backlog: int) -> None:
    _lookup(number).socket.listen(backlog)


@system_call("accept4")
def _accept(number: int, buffer: int, size_address: int, flags: int) -> int:
    listener = _lookup(number)
    descriptor, peer = listener.attempt(POLLIN, 0, listener.socket._accept)
    _write_address(listener.socket, peer, buffer, size_address)
    return add(OpenSocket(descriptor, flags))


@system_call("connect")
def _connect(number: int, address: int, size: int) -> None:
    file = _lookup(number)
    file.attempt(POLLOUT, 0, file.socket.connect, _read_address(address, size))


@system_call("shutdown")
def _shutdown(number: int, how: int) -> None:
    _lookup(number).socket.shutdown(how)


@system_call("getsockname")
def _getsockname(number: int, buffer: int, size_address: int) -> None:
    socket = _lookup(number).socket
    _write_address(socket, socket.getsockname(), buffer, size_address)


@system_call("getpeername")
def _getpeername(number: int, buffer: int, size_address: int) -> None:
    socket = _lookup(number).socket
    _write_address(socket, socket.getpeername(), buffer, size_address)


@system_call("setsockopt")
def _setsockopt(number: int, level: int, name: int, address: int, size: int) -> None:
    _lookup(number).socket.setsockopt(level, name, PROCESS.read(address, size))


@system_call("getsockopt")
def _getsockopt(number: int, level: int, name: int, buffer: int, size_address: int) -> None:
    value = _lookup(number).socket.getsockopt(level, name, PROCESS.unpack("I", size_address)[0])
    if isinstance(value, bytes):  # unless the buffer is empty
        PROCESS.pack("I", size_address, PROCESS.write(buffer, value))


@system_call("sendto")
def _sendto(number: int, buffer: int, size: int, flags: int, address: int, address_size: int) -> int:
    return _lookup(number).send(PROCESS.read(buffer, size), b"", flags, _read_address(address, address_size))


@system_call("sendmsg")
def _sendmsg(number: int, header: int, flags: int) -> int:
    address, address_size, vectors, count, ancillary, ancillary_size, _ = PROCESS.unpack(MESSAGE_HEADER, header)
    data = PROCESS.gather(PROCESS.read_vectors(vectors, count))
    target = _read_address(address, address_size)
    return _lookup(number).send(data, PROCESS.read(ancillary, ancillary_size), flags, target)


@system_call("recvfrom")
def _recvfrom(number: int, buffer: int, size: int, flags: int, address: int, size_address: int) -> int:
    file = _lookup(number)
    data = bytearray(size)
    length, sender = file.attempt(POLLIN, flags, file.socket.recvfrom_into, data, size, flags)
    _write_address(file.socket, sender, address, size_address)
    PROCESS.write(buffer, bytes(data[:length]))
    return length  # with MSG_TRUNC, that of the whole datagram


@system_call("recvmsg")
def _recvmsg(number: int, header: int, flags: int) -> int:
    file = _lookup(number)
    address, _, array, count, *_ = PROCESS.unpack(MESSAGE_HEADER, header)
    vectors = PROCESS.read_vectors(array, count)
    capacity = sum(size for _, size in vectors)
    data, _, result_flags, sender = file.attempt(POLLIN, flags, file.socket.recvmsg, capacity, 0, flags)
    _write_address(file.socket, sender, address, header + struct.calcsize("P"))
    PROCESS.pack("ni", header + struct.calcsize("PIPnP"), 0, result_flags)
    return PROCESS.scatter(vectors, data)
