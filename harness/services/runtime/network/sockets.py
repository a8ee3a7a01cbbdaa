"""Replaces the class `_socket.socket`. The standard `socket` module is then loaded again, on top of it."""

from __future__ import annotations

import _socket
import io
import struct
import sys
from _socket import (
    AF_INET,
    AF_INET6,
    AF_UNIX,
    MSG_DONTWAIT,
    MSG_OOB,
    MSG_PEEK,
    MSG_TRUNC,
    MSG_WAITALL,
    SO_RCVTIMEO,
    SO_SNDTIMEO,
    SOCK_DGRAM,
    SOCK_STREAM,
    SOL_SOCKET,
    getdefaulttimeout,
)
from collections.abc import Callable, Iterable
from contextlib import suppress
from errno import EAFNOSUPPORT, EAGAIN, EALREADY, EBADF, EINPROGRESS, EINVAL, ENOTCONN, ENOTSOCK, EOPNOTSUPP
from importlib import import_module, reload
from itertools import count
from select import POLLIN, POLLOUT
from types import SimpleNamespace
from typing import Any, Final, Self, TypeVar

from ..core.errors import refuse
from ..core.patching import patch
from ..core.scheduler import step, wait
from .datagrams import DatagramSocket
from .descriptors import DESCRIPTOR_MIN, FILES, POLLRDHUP, allocate, close, duplicate, os_error
from .endpoints import Endpoint
from .file_objects import BUFFERED, capacity_of, scatter
from .streams import KEEPALIVE_DEFAULTS, Stream

T = TypeVar("T")

SOCK_NONBLOCK: Final = getattr(_socket, "SOCK_NONBLOCK", 0)
TYPE_FLAGS: Final = SOCK_NONBLOCK | getattr(_socket, "SOCK_CLOEXEC", 0)

COMPUTED_OPTIONS: Final[dict[int, Callable[[Endpoint], int]]] = {
    _socket.SO_ERROR: Endpoint.take_error,
    _socket.SO_TYPE: lambda endpoint: endpoint.kind,
    _socket.SO_ACCEPTCONN: lambda endpoint: endpoint.is_listening,
    _socket.SO_SNDBUF: lambda endpoint: endpoint.send_capacity,
    _socket.SO_RCVBUF: lambda endpoint: endpoint.receive_capacity,
    getattr(_socket, "SO_DOMAIN", -1): lambda endpoint: endpoint.family,
}

_serials: Final = count(1)


def _open(family: int, kind: int) -> Endpoint:
    if family == AF_INET6:
        raise OSError(EAFNOSUPPORT, "The simulated network has no IPv6; use an address such as 0.0.0.0")
    if family not in {AF_INET, AF_UNIX} or kind not in {SOCK_STREAM, SOCK_DGRAM}:
        refuse(f"a socket of family {family} and type {kind}", "use TCP, UDP or a Unix socket")
    return Stream(family) if kind == SOCK_STREAM else DatagramSocket(family)


def _endpoint_of(descriptor: int) -> Endpoint:
    if not isinstance(file := FILES.get(descriptor), Endpoint):
        raise os_error(ENOTSOCK if file or 0 <= descriptor < DESCRIPTOR_MIN else EBADF)
    return file


