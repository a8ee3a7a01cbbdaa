"""One Redis whose clients wait for the sync of each write with WAITAOF. It needs `redis-server` 7.2 or later.

In Redis 7.4.0, WAITAOF can return before the sync, so a power loss takes an acknowledged write. 7.4.7 has the fix.
Report: https://github.com/redis/redis/pull/13793
"""

import socket
from typing import Any, BinaryIO

from upheld import Call, Server, Service


def read_line(replies: BinaryIO) -> bytes:
    line = replies.readline()
    if not line.endswith(b"\r\n"):
        raise ConnectionResetError("the server closed the connection")
    return line


def read_reply(replies: BinaryIO) -> Any:
    """Return the next reply. The commands of this client return only integers and arrays of them."""
    line = read_line(replies)
    kind = line[:1]
    if kind == b"-":
        raise RuntimeError(line[1:].decode().strip())
    if kind == b"*":
        return [read_reply(replies) for _ in range(int(line[1:]))]
    if kind == b"$":
        return int(read_line(replies))
    return int(line[1:])


def ask(call: Call, server: Server) -> list[int] | None:
    """Read a set or add to it, and wait for the sync."""
    with socket.create_connection((server.host, server.port)) as connection, connection.makefile("rb") as replies:

        def execute(command: str) -> Any:
            connection.sendall(f"{command}\r\n".encode())
            return read_reply(replies)

        members = None
        if call.action == "read":
            members = execute(f"SMEMBERS {call.key}")
            execute("INCR reads")  # a read may see an element that is not synced yet, so it waits for a later write
        else:
            execute(f"SADD {call.key} {call.argument}")
        local_syncs, _ = execute("WAITAOF 1 0 0")  # it covers the earlier writes of the same connection
    if local_syncs != 1:
        raise RuntimeError("WAITAOF returned without a sync")
    return members


SERVICE = Service.from_command(
    "redis-server --bind {host} --port {port} --protected-mode no --appendonly yes",
    ask,
    nodes=1,
    model="set",
    actions="add,read",
    consistency="eventual",
    faults="power-loss",
)
