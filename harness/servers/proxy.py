"""The TCP proxy between servers. It forwards each direction separately, and applies the active network faults."""

from __future__ import annotations

import asyncio
import socket
import struct
import threading
import time
from collections.abc import Awaitable, Callable, Collection, Coroutine
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from typing import Any, Final, TypeAlias

from .network import Links

HOST: Final = "127.0.0.1"
CHUNK_BYTES: Final = 16_384
CHUNKS_MAX: Final = 256
"""The maximum number of chunks buffered in one direction. After that the sender blocks."""

TICK_S: Final = 0.1
"""The interval at which the proxy measures how late it is."""

Callers: TypeAlias = Callable[[int, int], Collection[str]]
"""Given the source and destination ports of a connection, returns the nodes that may have opened it."""

LazyLinks: TypeAlias = Callable[[], Links]
"""Returns the links that a connection may belong to. Finding the caller takes time, so it waits for the first fault."""


@dataclass(eq=False)
class LinkFault:
    """The effect of a fault on links.

    Attributes:
        links: The affected links.
        detain: Called with a chunk and its send time; returns when the chunk may pass. If None, chunks wait until the
            fault ends.
        drops: Whether detained chunks are lost. A TCP stream cannot have gaps, so the connection is then reset.
        resets: Whether existing and new connections are reset.
        fired: Whether any traffic was affected.
        detained: A task for each waiting chunk.
    """

    links: Links
    detain: Callable[[bytes, float], Awaitable[None]] | None = None
    drops: bool = False
    resets: bool = False
    fired: bool = False
    detained: set[asyncio.Future[None]] = field(default_factory=set)


class LinkProxy:
    """All links of a cluster, served by one thread.

    Attributes:
        lag_s: The longest time by which the thread was late while it carried connections.
    """

    def __init__(self) -> None:
        self.lag_s = 0.0
        self._faults: list[LinkFault] = []
        self._connections: dict[asyncio.Task[None], LazyLinks] = {}
        self._listeners: list[socket.socket] = []
        self._loop = asyncio.SelectorEventLoop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="upheld proxy", daemon=True)
        self._loop.call_soon(self._measure_lag, self._loop.time())
        self._thread.start()

    def _measure_lag(self, due: float) -> None:
        now = self._loop.time()
        self.lag_s = max(self.lag_s, now - due if self._connections else 0)
        self._loop.call_at(now + TICK_S, self._measure_lag, now + TICK_S)

    def listen(self, node: str, port: int, callers: Callers) -> int:
        """Open a proxy port that forwards to `port` of `node`, and return its number."""
        listener = socket.create_server((HOST, 0), backlog=1024)
        listener.setblocking(False)
        self._listeners.append(listener)
        proxy_port: int = listener.getsockname()[1]

        def accept() -> None:
            with suppress(OSError):  # the caller has already disconnected
                client_socket, (_, source) = listener.accept()
                links = cache(lambda: frozenset((caller, node) for caller in callers(source, proxy_port)))
                task = self._loop.create_task(self._serve(client_socket, port, links))
                self._connections[task] = links
                task.add_done_callback(self._connections.pop)
                task.add_done_callback(lambda _: client_socket.close())  # even if the task never started

        self._loop.call_soon_threadsafe(self._loop.add_reader, listener, accept)
        return proxy_port

    def inject(self, fault: LinkFault) -> Callable[[], bool]:
        """Activate a link fault. Return a function that deactivates it and reports whether it affected any traffic."""

        async def begin() -> None:
            self._faults.append(fault)
            affected = [task for task, links in self._connections.items() if links() & fault.links and fault.resets]
            fault.fired = bool(affected)
            await _cancel(affected)

        async def end() -> None:
            self._faults.remove(fault)
            await _cancel(list(fault.detained))

        def undo() -> bool:
            self._run_in_loop(end())
            return fault.fired

        self._run_in_loop(begin())
        return undo

    def close(self) -> None:
        """Close all ports and connections."""

        async def end() -> None:
            for listener in self._listeners:
                self._loop.remove_reader(listener)
                listener.close()
            await _cancel(list(self._connections))

        self._run_in_loop(end())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _run_in_loop(self, work: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self._loop).result()

    async def _serve(self, client_socket: socket.socket, port: int, forward: LazyLinks) -> None:
        """Forward one connection. Unless both sides close it normally, both see a reset."""
        backward = cache(lambda: frozenset((receiver, sender) for sender, receiver in forward()))
        with socket.socket() as server_socket:
            for end in (client_socket, server_socket):
                end.setblocking(False)
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                _on_close(end, reset=True)
            try:
                await self._apply_faults(forward, b"", time.monotonic())
                await self._loop.sock_connect(server_socket, (HOST, port))
                async with asyncio.TaskGroup() as tasks:
                    for source, sink, links in (
                        (client_socket, server_socket, forward),
                        (server_socket, client_socket, backward),
                    ):
                        chunks: asyncio.Queue[tuple[bytes | None, float]] = asyncio.Queue(CHUNKS_MAX)
                        reading = tasks.create_task(self._read(source, chunks))
                        tasks.create_task(self._write(chunks, sink, links)).add_done_callback(reading.cancel)
                for end in (client_socket, server_socket):
                    _on_close(end, reset=False)
            except* OSError:
                pass

    async def _read(self, source: socket.socket, chunks: asyncio.Queue[tuple[bytes | None, float]]) -> None:
        """Queue the chunks from `source`. End of stream is b"" and a reset is None; neither crosses a partition."""
        while True:
            try:
                chunk = await self._loop.sock_recv(source, CHUNK_BYTES)
            except OSError:
                chunk = None
            await chunks.put((chunk, time.monotonic()))
            if not chunk:
                return

    async def _write(
        self, chunks: asyncio.Queue[tuple[bytes | None, float]], sink: socket.socket, links: LazyLinks
    ) -> None:
        while True:
            chunk, sent = await chunks.get()
            await self._apply_faults(links, chunk or b"", sent)
            if chunk is None:
                raise ConnectionResetError
            try:
                if not chunk:
                    sink.shutdown(socket.SHUT_WR)
                    return
                await self._loop.sock_sendall(sink, chunk)
            except OSError:  # the other direction reports the failure
                return

    async def _apply_faults(self, links: LazyLinks, chunk: bytes, sent: float) -> None:
        """Wait for each link fault in turn, including those activated in the meantime."""
        passed: list[LinkFault] = []
        while fault := next((each for each in self._faults if each.links & links() and each not in passed), None):
            passed.append(fault)
            fault.fired = True
            if not fault.resets:
                wait = asyncio.ensure_future(fault.detain(chunk, sent) if fault.detain else asyncio.Future())
                fault.detained.add(wait)
                wait.add_done_callback(fault.detained.discard)
                await asyncio.gather(wait, return_exceptions=True)
            if fault.resets or fault.drops:
                raise ConnectionResetError


async def _cancel(tasks: Collection[asyncio.Future[None]]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


def _on_close(end: socket.socket, *, reset: bool) -> None:
    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", reset, 0))