class Socket:
    """A descriptor and a timeout. As in C, no method calls another one that a subclass could override."""

    __slots__ = ("__descriptor", "__identity", "__is_connecting", "__serial", "__timeout")
    __descriptor: int
    __identity: tuple[int, int, int]
    __is_connecting: bool
    __serial: int
    __timeout: float | None

    def __new__(cls, *_: Any, **__: Any) -> Self:
        self = super().__new__(cls)
        self.__descriptor, self.__identity, self.__timeout = -1, (0, 0, 0), None
        self.__serial, self.__is_connecting = next(_serials), False
        return self

    def __init__(self, family: int = -1, type: int = -1, proto: int = -1, fileno: int | None = None) -> None:  # noqa: A002  # as in `socket`
        kind = SOCK_STREAM if type == -1 else int(type)
        if fileno is None:
            fileno = allocate(_open(AF_INET if family == -1 else int(family), kind & ~TYPE_FLAGS))
        endpoint = _endpoint_of(fileno)
        self.__descriptor, self.__identity = fileno, (endpoint.family, endpoint.kind, max(proto, 0))
        if (timeout := 0 if kind & SOCK_NONBLOCK else getdefaulttimeout()) is not None:
            Socket.settimeout(self, timeout)

    def __hash__(self) -> int:
        return self.__serial

    def __del__(self) -> None:
        if self.__descriptor in FILES:
            Socket.close(self)

    family = property(lambda self: self.__identity[0])
    type = property(lambda self: self.__identity[1])
    proto = property(lambda self: self.__identity[2])
    timeout = property(lambda self: self.__timeout)

    def fileno(self) -> int:
        return self.__descriptor

    def detach(self) -> int:
        descriptor, self.__descriptor = self.__descriptor, -1
        return descriptor

    def close(self) -> None:
        if self.__descriptor >= 0:
            close(Socket.detach(self))

    # --- options

    def gettimeout(self) -> float | None:
        return self.__timeout

    def settimeout(self, timeout: float | None, /) -> None:
        if timeout is not None and not timeout >= 0:
            raise ValueError("Timeout value out of range")
        self.__timeout = None if timeout is None else float(timeout)
        _endpoint_of(self.__descriptor).is_blocking = timeout is None

    def getblocking(self) -> bool:
        return self.__timeout != 0

    def setblocking(self, flag: object, /) -> None:
        Socket.settimeout(self, None if flag else 0)

    def setsockopt(self, level: int, name: int, value: Any, size: int = 0, /) -> None:
        data = struct.pack("i", value) if isinstance(value, int) else bytes(size if value is None else value)
        _endpoint_of(self.__descriptor).set_option(level, name, data)

    def getsockopt(self, level: int, name: int, size: int = 0, /) -> int | bytes:
        endpoint = _endpoint_of(self.__descriptor)
        if level == SOL_SOCKET and name in COMPUTED_OPTIONS:
            data = struct.pack("i", COMPUTED_OPTIONS[name](endpoint))
        else:
            default = struct.pack("i", KEEPALIVE_DEFAULTS.get((level, name), 0)).ljust(size, b"\0")
            data = endpoint.options.get((level, name), default)
        return data[:size] if size else int.from_bytes(data[:4], sys.byteorder, signed=True)

    # --- connections

    def getsockname(self) -> Any:
        endpoint = _endpoint_of(self.__descriptor)
        return endpoint.format(endpoint.local)

    def getpeername(self) -> Any:
        endpoint = _endpoint_of(self.__descriptor)
        if endpoint.remote is None or (isinstance(endpoint, Stream) and endpoint.state != "connected"):
            raise os_error(ENOTCONN)
        return endpoint.format(endpoint.remote)

    def bind(self, address: Any, /) -> None:
        endpoint = _endpoint_of(self.__descriptor)
        endpoint.bind(endpoint.parse(address))

    def listen(self, backlog: int = 128, /) -> None:
        self.__stream().listen(backlog)

    def _accept(self) -> tuple[int, Any]:
        if not (listener := self.__stream()).is_listening:
            raise os_error(EINVAL)
        stream = self.__call(listener, POLLIN, 0, listener.accept)
        assert stream.remote is not None
        return allocate(stream), stream.format(stream.remote)

    def connect(self, address: Any, /) -> None:
        step()
        endpoint = _endpoint_of(self.__descriptor)
        is_repeated = self.__is_connecting
        if not is_repeated:
            endpoint.connect(endpoint.parse(address))
        if isinstance(endpoint, Stream):
            self.__is_connecting = True
            is_pending = endpoint.state == "connecting" or not (is_repeated or endpoint.is_unix)
            if is_pending and not (self.__timeout or endpoint.is_blocking):
                raise os_error(EALREADY if is_repeated else EINPROGRESS)
            if endpoint.state == "connecting":
                self.__call(endpoint, POLLOUT, 0, bool)
            self.__is_connecting = False
            endpoint.finish_connect()

    def connect_ex(self, address: Any, /) -> int:
        try:
            Socket.connect(self, address)
        except _socket.gaierror:
            raise
        except OSError as error:
            return error.errno or EAGAIN
        return 0

    def shutdown(self, how: int, /) -> None:
        if how not in range(3):
            raise os_error(EINVAL)
        _endpoint_of(self.__descriptor).shutdown(how)

    # --- receiving

    def recv(self, size: int, flags: int = 0, /) -> bytes:
        return self.__receive(size, flags)[0] if size else b""

    def recvfrom(self, size: int, flags: int = 0, /) -> tuple[bytes, Any]:
        return self.__receive(size, flags)[:2]

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return Socket.recvfrom_into(self, buffer, nbytes, flags)[0] if nbytes or memoryview(buffer).nbytes else 0

    def recvfrom_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> tuple[int, Any]:
        if nbytes > (capacity := memoryview(buffer).nbytes):
            raise ValueError("buffer too small for requested bytes")
        data, sender, full_size = self.__receive(nbytes or capacity, flags)
        scatter(data, [buffer])
        return full_size if flags & MSG_TRUNC else len(data), sender

    def recvmsg(self, size: int, _: int = 0, flags: int = 0, /) -> tuple[bytes, list[Any], int, Any]:
        data, sender, full_size = self.__receive(size, flags)
        return data, [], MSG_TRUNC if full_size > size else 0, sender

    def recvmsg_into(self, buffers: Iterable[Any], _: int = 0, flags: int = 0, /) -> tuple[Any, ...]:
        buffers = list(buffers)
        data, *rest = Socket.recvmsg(self, capacity_of(buffers), 0, flags)
        return scatter(data, buffers), *rest

    def __receive(self, size: int, flags: int) -> tuple[bytes, Any, int]:
        if size < 0:
            raise ValueError("negative buffersize in recv")
        endpoint = _endpoint_of(self.__descriptor)
        endpoint.check_transfer(POLLIN)
        if not (
            flags & (MSG_WAITALL | MSG_DONTWAIT) == MSG_WAITALL
            and endpoint.is_blocking
            and endpoint.kind == SOCK_STREAM
        ):
            return self.__call(endpoint, POLLIN, flags, endpoint.receive, size, flags)
        if flags & MSG_PEEK:
            wait(lambda: endpoint.available() >= size or endpoint.ready & POLLRDHUP)
            return endpoint.receive(size, flags)
        data = part = self.__receive(size, 0)[0]
        with suppress(OSError):
            while part and len(data) < size:
                data += (part := self.__receive(size - len(data), 0)[0])
        return data, None, len(data)

    # --- sending

    def send(self, data: Any, flags: int = 0, /) -> int:
        return self.__send(data, flags, None)

    def sendall(self, data: Any, flags: int = 0, /) -> None:
        started_ns = step()
        with memoryview(data).cast("B") as view:
            sent = self.__send(view, flags, None)
            while sent < len(view):
                endpoint, elapsed_s = _endpoint_of(self.__descriptor), (step() - started_ns) / 1e9
                sent += self.__call(endpoint, POLLOUT, flags, endpoint.put, view[sent:], elapsed_s=elapsed_s)

    def sendto(self, data: Any, second: Any, third: Any = None, /) -> int:
        return self.__send(data, 0, second) if third is None else self.__send(data, second, third)

    def sendmsg(
        self, buffers: Iterable[Any], ancillary: Iterable[Any] = (), flags: int = 0, address: Any = None, /
    ) -> int:
        if list(ancillary):
            refuse("socket.sendmsg with ancillary data", "send plain data")
        return self.__send(b"".join(buffers), flags, address)

    def __send(self, data: Any, flags: int, address: Any) -> int:
        endpoint = _endpoint_of(self.__descriptor)
        endpoint.check_transfer(POLLOUT)
        target = None if address is None else endpoint.parse(address)
        with memoryview(data).cast("B") as view:
            sent = self.__call(endpoint, POLLOUT, flags, endpoint.put, view, target)
            while sent < len(view) and endpoint.is_blocking and endpoint.references:
                try:
                    sent += self.__call(endpoint, POLLOUT, flags, endpoint.put, view[sent:])
                except BlockingIOError:
                    break
        return sent

    def __stream(self) -> Stream:
        if not isinstance(endpoint := _endpoint_of(self.__descriptor), Stream):
            raise os_error(EOPNOTSUPP)
        return endpoint

    def __call(
        self,
        endpoint: Endpoint,
        event: int,
        flags: int,
        action: Callable[..., T],
        *arguments: Any,
        elapsed_s: float = 0,
    ) -> T:
        """Call `action` when the socket is ready, waiting for as long as its mode allows."""
        if flags & MSG_OOB:
            refuse("out-of-band data (MSG_OOB)", "send it in the stream")
        if self.__timeout:
            with suppress(BlockingIOError):
                return endpoint.when_ready(event, self.__timeout - elapsed_s, action, *arguments)
            raise TimeoutError("timed out")
        timeout_s = None
        if not endpoint.is_blocking or flags & MSG_DONTWAIT:
            timeout_s = 0
        elif limit := endpoint.options.get((SOL_SOCKET, SO_RCVTIMEO if event == POLLIN else SO_SNDTIMEO)):
            seconds, microseconds = struct.unpack("ll", limit)
            timeout_s = seconds + microseconds / 1e6 or None
        return endpoint.when_ready(event, timeout_s, action, *arguments)


def _socketpair(family: int = AF_UNIX, kind: int = SOCK_STREAM, proto: int = 0, /) -> tuple[Socket, Socket]:
    if family != AF_UNIX:
        raise os_error(EOPNOTSUPP)
    one, other = Socket(family, kind, proto), Socket(family, kind, proto)
    _endpoint_of(one.fileno()).pair(_endpoint_of(other.fileno()))
    return one, other


def install() -> None:
    patch(_socket, socket=Socket, SocketType=Socket, socketpair=_socketpair, dup=duplicate, close=close)
    for name in ("socket", "ssl"):  # they derive classes from it
        if name in sys.modules:
            reload(sys.modules[name])
    patch(import_module("socket"), io=SimpleNamespace(**vars(io) | BUFFERED))
