"""A client's connection to one address, with reconnect backoff.

After a failed attempt, a subchannel keeps trying, and stays in TRANSIENT_FAILURE until it succeeds. After the loss of an
established connection, it is IDLE until the next call.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from itertools import count
from random import SystemRandom
from typing import Any, Final

from grpc import ChannelConnectivity, StatusCode

from .io_thread import io_loop
from .options import resolve
from .wire import Call, Connection, EncodedMetadata, Status

BACKOFF_FACTOR: Final = 1.6
BACKOFF_JITTER: Final = 0.2
BACKOFF_MIN_MS: Final = 100


class ClientCall(Call):
    """A call that this machine makes."""

    waits_for_ready = False


class ClientConnection(Connection):
    """Sends calls to a server. It is retired when it takes no further calls."""

    def __init__(self, options: dict[str, Any]) -> None:
        super().__init__(options)
        self.handshake_ended = asyncio.Event()
        self.is_retired = False
        self.on_retired: Callable[[], object] = tuple
        self._numbers = count(1)

    def start(self, call: ClientCall) -> None:
        if error := self.find_size_error(call.request, "send"):
            call.end(error)
            return
        number = next(self._numbers)
        self.calls[number] = call
        call.on_end.append(lambda: self._cancel(number))
        remaining_s = call.time_remaining()
        self.send("call", number, call.method, remaining_s and round(remaining_s, 6), call.metadata, body=call.request)

    def _cancel(self, number: int) -> None:
        if self.calls.pop(number, None):
            self.send("cancel", number)

    def on_hello(self, _: bytes) -> None:
        self.handshake_ended.set()

    def on_headers(self, _: bytes, number: int, metadata: EncodedMetadata) -> None:
        if call := self.calls.get(number):
            call.headers = metadata

    def on_status(self, body: bytes, number: int, code: str, details: str, metadata: EncodedMetadata) -> None:
        if call := self.calls.pop(number, None):
            call.end(self.find_size_error(body, "receive") or Status(StatusCode[code], details, metadata, body))

    def on_goaway(self, _: bytes) -> None:
        self._retire()

    def connection_lost(self, error: Exception | None) -> None:
        self._retire()
        super().connection_lost(error)

    def _retire(self) -> None:
        if not self.is_retired:
            self.is_retired = True
            self.handshake_ended.set()
            self.on_retired()


class Subchannel:
    """Connects on demand, and calls its `watchers` when its state changes. It has a connection while it is READY."""

    def __init__(self, address: tuple[str, str], options: dict[str, Any]) -> None:
        self.state = ChannelConnectivity.IDLE
        self.connection: ClientConnection | None = None
        self.last_error = ""
        self.watchers: list[Callable[[], object]] = []
        self._address = address
        self._options = options
        self._task: asyncio.Task[None] | None = None

    def connect(self) -> None:
        if self.state is ChannelConnectivity.IDLE:
            self._task = io_loop().create_task(self._connect_with_backoff())
            self._enter(ChannelConnectivity.CONNECTING)

    def close(self) -> None:
        if self._task:
            self._task.cancel()
        if self.connection:
            self.connection.transport.close()

    def _enter(self, state: ChannelConnectivity, connection: ClientConnection | None = None) -> None:
        self.state = state
        self.connection = connection
        for watcher in list(self.watchers):
            watcher()

    def _seconds(self, name: str) -> float:
        return float(max(self._options[f"grpc.{name}_reconnect_backoff_ms"], BACKOFF_MIN_MS) / 1000)

    async def _connect_with_backoff(self) -> None:
        backoff_s = self._seconds("initial")
        while True:
            # This generator follows the machine's seed, whatever the program does with `random`.
            delay_s = backoff_s * SystemRandom().uniform(1 - BACKOFF_JITTER, 1 + BACKOFF_JITTER)
            next_attempt = io_loop().time() + delay_s
            try:
                async with asyncio.timeout(max(delay_s, self._seconds("min"))):
                    connection = await self._open()
                break
            except (OSError, OverflowError) as error:
                self.last_error = f"{':'.join(self._address)}: {type(error).__name__}"
            self._enter(ChannelConnectivity.TRANSIENT_FAILURE)
            await asyncio.sleep(next_attempt - io_loop().time())
            backoff_s = min(backoff_s * BACKOFF_FACTOR, self._seconds("max"))
        connection.on_retired = lambda: self._enter(ChannelConnectivity.IDLE)
        self._enter(ChannelConnectivity.READY, connection)

    async def _open(self) -> ClientConnection:
        host, port = resolve(*self._address, is_server=False)
        transport, connection = await io_loop().create_connection(lambda: ClientConnection(self._options), host, port)
        try:
            await connection.handshake_ended.wait()
        except asyncio.CancelledError:
            transport.close()
            raise
        if connection.is_retired:
            raise ConnectionResetError
        return connection
