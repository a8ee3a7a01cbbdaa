"""The client of both C servers. It has no timeout of its own, so upheld kills it if a call takes too long."""

import json
import socket

from upheld import Service


def ask(call, server):
    with socket.create_connection((server.host, server.port)) as connection, connection.makefile() as replies:
        connection.sendall(f"{call.action} {call.key} {json.dumps(call.argument)}\n".encode())
        reply = replies.readline()
    if not reply.endswith("\n"):
        raise ConnectionResetError
    return json.loads(reply)


def describe(executable):
    command = executable + " {number} {port} {n1.host} {n1.port}"
    return Service.from_command(command, ask, actions="get,put", nodes=2, time_scale=0.1)
