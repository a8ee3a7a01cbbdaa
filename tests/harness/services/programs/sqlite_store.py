"""A register in SQLite, whose threads share one connection. The settings are its pragmas."""

import json
import socket
import socketserver
import sqlite3
from dataclasses import replace

from upheld import Service


def start(machine):
    database = sqlite3.connect("store", isolation_level=None, check_same_thread=False)
    for name, value in machine.settings.items():
        if name in {"journal_mode", "synchronous"}:
            database.execute(f"pragma {name} = {value}")
    database.execute("create table if not exists register(id primary key, value)")

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            data, server = self.request
            if (argument := json.loads(data)) is not None:
                database.execute("replace into register values (1, ?)", [argument])
            [[value]] = database.execute("select max(value) from register")
            server.sendto(json.dumps(value).encode(), self.client_address)

    socketserver.ThreadingUDPServer(("", 53), Handler).serve_forever()


def perform(_, call):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps(call.argument).encode(), (call.node, 53))
        return json.loads(client.recv(1000))


DEFAULT = Service(start, perform, model="register", nodes=1, faults="power-loss,torn", time_scale=1, runs=10)
EXTRA = replace(DEFAULT, settings={"synchronous": "extra"})
OFF = replace(DEFAULT, settings={"synchronous": "off"})
WAL_FULL = replace(DEFAULT, settings={"journal_mode": "wal", "synchronous": "full"})
WAL_NORMAL = replace(DEFAULT, settings={"journal_mode": "wal", "synchronous": "normal"})
