"""The HTTP server of a node whose program is a function of the user, which stands in for an outside service."""

from __future__ import annotations

import json
import socket
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Any, Final, NamedTuple

from ...commands.addresses import ALL_PORTS
from ...commands.description import ClusterDescription
from ..description.layout import Layout
from ..machine import Machine
from ..observed import Request
from .core.errors import describe, report_assertion, scrub
from .core.link import LINK
from .network.names import hosts

WEB_PORTS: Final = (80, 443)
TLS_HANDSHAKE: Final = b"\x16"
WITHOUT_BODY: Final = frozenset({HTTPStatus.NO_CONTENT, HTTPStatus.NOT_MODIFIED})


class _Reply(NamedTuple):
    status: int
    body: bytes
    headers: Mapping[str, str]


def serve(cluster: ClusterDescription, addresses: object, machine: Machine) -> None:
    """Start a thread for each port on which this stand-in may be called."""
    layout = Layout(cluster, addresses, machine.nodes)
    ports = {*WEB_PORTS, layout.port(machine.name)}
    ports.update(port for (_, port), node in layout.owners.items() if node == machine.name)
    if container := cluster.container_of(machine.name):
        ports.update(container.ports)
    handler = partial(_Handler, cluster.stand_ins[machine.name], cluster.format_command(machine.name), threading.Lock())
    for port in sorted(ports - {ALL_PORTS}):
        threading.Thread(target=_Server(("", port), handler).accept_forever).start()


class _Server(ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = socket.SOMAXCONN

    def accept_forever(self) -> None:
        while True:  # `serve_forever` would wake the machine twice a second
            self.handle_request()


class _WholeReader:
    """Raises `EOFError` at the end of a stream, where `http.server` would accept a request that is cut short."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream
        self.close = stream.close

    def read(self, size: int) -> bytes:
        data: bytes = self._stream.read(size)
        if len(data) < size:
            raise EOFError
        return data

    def readline(self, size: int = -1) -> bytes:
        line: bytes = self._stream.readline(size)
        if not line.endswith(b"\n") and len(line) != size:
            raise EOFError
        return line


class _Handler(BaseHTTPRequestHandler):
    """Serves one connection. `title` names the function in messages, and the lock serializes its calls."""

    protocol_version = "HTTP/1.1"
    rfile: Any

    def __init__(
        self, function: Callable[[Request], object], title: str, lock: threading.Lock, *arguments: Any
    ) -> None:
        self._function = function
        self._title = title
        self._lock = lock
        super().__init__(*arguments)

    def handle(self) -> None:
        self.rfile = _WholeReader(self.rfile)
        with suppress(OSError, EOFError):  # the client or a fault has ended the connection
            if self.connection.recv(1, socket.MSG_PEEK) == TLS_HANDSHAKE:
                client = hosts()[self.client_address[0]]
                LINK.end("refused", f"{self._title} has no TLS for the program of {client}; give that an http:// URL")
            super().handle()

    def log_message(self, *_: Any, **__: Any) -> None:
        """Print nothing, since the account shows each request."""

    def _answer(self) -> None:
        try:
            fields = self.command, self.path, self.headers.items(), self._read_body()
        except ValueError:
            self.send_error(HTTPStatus.BAD_REQUEST, "Invalid length")
            return
        with self._lock:
            reply = self._call(Request(*fields))
            LINK.emit("served", reply.status, reply.body, *fields)
        self.send_response(reply.status)
        for name, value in reply.headers.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(reply.body)

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = _answer  # noqa: N815  # as in `http.server`

    def _read_body(self) -> bytes:
        if "chunked" not in self.headers.get("Transfer-Encoding", "").lower():
            return bytes(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        body = bytearray()
        while size := int(self.rfile.readline().partition(b";")[0], 16):
            body += self.rfile.read(size)
            self.rfile.readline()
        while self.rfile.readline().strip():  # trailers
            pass
        return bytes(body)

    def _call(self, request: Request) -> _Reply:
        occasion = f"for {request.method} {request.path:.80}"
        try:
            result = self._function(request)
        except BaseException as error:  # noqa: BLE001  # a status of 500 would hide the mistake
            if report_assertion(error, f"in {self._title}"):
                return _encode((HTTPStatus.INTERNAL_SERVER_ERROR, ""))
            kind, message, location = describe(error)
            problem = f"{location}: {self._title} raised {kind} {occasion}: {message}".removesuffix(": ")
            LINK.end("refused", f"{problem}; return a status such as `(400, {{}})`, or use `assert` for a violation")
        try:
            return _encode(result)
        except TypeError, ValueError:
            problem = f"{self._title} returned {scrub(repr(result)):.60} {occasion}"
            advice = "return a JSON value, text or bytes, `(status, body)` or `(status, body, headers)`"
            LINK.end("refused", f"{problem}; {advice}")


def _encode(result: object) -> _Reply:
    """Return the reply that a function's result stands for, or raise `TypeError` or `ValueError`."""
    parts: Any = result if isinstance(result, tuple) else (HTTPStatus.OK, result)
    status, body, given = (*parts, {}) if len(parts) == 2 else parts
    if not isinstance(status, int) or not 200 <= status < 600:
        raise ValueError(status)
    if status in WITHOUT_BODY:
        data, kind = b"", "text/plain"
    elif isinstance(body, bytes | bytearray):
        data, kind = bytes(body), "application/octet-stream"
    elif isinstance(body, str):
        data, kind = body.encode(), "text/plain; charset=utf-8"
    else:
        data, kind = json.dumps(body).encode(), "application/json"
    headers = {"Content-Type": kind}
    headers.update((str(name).title(), str(value)) for name, value in dict(given).items())
    headers["Content-Length"] = str(len(data))
    "".join([*headers, *headers.values()]).encode("latin-1")  # as `http.server` will
    return _Reply(int(status), data, headers)
