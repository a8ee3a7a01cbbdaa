"""With the network allowed, a virtual timeout waits for a real reply."""

from __future__ import annotations

import asyncio
import socket
import socketserver
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from upheld import Upheld, stress

pytestmark = pytest.mark.slow


class SlowHandler(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        time.sleep(0.15)
        self.request.sendall(b"pong")


@pytest.fixture
def address() -> Iterator[Any]:
    with socketserver.TCPServer(("127.0.0.1", 0), SlowHandler) as server:
        (thread := threading.Thread(target=server.serve_forever, args=(0.02,))).start()
        yield server.server_address
        server.shutdown()
        thread.join()


class PoolClient:
    def __init__(self, address: Any) -> None:
        self._address = address

    def _ask(self) -> bytes:
        with socket.create_connection(self._address) as connection:
            return connection.recv(4)

    def ping(self) -> bytes:
        with ThreadPoolExecutor(1) as pool:
            return pool.submit(self._ask).result(timeout=30)


class LoopClient:
    def __init__(self, address: Any) -> None:
        self._address = address

    async def ping(self) -> bytes:
        reader, writer = await asyncio.open_connection(*self._address)
        try:
            return await asyncio.wait_for(reader.read(), 30)
        finally:
            writer.close()


@pytest.mark.parametrize("client", [PoolClient, LoopClient])
def test_a_timeout_does_not_overtake_a_reply(client: type, address: Any) -> None:
    verdict = stress(lambda: client(address), allow=["network"], threads=2, operations=1, runs=1, cancel=False).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.coverage.operations["ping"].fail == 0
    assert any("clock of a real server was not controlled" in note for note in verdict.notes)
