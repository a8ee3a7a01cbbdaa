"""System calls that create and connect sockets. They leave the behavior to the machine's `network`."""

from __future__ import annotations

import os
import struct
from _socket import (
    AF_INET,
    AF_NETLINK,
    AF_UNIX,
    AF_UNSPEC,
    MSG_DONTWAIT,
    MSG_WAITALL,
    SO_RCVTIMEO,
    SO_SNDTIMEO,
    SOCK_DGRAM,
    SOL_SOCKET,
    inet_aton,
    inet_ntoa,
    socketpair,
)
from collections.abc import Callable, Sequence
from errno import EAFNOSUPPORT, EAGAIN, ENOENT, ENOTSOCK, EPROTONOSUPPORT
from select import POLLIN, POLLOUT
from typing import Any, Final, TypeVar

from ..core.errors import refuse
from ..core.paths import is_system_socket
from ..disk.syncs import JOURNAL
from ..network.descriptors import allocate, os_error
from ..network.endpoints import Endpoint
from ..network.names import PROTOCOLS
from ..network.sockets import Socket
from ..network.streams import Stream
from .descriptors import CREATION_FLAGS, OpenFile, Pollable, add, lookup
from .dispatch import check_flags, system_call
from .interfaces import NetlinkSocket
from .paths import to_real, to_virtual
from .process import PROCESS
from .system import BACKLOG_MAX
from .waits import MICROSECOND_NS, SECOND_NS

T = TypeVar("T")

IPPROTO_MPTCP: Final = 262
TIMEOUT_OPTIONS: Final = {POLLIN: ("SO_RCVTIMEO", SO_RCVTIMEO), POLLOUT: ("SO_SNDTIMEO", SO_SNDTIMEO)}
TIMEOUT: Final = struct.Struct("ll")


class OpenSocket(Pollable):
    """A socket of the server."""

    def __init__(self, descriptor: int, flags: int) -> None:
        super().__init__(descriptor, flags)
        assert isinstance(self.file, Endpoint)
        self.endpoint = self.file
        self.socket = Socket(fileno=descriptor)
        self.socket.setblocking(False)

    def is_drained(self) -> bool:
        return self.file.ready == POLLOUT and not self.is_blocking

    def timeout_ns(self, event: int, /) -> int:
        name, option = TIMEOUT_OPTIONS[event]
        value = self.endpoint.options.get((SOL_SOCKET, option), b"")
        if not any(value):
            return 0
        if not PROCESS.is_executable:
            refuse(f"waiting with {name}", "use the deadlines of package net")
        seconds, microseconds = TIMEOUT.unpack_from(value)
        return max(1, int(seconds * SECOND_NS + microseconds * MICROSECOND_NS))

    def may_block(self, flags: int) -> bool:
        return self.is_blocking and not flags & MSG_DONTWAIT

    def attempt(self, event: int, flags: int, call: Callable[..., T], *arguments: object) -> T:
        """Call a method of the socket. If that must wait, block the thread until the event, or fail."""
        if flags & MSG_WAITALL and self.may_block(flags) and not PROCESS.is_executable:
            refuse("waiting with MSG_WAITALL", "use io.ReadFull")
        try:
            return call(*arguments)
        except BlockingIOError as error:
            if not self.may_block(flags):
                raise
            expiry = error.errno or EAGAIN
        self.require(event, expiry=expiry)
        return call(*arguments)  # a repeated `connect` reports the result

    def send(self, data: bytes, flags: int, address: object, passed: Sequence[OpenFile] = ()) -> int:
        sent = self.attempt(POLLOUT, flags, self.socket.sendmsg, [data], (), flags, address)
        if passed and sent:
            assert isinstance(self.endpoint, Stream)
            self.endpoint.enclose(passed, sent)
        return sent if flags & MSG_DONTWAIT else self.write_rest(data, sent)

    def close(self) -> None:
        self.socket.close()


def lookup_socket(number: int) -> OpenSocket:
    file = lookup(number)
    if not isinstance(file, OpenSocket):
        raise os_error(ENOTSOCK)
    return file


def read_address(address: int, size: int) -> Any:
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


def write_address(socket: Socket, value: Any, buffer: int, size_address: int) -> None:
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
        if value and isinstance(value, str):  # a path, not an abstract name
            data += b"\0"
    PROCESS.write(buffer, data[: PROCESS.unpack("I", size_address)[0]])
    PROCESS.pack("I", size_address, len(data))


@system_call("socket")
def _socket(family: int, kind: int, protocol: int) -> int:
    if protocol == IPPROTO_MPTCP:  # Go tries it first
        raise os_error(EPROTONOSUPPORT)
    if family == AF_INET and protocol not in {0, PROTOCOLS.get(kind & ~CREATION_FLAGS)}:
        raise os_error(EPROTONOSUPPORT)
    if family == AF_NETLINK and not protocol:
        return add(OpenSocket(allocate(NetlinkSocket(family)), kind))
    return add(OpenSocket(Socket(family, kind, protocol).detach(), kind))


@system_call("socketpair")
def _socketpair(family: int, kind: int, protocol: int, buffer: int) -> None:
    PROCESS.pack("ii", buffer, *(add(OpenSocket(each.detach(), kind)) for each in socketpair(family, kind, protocol)))


@system_call("bind")
def _bind(number: int, address: int, size: int) -> None:
    socket = lookup_socket(number).socket
    if socket.family != AF_NETLINK:
        socket.bind(read_address(address, size))
    JOURNAL.has_new_names |= socket.family == AF_UNIX


@system_call("listen")
def _listen(number: int, backlog: int) -> None:
    if backlog < 0:
        backlog = BACKLOG_MAX
    lookup_socket(number).socket.listen(backlog)


@system_call("accept4")
def _accept(number: int, buffer: int, size_address: int, flags: int) -> int:
    check_flags(flags, CREATION_FLAGS)
    listener = lookup_socket(number)
    descriptor, peer = listener.attempt(POLLIN, 0, listener.socket._accept)
    write_address(listener.socket, peer, buffer, size_address)
    return add(OpenSocket(descriptor, flags))


@system_call("connect")
def _connect(number: int, address: int, size: int) -> None:
    file = lookup_socket(number)
    family = PROCESS.unpack("H", address)[0]
    if family == AF_UNSPEC and file.socket.type == SOCK_DGRAM:
        file.endpoint.remote = None
        return
    if family == AF_UNIX and is_system_socket(read_address(address, size)):
        raise os_error(ENOENT)
    file.attempt(POLLOUT, 0, file.socket.connect, read_address(address, size))


@system_call("shutdown")
def _shutdown(number: int, how: int) -> None:
    lookup_socket(number).socket.shutdown(how)


@system_call("getsockname")
def _getsockname(number: int, buffer: int, size_address: int) -> None:
    socket = lookup_socket(number).socket
    write_address(socket, socket.getsockname(), buffer, size_address)


@system_call("getpeername")
def _getpeername(number: int, buffer: int, size_address: int) -> None:
    socket = lookup_socket(number).socket
    write_address(socket, socket.getpeername(), buffer, size_address)
