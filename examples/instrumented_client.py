"""Record the history of a real server's clients, and check it.

    python examples/instrumented_client.py          finds stale reads
    python examples/instrumented_client.py fixed    finds none

The server is a local key-value store over TCP. Its bug is that each connection caches values and never invalidates
them. To instrument any client, wrap each request in `recorder.operation`, as `put` and `get` do.
"""

from __future__ import annotations

import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer
from tempfile import TemporaryDirectory
from threading import Thread

from upheld import Header, check_linearizability, read_history, record
from upheld.histories.recorder import Recorder

CLIENTS, ROUNDS, TIMEOUT_S = 4, 12, 0.05


class Server(ThreadingTCPServer):
    """The key-value store."""

    daemon_threads = True
    entries: dict[str, int]
    is_fixed = False


class Connection(StreamRequestHandler):
    """Serves `get WORD` and `put WORD NUMBER`, one request per line."""

    server: Server

    def handle(self) -> None:
        """Serve requests until the client disconnects."""
        cache: dict[str, int] = {}
        for line in self.rfile:
            match line.decode().split():
                case ["get", word]:
                    known = self.server.entries if self.server.is_fixed else cache
                    if word not in known and word in self.server.entries:
                        known[word] = self.server.entries[word]
                    reply = str(known.get(word, "none"))
                case ["put", word, number] if int(number) % 10:
                    self.server.entries[word] = cache[word] = int(number)
                    reply = "done"
                    if int(number) % 17 == 0:
                        time.sleep(2 * TIMEOUT_S)  # the write takes effect, but the client times out
                case _:
                    reply = "refused"
            self.wfile.write(f"{reply}\n".encode())


class RefusedError(Exception):
    """The server rejected the request, so it definitely had no effect."""


class Client:
    """A client that reconnects after a timeout, because a late reply could still arrive on the old connection."""

    def __init__(self, address: tuple[str, int]) -> None:
        self.address = address
        self.connect()

    def connect(self) -> None:
        self.socket = socket.create_connection(self.address, timeout=TIMEOUT_S)
        self.replies = self.socket.makefile()

    def send(self, request: str) -> str:
        """Send a request and return the reply. The type of an exception shows whether the request can have taken effect."""
        try:
            self.socket.sendall(f"{request}\n".encode())
            reply = self.replies.readline().strip()
        except TimeoutError:
            self.socket.close()
            self.connect()
            raise
        if reply == "refused":
            raise RefusedError(request)
        return reply


def put(recorder: Recorder, client: Client, process: int, word: str, number: int) -> None:
    """Write a number and record the operation. A rejection is recorded as `fail`, and a timeout as `info`."""
    with (
        suppress(RefusedError, TimeoutError),
        recorder.operation(process=process, action="put", key=word, argument=number),
    ):
        client.send(f"put {word} {number}")


def get(recorder: Recorder, client: Client, process: int, word: str) -> None:
    """Read a number and record the operation."""
    with suppress(TimeoutError), recorder.operation(process=process, action="get", key=word) as operation:
        reply = client.send(f"get {word}")
        operation.result = None if reply == "none" else int(reply)


def use(recorder: Recorder, client: Client, process: int) -> None:
    """Alternately write one key and read the other."""
    for number in range(process, CLIENTS * ROUNDS, CLIENTS):
        word, other = ("cat", "dog") if number // CLIENTS % 2 else ("dog", "cat")
        put(recorder, client, process, word, number)
        get(recorder, client, process, other)


def main() -> None:
    """Start the server, record the clients' operations, and check the history."""
    with Server(("127.0.0.1", 0), Connection) as server, TemporaryDirectory() as folder:
        server.entries, server.is_fixed = {}, "fixed" in sys.argv
        Thread(target=server.serve_forever, daemon=True).start()
        address = ("127.0.0.1", server.server_address[1])
        path = Path(folder) / "history.jsonl"
        clients = [Client(address) for _ in range(CLIENTS)]
        with record(path, header=Header(model="kv"), definite=(RefusedError,)) as recorder:
            with ThreadPoolExecutor(CLIENTS) as pool:
                for running in [pool.submit(use, recorder, client, process) for process, client in enumerate(clients)]:
                    running.result()
            for process, client in enumerate(clients):  # final reads, which should all agree
                get(recorder, client, process, "cat")
        server.shutdown()
        history = read_history(path)
    outcomes = [operation.outcome.value for operation in history.operations]
    print(", ".join(f"{outcomes.count(outcome)} {outcome}" for outcome in ("ok", "fail", "info")))
    print(check_linearizability(history))


if __name__ == "__main__":
    main()
