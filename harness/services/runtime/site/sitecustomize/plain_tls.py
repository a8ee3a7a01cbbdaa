"""Lets Python programs reach a stand-in at an `https://` URL. Their TLS objects then pass the data on as it is.

A real handshake differs in every run, and would hide the requests from the account.
"""

from __future__ import annotations

import socket
import ssl
import warnings
import weakref
from collections.abc import Callable, Collection
from typing import Any


class _Session:
    """Takes the place of OpenSSL's connection, `_ssl._SSLSocket`. `owner` is its `SSLSocket` or `SSLObject`."""

    server_side = session_reused = False
    session = None

    def __init__(self, context: ssl.SSLContext, server_hostname: str, owner: object, *buffers: ssl.MemoryBIO) -> None:
        self.context = context
        self.server_hostname = server_hostname
        self._owner: Callable[[], Any] = weakref.ref(owner)  # a cycle would keep a dropped socket open
        self._buffers = buffers

    def read(self, size: int, buffer: Any = None) -> bytes | int:
        if buffer is None:
            return self._receive(size)
        view = memoryview(buffer).cast("B")
        data = self._receive(min(size, len(view)) or len(view))
        view[: len(data)] = data
        return len(data)

    def _receive(self, size: int) -> bytes:
        if not self._buffers:
            try:
                return socket.socket.recv(self._owner(), size)
            except BlockingIOError:
                pass
        elif self._buffers[0].pending or self._buffers[0].eof:
            return self._buffers[0].read(size)
        raise ssl.SSLWantReadError(ssl.SSL_ERROR_WANT_READ, "The operation did not complete (read)")

    def write(self, data: Any) -> int:
        if self._buffers:
            return self._buffers[1].write(data)
        try:
            return socket.socket.send(self._owner(), data)
        except BlockingIOError:
            raise ssl.SSLWantWriteError(ssl.SSL_ERROR_WANT_WRITE, "The operation did not complete (write)") from None

    def pending(self) -> int:
        return 0

    def shutdown(self) -> object:
        return self._owner()

    def getpeercert(self, is_binary: object = False) -> object:  # noqa: FBT002  # `ssl` passes it by position
        return b"" if is_binary else {"subjectAltName": (("DNS", self.server_hostname),)}

    def version(self) -> str:
        return "TLSv1.3"

    def _omit(self, *_: object) -> None:
        """Negotiate nothing, so that a client falls back to HTTP/1.1."""

    do_handshake = selected_alpn_protocol = cipher = shared_ciphers = compression = get_channel_binding = _omit


def skip_handshakes(hosts: Collection[str]) -> None:
    """Use no TLS on connections to these host names."""
    contexts: Any = ssl.SSLContext
    wrap_socket = contexts._wrap_socket
    wrap_buffers = contexts._wrap_bio

    def is_plain(host: str | None) -> bool:
        return host is not None and host.lower().removesuffix(".") in hosts

    def open_socket(context: ssl.SSLContext, connection: object, is_server: bool, host: Any, **options: Any) -> object:  # noqa: FBT001  # as above
        if is_plain(host):
            return _Session(context, host, connection)
        return wrap_socket(context, connection, is_server, host, **options)

    def open_buffers(context: ssl.SSLContext, *buffers: ssl.MemoryBIO, **options: Any) -> object:
        if is_plain(options["server_hostname"]):
            return _Session(context, options["server_hostname"], options["owner"], *buffers)
        return wrap_buffers(context, *buffers, **options)

    contexts._wrap_socket = open_socket
    contexts._wrap_bio = open_buffers
    warnings.filterwarnings("ignore", "System time is way off")  # urllib3 doubts the simulated date
