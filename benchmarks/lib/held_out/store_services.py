"""The two stores of this folder as services, with the bug that the environment variable BUG names.

A language model wrote them after public bug reports, with no knowledge of how upheld draws its plans.
"""

import json
import os
import socket

from upheld import Call, Server, Service


class RefusedError(Exception):
    """The server has refused a request, which therefore has no effect."""


def ask(call: Call, server: Server) -> object:
    """Perform one operation."""
    request = {"action": call.action, "key": call.key, "argument": call.argument}
    with socket.create_connection((server.host, server.port)) as connection, connection.makefile("rb") as replies:
        connection.sendall(json.dumps(request).encode() + b"\n")
        reply = json.loads(replies.readline())
    if "refused" in reply:
        raise RefusedError(reply["refused"])
    if "unknown" in reply:
        raise RuntimeError(reply["unknown"])
    return reply["result"]


def describe(program: str, actions: str) -> Service:
    """Return the service for one of the servers."""
    command = ["python", program, "--address", "{address}", "--peers", "{addresses}", "--data", "data"]
    if bug := os.environ.get("BUG"):
        command += ["--bug", bug]
    return Service.from_command(command, ask, actions=actions, definite=RefusedError)


QUORUM = describe("quorum_server.py", "get,put")
PRIMARY_BACKUP = describe("primary_backup_server.py", "get,put,cas")
