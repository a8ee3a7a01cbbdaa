"""A register on n1 with a standby n2 that serves nothing, and closes each connection with or without a reply."""

import json
import socket
from dataclasses import replace

from upheld import Service


def start(machine):
    server = socket.create_server(("", 80))
    value = None
    while True:
        with server.accept()[0] as connection:
            action, argument = json.loads(connection.makefile().readline())
            if machine.name == "n1":
                value = argument if action == "write" else value
                connection.sendall(json.dumps(value).encode())
            elif machine.settings["replies"]:
                connection.sendall(b"not the leader")


def perform(_, call):
    with socket.create_connection((call.node, 80)) as connection:
        connection.sendall(json.dumps([call.action, call.argument]).encode() + b"\n")
        reply = connection.makefile().read()
    if reply == "not the leader":
        raise LookupError(reply)
    return json.loads(reply)


DECLINING = Service(
    start,
    perform,
    model="register",
    actions="read,write",
    nodes=2,
    faults="delay",
    time_scale=1,
    must_recover=True,
    settings={"replies": True},
)
MUTE = replace(DECLINING, settings={"replies": False})
