"""Performs the health checks of a compose project on the admin machine, with plain sockets."""

from __future__ import annotations

import re
import socket
import struct
import time
from collections import deque
from contextlib import suppress
from threading import Thread
from typing import BinaryIO, Final

from ....commands.containers import HealthCheck, Project
from ..core.link import LINK
from ..core.scheduler import wait

TIMEOUT_S: Final = 5.0
PAUSE_MIN_S: Final = 0.05
PAUSE_FRACTION: Final = 0.1
"""A pause lasts this fraction of the time since the first attempt, so a node that never gets healthy costs little."""

POSTGRES_PROTOCOL: Final = 3 << 16
POSTGRES_PARAMETERS: Final = b"user\0postgres\0\0"
CANNOT_CONNECT_NOW: Final = b"C57P03"
"""The field of the only error that `pg_isready` takes for a rejection."""


def await_nodes(project: Project) -> None:
    """Check each node whose port the simulator reports as open. Return when it reports "", since all are ready."""
    opened: deque[str] = deque()
    LINK.handlers["opened"] = opened.append
    LINK.emit("awaits_nodes")
    while True:
        wait(lambda: opened)
        if not (node := opened.popleft()):
            return
        Thread(target=_check_until_healthy, args=(node, project.containers[node].health), daemon=True).start()


def _check_until_healthy(node: str, check: HealthCheck) -> None:
    begun_s = time.monotonic()
    while problem := _find_problem(node, check):
        LINK.emit("unhealthy", node, problem)
        time.sleep(max(PAUSE_MIN_S, PAUSE_FRACTION * (time.monotonic() - begun_s)))
    LINK.emit("healthy", node)


def _find_problem(node: str, check: HealthCheck) -> str:
    """Ask a node once, and return why it is not healthy, or "" if it is."""
    ask = {"http": _ask_http, "postgres": _ask_postgres, "redis": _ask_redis}[check.protocol]
    try:
        with socket.create_connection((node, check.port), TIMEOUT_S) as connection, connection.makefile("rb") as reply:
            return ask(connection, reply, check)
    except OSError as error:
        return f"port {check.port} did not answer ({error.strerror or error})"


def _ask_http(connection: socket.socket, reply: BinaryIO, check: HealthCheck) -> str:
    path = check.path or "/"
    # In a container, the check runs beside the server, which may accept no other host name.
    connection.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost:{check.port}\r\nConnection: close\r\n\r\n".encode())
    status = re.match(rb"HTTP/\S+ (\d{3})", reply.readline())
    if status is None:
        return f"GET {path} got no HTTP reply"
    with suppress(TimeoutError):  # the server may keep the connection open
        reply.read()  # a server that is cut off in mid-reply may raise an exception
    code = int(status[1])
    return "" if code < 400 or check.accepts_errors else f"GET {path} returned the status {code}"


def _ask_postgres(connection: socket.socket, reply: BinaryIO, _: HealthCheck) -> str:
    connection.sendall(struct.pack("!II", 8 + len(POSTGRES_PARAMETERS), POSTGRES_PROTOCOL) + POSTGRES_PARAMETERS)
    kind = reply.read(1)
    if kind not in {b"R", b"E"}:  # a request to authenticate, or an error
        return "it did not answer as PostgreSQL does"
    if kind == b"E" and CANNOT_CONNECT_NOW in reply.read():
        return "PostgreSQL rejects connections"
    return ""


def _ask_redis(connection: socket.socket, reply: BinaryIO, _: HealthCheck) -> str:
    connection.sendall(b"*1\r\n$4\r\nPING\r\n")
    line = reply.readline()
    if not line:
        return "PING got no reply"
    return "Redis is loading its data" if line.startswith(b"-LOADING") else ""
