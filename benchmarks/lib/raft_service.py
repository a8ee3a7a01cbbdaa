"""`raft_server.py` as a service, with the bug that the environment variable BUG names."""

import json
import os
import socket

from upheld import Call, Server, Service


class NoLeaderError(Exception):
    """The server has refused a request, which therefore has no effect."""


def ask(call: Call, server: Server) -> object:
    """Perform any action of `kv`."""
    with socket.create_connection((server.host, server.port)) as connection, connection.makefile("rb") as replies:
        connection.sendall(json.dumps([call.action, call.key, call.argument]).encode() + b"\n")
        reply = replies.readline()
    if not reply.endswith(b"\n"):
        raise ConnectionError("the server closed the connection")
    status, result = json.loads(reply)
    if status == "refused":
        raise NoLeaderError
    return result


COMMAND = "python raft_server.py {number} {port} {peers} " + os.environ.get("BUG", "")
SERVICE = Service.from_command(COMMAND, ask, definite=NoLeaderError)
