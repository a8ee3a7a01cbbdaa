"""A register whose client takes the result of one `recv` for the whole reply."""

import json
import socket
from dataclasses import replace

from upheld import Service


def start(_):
    value = None
    with socket.create_server(("", 80)) as server:
        while True:
            with server.accept()[0] as connection:
                if (line := connection.makefile().readline()).endswith("\n"):
                    action, argument = json.loads(line)
                    value = argument if action == "write" else value
                    connection.sendall(f"{json.dumps(value):>30}".encode())


def perform(machine, call):
    with socket.create_connection((call.node, 80)) as connection:
        connection.sendall(f"{json.dumps([call.action, call.argument])}\n".encode())
        reply = connection.makefile("rb").read() if machine.settings.get("reads_all") else connection.recv(100)
    return json.loads(reply.strip() or b"null")


SPLIT = Service(start, perform, model="register", nodes=1, faults=(), time_scale=1, runs=3)
WHOLE = replace(SPLIT, split_writes=False)
FORGETFUL = replace(SPLIT, faults="crash", settings={"reads_all": True})
