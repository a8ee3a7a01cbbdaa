"""The journal, transport and command line that the two replicated stores share.

Clients and peers send JSON lines to the same port. A peer's message has a "kind", and a client's request has none.
Peers are trusted. Disk writes block the event loop, so no other task can observe a change before it is durable.
"""

import argparse
import asyncio
import contextlib
import json
import os
import sys
import zlib
from collections.abc import Awaitable, Callable, Collection, Coroutine, Iterable, Iterator
from pathlib import Path
from typing import Any, TypeVar

Message = dict[str, Any]
Handler = Callable[[Message], Awaitable[Message]]
T = TypeVar("T")

NODES = 3
PEER_TIMEOUT = 1.0
REQUEST_BYTES_MAX = 2**16
LINE_BYTES_MAX = 2**26

_tasks: set[asyncio.Task[Any]] = set()


def spawn(coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    """Start a task, and protect it from garbage collection until it ends."""
    task = asyncio.create_task(coroutine)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


def encode(message: Message) -> bytes:
    """Return `message` as one line of JSON."""
    return json.dumps(message).encode() + b"\n"


def canonicalize(scalar: object) -> str:
    """Return a text that identifies a JSON scalar: 1 equals 1.0, but differs from true and from "1"."""
    if isinstance(scalar, float) and scalar.is_integer():
        scalar = int(scalar)
    return json.dumps(scalar)


@contextlib.contextmanager
def _exit_on_disk_error() -> Iterator[None]:
    """End the process if a disk operation fails, because the contents of the file are then unknown."""
    try:
        yield
    except OSError as error:
        sys.exit(f"cannot write the journal: {error}")


class Journal:
    """An append-only file of checksummed records. It is never compacted."""

    def __init__(self, directory: Path) -> None:
        """Open the journal in `directory`, and make its name durable."""
        directory.mkdir(parents=True, exist_ok=True)
        self.path = directory.absolute() / "journal"
        self.file = self.path.open("ab")
        # An earlier process may have created any of these directories and crashed before syncing it.
        for parent in self.path.parents:
            if not os.access(parent, os.R_OK | os.W_OK):
                break
            descriptor = os.open(parent, os.O_RDONLY)
            os.fsync(descriptor)
            os.close(descriptor)

    def recover(self, *, truncate: bool = True) -> list[Message]:
        """Return the records before the first damaged one, and remove the rest if `truncate` is set."""
        records = []
        length = 0
        for line in self.path.read_bytes().splitlines(keepends=True):
            checksum, _, body = line.partition(b" ")
            if not body.endswith(b"\n") or checksum != b"%08x" % zlib.crc32(body):
                break
            records.append(json.loads(body))
            length += len(line)
        if truncate:
            self.file.truncate(length)
        # After a process crash, the last record may exist only in the page cache.
        self.sync()
        return records

    def append(self, record: Message, *, sync: bool = True) -> None:
        """Write `record`, and make it durable if `sync` is set."""
        body = encode(record)
        with _exit_on_disk_error():
            self.file.write(b"%08x %s" % (zlib.crc32(body), body))
            self.file.flush()
        if sync:
            self.sync()

    def sync(self) -> None:
        """Make all records durable."""
        with _exit_on_disk_error():
            os.fsync(self.file.fileno())


class Peer:
    """A pool of connections to another node. A connection carries one call at a time."""

    def __init__(self, address: str) -> None:
        """Remember `address` without connecting to it."""
        self.host, _, port = address.rpartition(":")
        self.port = int(port)
        self.idle: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []

    async def call(self, message: Message, seconds: float = PEER_TIMEOUT) -> Message | None:
        """Send `message` at most once, and return the reply, or None if none arrives in time."""
        writer = None
        with contextlib.suppress(OSError, EOFError, ValueError):
            async with asyncio.timeout(seconds):
                reader, writer = await self._connect()
                writer.write(encode(message))
                await writer.drain()
                reply: Message = json.loads(await reader.readuntil())
            # A socket that dials an unused local port can connect to itself and read its own message.
            if "kind" not in reply:
                self.idle.append((reader, writer))
                return reply
        # A late reply must not reach the next call. The idle connections are probably broken, too.
        if writer is not None:
            writer.transport.abort()
        while self.idle:
            self.idle.pop()[1].close()
        return None

    async def _connect(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        while self.idle:
            reader, writer = self.idle.pop()
            if not reader.at_eof() and not writer.is_closing():
                return reader, writer
            writer.close()
        return await asyncio.open_connection(self.host, self.port, limit=LINE_BYTES_MAX)


def broadcast(peers: Iterable[Peer], message: Message) -> list[asyncio.Task[Message | None]]:
    """Call all `peers` concurrently, and return the calls. They continue even if nobody awaits them."""
    return [spawn(peer.call(message)) for peer in peers]


async def first_reply(
    calls: Iterable[asyncio.Task[Message | None]], accept: Callable[[Message], bool] = bool
) -> Message | None:
    """Return the first reply that `accept` approves, or None if all calls end without one."""
    for call in asyncio.as_completed(calls):
        reply = await call
        if reply is not None and accept(reply):
            return reply
    return None


def find_request_error(request: Message, actions: tuple[str, ...]) -> str | None:
    """Return the reason why a client's request is invalid, or None if it is valid."""
    if request.get("action") not in actions or "key" not in request:
        return f"a request needs a key and one of the actions {', '.join(actions)}"
    argument = request.get("argument")
    values = [argument]
    if request["action"] == "cas":
        match argument:
            case [old, new]:
                values = [old, new]
            case _:
                return "the argument of cas must be [old, new]"
    if any(isinstance(value, list | dict) for value in [request["key"], *values]):
        return "keys and values must be JSON scalars"
    if len(encode(request)) > REQUEST_BYTES_MAX:
        return f"a request must not exceed {REQUEST_BYTES_MAX} bytes"
    return None


async def listen(address: str, actions: tuple[str, ...], on_client: Handler, on_peer: Handler) -> asyncio.Server:
    """Start and return a server that answers the lines of each connection in order."""

    async def answer(line: bytes) -> Message:
        try:
            message = json.loads(line)
        except ValueError:
            message = None
        if not isinstance(message, dict):
            return {"refused": "a request must be a JSON object"}
        if "kind" in message:
            return await on_peer(message)
        if error := find_request_error(message, actions):
            return {"refused": error}
        return await on_client(message)

    async def converse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError, asyncio.LimitOverrunError):
            while True:
                writer.write(encode(await answer(await reader.readuntil())))
                await writer.drain()

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        spawn(converse(reader, writer))

    host, _, port = address.rpartition(":")
    return await asyncio.start_server(accept, host, int(port), limit=LINE_BYTES_MAX)


def parse_options(description: str, bugs: Collection[str]) -> argparse.Namespace:
    """Return the command-line options, with `peers` as a list."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--address", required=True, metavar="HOST:PORT", help="Address to listen on.")
    parser.add_argument("--peers", required=True, help="All three addresses, in the same order on every node.")
    parser.add_argument("--data", required=True, type=Path, metavar="DIR", help="Directory for this node's journal.")
    parser.add_argument("--bug", choices=sorted(bugs), help="Planted bug to enable. Default: none.")
    options = parser.parse_args()
    options.peers = options.peers.split(",")
    if not len(options.peers) == len(set(options.peers)) == NODES or options.address not in options.peers:
        parser.error(f"--peers must list {NODES} distinct addresses including {options.address}, got {options.peers}")
    return options
