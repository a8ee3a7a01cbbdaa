"""The core of a server, which accepts connections and calls, sends their outcomes, and stops."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable
from typing import Any

from grpc import StatusCode

from .io_thread import io_loop
from .wire import Call, Connection, EncodedMetadata, Status


class ServerCall(Call):
    """A call that this machine has received."""

    connection: ServerConnection
    number: int


class ServerConnection(Connection):
    """Receives the calls of one client."""

    def __init__(self, server: Server, peer: str) -> None:
        super().__init__(server.options)
        self.peer = peer
        self._server = server

    def connection_made(self, transport: Any) -> None:
        super().connection_made(transport)
        self._server.connections.append(self)
        self.close_if_drained()

    def connection_lost(self, error: Exception | None) -> None:
        super().connection_lost(error)
        self._server.connections.remove(self)
        self._server.finish_if_drained()

    def on_hello(self, _: bytes) -> None:
        pass

    def on_call(
        self, body: bytes, number: int, method: str, timeout_s: float | None, metadata: EncodedMetadata
    ) -> None:
        call = self.calls[number] = ServerCall(method, timeout_s, metadata, body)
        call.connection = self
        call.number = number
        call.on_end.append(lambda: self._reply(number))
        if self._server.is_stopping:
            call.end(Status(StatusCode.UNAVAILABLE, "The server is stopping"))
        elif error := self.find_size_error(body, "receive"):
            call.end(error)
        else:
            self._server.on_call(call)
            call.enforce_deadline()

    def on_cancel(self, _: bytes, number: int) -> None:
        if call := self.calls.pop(number, None):
            call.end(Status(StatusCode.CANCELLED))

    def _reply(self, number: int) -> None:
        if call := self.calls.pop(number, None):
            status = self.find_size_error(call.status.body, "send") or call.status
            self.send("status", number, status.code.name, status.details, status.metadata, body=status.body)
        self.close_if_drained()

    def close_if_drained(self) -> None:
        if self._server.is_stopping and not self.calls:
            self.transport.close()


class Server:
    """Passes each call to `on_call`, and calls `on_stopped` when it has stopped and all connections are closed."""

    on_call: Callable[[ServerCall], object]
    on_stopped: Callable[[], object]

    def __init__(self, options: dict[str, Any]) -> None:
        self.options = options
        self.listeners: list[socket.socket] = []
        self.connections: list[ServerConnection] = []
        self.is_stopping = False

    def start(self) -> None:
        for listener in self.listeners:
            io_loop().add_reader(listener, self._accept, listener)

    def _accept(self, listener: socket.socket) -> None:
        accepted, (host, port) = listener.accept()
        connection = ServerConnection(self, f"ipv4:{host}:{port}")
        asyncio.create_task(io_loop().connect_accepted_socket(lambda: connection, accepted))  # noqa: RUF006  # it waits for no I/O

    def stop(self, grace_s: float | None) -> None:
        """Take no more calls, and cancel those that outlast the grace period. None lets them all finish."""
        self.is_stopping = True
        while self.listeners:
            listener = self.listeners.pop()
            io_loop().remove_reader(listener)
            listener.close()
        for connection in self.connections:
            connection.send("goaway")
            connection.close_if_drained()
        if grace_s is not None:
            io_loop().call_later(grace_s, self._cancel_calls)
        self.finish_if_drained()

    def _cancel_calls(self) -> None:
        for connection in self.connections:
            for call in list(connection.calls.values()):
                call.end(Status(StatusCode.UNAVAILABLE, "Cancelling all calls"))
            connection.transport.abort()

    def finish_if_drained(self) -> None:
        if self.is_stopping and not self.connections:
            self.on_stopped()
