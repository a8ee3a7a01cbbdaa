"""Describes store.c, and any other server with its protocol."""

import json
import socket

from upheld import Service


def ask(call, server):
    with socket.create_connection((server.host, server.port)) as connection, connection.makefile() as replies:
        connection.sendall(f"{call.action}\t{json.dumps(call.key)}\t{json.dumps(call.argument)}\n".encode())
        reply = replies.readline()
    if not reply.endswith("\n"):
        raise ConnectionResetError
    return json.loads(reply)


def describe(command, **options):
    defaults = {"actions": "get,put", "nodes": 1, "faults": "power-loss", "time_scale": 1}
    return Service.from_command(command, ask, **(defaults | options))


SYNCED = describe("./store {port} sync")
UNSYNCED = describe("./store {port} no-sync")
