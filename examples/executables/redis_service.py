"""One Redis with an append-only file, in the simulator. It needs `redis-server`.

With `appendfsync everysec`, Redis acknowledges a write before it syncs it. The loss is documented behavior, not a bug.
"""

import json
import socket
from typing import Any, BinaryIO

from upheld import Service


class Rejected(Exception):
    """Redis answered with an error, so the command had no effect."""


def read_reply(replies: BinaryIO) -> Any:
    line = replies.readline().decode()
    if not line.endswith("\r\n"):
        raise ConnectionResetError
    kind, text = line[0], line[1:-2]
    if kind == "-":
        raise Rejected(text)
    if kind in "+:":
        return text
    length = int(text)
    if length < 0:
        return None
    if kind == "*":
        return [read_reply(replies) for _ in range(length)]
    data = replies.read(length + 2)
    if len(data) < length + 2:
        raise ConnectionResetError
    return data[:length].decode()


def send(host: str, port: int, *words: str) -> Any:
    """Send one command, without retries, and return the reply."""
    request = f"*{len(words)}\r\n" + "".join(f"${len(word.encode())}\r\n{word}\r\n" for word in words)
    with socket.create_connection((host, port)) as connection, connection.makefile("rb") as replies:
        connection.sendall(request.encode())
        return read_reply(replies)


def ask(call: Any, server: Any) -> Any:
    key = json.dumps(call.key)
    if call.action == "put":
        return send(server.host, server.port, "SET", key, json.dumps(call.argument))
    return json.loads(send(server.host, server.port, "GET", key) or "null")


def describe(options: str) -> Service:
    command = "redis-server --bind {host} --port {port} --protected-mode no --appendonly yes " + options
    return Service.from_command(command, ask, actions="get,put", nodes=1, definite=Rejected)


EVERYSEC = describe("--appendfsync everysec")
ALWAYS = describe("--appendfsync always")
REWRITING = describe("--appendfsync always --auto-aof-rewrite-min-size 100 --auto-aof-rewrite-percentage 10")
