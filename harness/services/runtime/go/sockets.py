"""System calls on sockets. They convert arguments, and leave the behavior to the machine's `network`."""

from __future__ import annotations

import os
import struct
from _socket import AF_INET, AF_NETLINK, AF_UNIX, MSG_DONTWAIT, inet_aton, inet_ntoa, socketpair
from errno import EAFNOSUPPORT, ENOTSOCK, EPROTONOSUPPORT
from select import POLLIN, POLLOUT
from typing import Any, Final

from ..network.descriptors import allocate, os_error
from ..network.sockets import Socket
from .descriptors import Pollable, add, lookup
from .interfaces import NetlinkSocket
from .paths import to_real, to_virtual
from .process import MESSAGE_HEADER, PROCESS, system_call

IPPROTO_MPTCP: Final = 262


class OpenSocket(Pollable):
    """A socket of the server."""

    def __init__(self, descriptor: int, flags: int) -> None:
        super().__init__(descriptor, flags)
        self.socket = Socket(fileno=descriptor)
        self.socket.setblocking(False)

    def close(self) -> None:
        self.socket.close()


def _lookup(number: int, event: int = 0, flags: int = 0) -> Socket:
    """Return a socket. If it is in blocking mode, the goroutine first waits for the event."""
    file = lookup(number)
    if not isinstance(file, OpenSocket):
        raise os_error(ENOTSOCK)
    if event and not flags & MSG_DONTWAIT:
        file.require(event)
    return file.socket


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
    socket = _lookup(number)
    if socket.family != AF_NETLINK:
        socket.bind(_read_address(address, size))


@system_call("listen")
def _listen(number: int, backlog: int) -> None:
    _lookup(number).listen(backlog)


@system_call("accept4")
def _accept(number: int, buffer: int, size_address: int, flags: int) -> int:
    listener = _lookup(number, POLLIN)
    descriptor, peer = listener._accept()
    _write_address(listener, peer, buffer, size_address)
    return add(OpenSocket(descriptor, flags))


@system_call("connect")
def _connect(number: int, address: int, size: int) -> None:
    try:
        _lookup(number).connect(_read_address(address, size))
    except BlockingIOError:
        if not lookup(number).is_blocking:
            raise
        _lookup(number, POLLOUT).connect(_read_address(address, size))  # a repeated call reports the result


@system_call("shutdown")
def _shutdown(number: int, how: int) -> None:
    _lookup(number).shutdown(how)


@system_call("getsockname")
def _getsockname(number: int, buffer: int, size_address: int) -> None:
    socket = _lookup(number)
    _write_address(socket, socket.getsockname(), buffer, size_address)


@system_call("getpeername")
def _getpeername(number: int, buffer: int, size_address: int) -> None:
    socket = _lookup(number)
    _write_address(socket, socket.getpeername(), buffer, size_address)


@system_call("setsockopt")
def _setsockopt(number: int, level: int, name: int, address: int, size: int) -> None:
    _lookup(number).setsockopt(level, name, PROCESS.read(address, size))


@system_call("getsockopt")
def _getsockopt(number: int, level: int, name: int, buffer: int, size_address: int) -> None:
    value = _lookup(number).getsockopt(level, name, PROCESS.unpack("I", size_address)[0])
    if isinstance(value, bytes):  # unless the buffer is empty
        PROCESS.pack("I", size_address, PROCESS.write(buffer, value))


@system_call("sendto")
def _sendto(number: int, buffer: int, size: int, flags: int, address: int, address_size: int) -> int:
    socket = _lookup(number, POLLOUT, flags)
    return socket.sendmsg([PROCESS.read(buffer, size)], (), flags, _read_address(address, address_size))


@system_call("sendmsg")
def _sendmsg(number: int, header: int, flags: int) -> int:
    socket = _lookup(number, POLLOUT, flags)
    address, address_size, vectors, count, ancillary, ancillary_size, _ = PROCESS.unpack(MESSAGE_HEADER, header)
    data = PROCESS.gather(PROCESS.read_vectors(vectors, count))
    return socket.sendmsg([data], PROCESS.read(ancillary, ancillary_size), flags, _read_address(address, address_size))


@system_call("recvfrom")
def _recvfrom(number: int, buffer: int, size: int, flags: int, address: int, size_address: int) -> int:
    socket = _lookup(number, POLLIN, flags)
    data, sender = socket.recvfrom(size, flags)
    _write_address(socket, sender, address, size_address)
    return PROCESS.write(buffer, data)


@system_call("recvmsg")
def _recvmsg(number: int, header: int, flags: int) -> int:
    socket = _lookup(number, POLLIN, flags)
    address, _, array, count, *_ = PROCESS.unpack(MESSAGE_HEADER, header)
    vectors = PROCESS.read_vectors(array, count)
    data, _, result_flags, sender = socket.recvmsg(sum(size for _, size in vectors), 0, flags)
    _write_address(socket, sender, address, header + struct.calcsize("P"))
    PROCESS.pack("ni", header + struct.calcsize("PIPnP"), 0, result_flags)
    return PROCESS.scatter(vectors, data)
