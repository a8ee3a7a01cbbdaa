"""The proxy on the links between servers: it carries TCP, each direction for itself, past whatever obstacles are in force."""

from __future__ import annotations

import asyncio
import socket
import struct
import threading
import time
from collections.abc import Awaitable, Callable, Collection, Coroutine
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

HOST: Final = "127.0.0.1"
PIECE: Final = 16_384
PIECES_MAX: Final = 256
"""So many pieces of at most so many bytes wait in one direction; then the sender has to."""

Links: TypeAlias = frozenset[tuple[str, str]]
"""Each from a sender to a receiver."""

Callers: TypeAlias = Callable[[int, int], Collection[str]]
"""The nodes that may have connected from one port to another."""


@dataclass(eq=False)
class Obstacle:
    """What a fault does to links.

    Attributes:
        links: those that it is on.
        detain: told a piece and when it was sent, it returns when that may go on; None: when the obstacle is gone.
        drops: whether what it has detained is lost. No stream goes on with a gap, so its connection is reset then.
        resets: whether connections are reset, those that stand and new ones.
        met: whether anything has come to it.
        detained: a task for each piece that waits.
    """

    links: Links
    detain: Callable[[bytes, float], Awaitable[None]] | None = None
    drops: bool = False
    resets: bool = False
    met: bool = False
    detained: set[asyncio.Future[None]] = field(default_factory=set)


class LinkProxy:
    """All links of a cluster, served by one thread."""

    def __init__(self) -> None:
        self._obstacles: list[Obstacle] = []
        self._connections: dict[asyncio.Task[None], Links] = {}
        self._listeners: list[socket.socket] = []
        self._loop = asyncio.SelectorEventLoop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="upheld proxy", daemon=True)
        self._thread.start()

    def listen(self, node: str, port: int, callers: Callers) -> int:
        """A new port that leads to that port of a node."""
        listener = socket.create_server((HOST, 0), backlog=1024)
        listener.setblocking(False)
        self._listeners.append(listener)
        own: int = listener.getsockname()[1]

        def accept() -> None:
            with suppress(OSError):  # it has gone again
                near, (_, source) = listener.accept()
                links = frozenset((caller, node) for caller in callers(source, own))
                task = self._loop.create_task(self._serve(near, port, links))
                self._connections[task] = links
                task.add_done_callback(self._connections.pop)
                task.add_done_callback(lambda _: near.close())  # also where it never began

        self._loop.call_soon_threadsafe(self._loop.add_reader, listener, accept)
        return own

    def obstruct(self, obstacle: Obstacle) -> Callable[[], bool]:
        """Put it in force. What it answers takes it away, and tells whether anything has met with it."""

        async def begin() -> None:
            self._obstacles.append(obstacle)
            hit = [task for task, links in self._connections.items() if obstacle.resets and links & obstacle.links]
            obstacle.met = bool(hit)
            await _cancel(hit)

        async def end() -> None:
            self._obstacles.remove(obstacle)
            await _cancel(list(obstacle.detained))

        def undo() -> bool:
            self._do(end())
            return obstacle.met

        self._do(begin())
        return undo

    def close(self) -> None:
        """Close all ports and connections."""

        async def end() -> None:
            for listener in self._listeners:
                self._loop.remove_reader(listener)
                listener.close()
            await _cancel(list(self._connections))

        self._do(end())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _do(self, work: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self._loop).result()

    async def _serve(self, near: socket.socket, port: int, forth: Links) -> None:
        """One connection; unless both sides close it, both see it reset."""
        back = frozenset((receiver, sender) for sender, receiver in forth)
        with socket.socket() as far:
            for end in (near, far):
                end.setblocking(False)
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                _on_close(end, reset=True)
            try:
                await self._pass(forth, b"", time.monotonic())
                await self._loop.sock_connect(far, (HOST, port))
                async with asyncio.TaskGroup() as tasks:
                    for source, sink, links in ((near, far, forth), (far, near, back)):
                        pieces: asyncio.Queue[tuple[bytes | None, float]] = asyncio.Queue(PIECES_MAX)
                        reading = tasks.create_task(self._read(source, pieces))
                        tasks.create_task(self._write(pieces, sink, links)).add_done_callback(reading.cancel)
                for end in (near, far):
                    _on_close(end, reset=False)
            except* OSError:
                pass

    async def _read(self, source: socket.socket, pieces: asyncio.Queue[tuple[bytes | None, float]]) -> None:
        """The end of a stream is an empty piece, and a reset is None: neither gets through a cut."""
        while True:
            try:
                piece = await self._loop.sock_recv(source, PIECE)
            except OSError:
                piece = None
            await pieces.put((piece, time.monotonic()))
            if not piece:
                return

    async def _write(
        self, pieces: asyncio.Queue[tuple[bytes | None, float]], sink: socket.socket, links: Links
    ) -> None:
        while True:
            piece, sent = await pieces.get()
            await self._pass(links, piece or b"", sent)
            if piece is None:
                raise ConnectionResetError
            try:
                if not piece:
                    sink.shutdown(socket.SHUT_WR)
                    return
                await self._loop.sock_sendall(sink, piece)
            except OSError:  # the other direction brings the news
                return

    async def _pass(self, links: Links, piece: bytes, sent: float) -> None:
        """Get past each obstacle, also those that come meanwhile."""
        passed: list[Obstacle] = []
        while obstacle := next((each for each in self._obstacles if each.links & links and each not in passed), None):
            passed.append(obstacle)
            obstacle.met = True
            if not obstacle.resets:
                wait = asyncio.ensure_future(obstacle.detain(piece, sent) if obstacle.detain else asyncio.Future())
                obstacle.detained.add(wait)
                wait.add_done_callback(obstacle.detained.discard)
                await asyncio.gather(wait, return_exceptions=True)
            if obstacle.resets or obstacle.drops:
                raise ConnectionResetError


async def _cancel(tasks: Collection[asyncio.Future[None]]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


def _on_close(end: socket.socket, *, reset: bool) -> None:
    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", reset, 0))
