"""A store on PySyncObj with its default timers and a journal, behind a threaded server. Reads go through the log."""

import json
import socket
import socketserver
from contextlib import suppress

from pysyncobj import SyncObj, SyncObjConf, SyncObjException, replicated

from upheld import Service


class Store(SyncObj):
    def __init__(self, machine):
        peers = [f"{peer}:4321" for peer in machine.peers]
        super().__init__(f"{machine.name}:4321", peers, SyncObjConf(journalFile="journal"))
        self.values = {}

    @replicated
    def execute(self, action, key, argument):
        if action == "get":
            return self.values.get(key)
        self.values[key] = argument
        return None


def start(machine):
    store = Store(machine)

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with suppress(SyncObjException, OSError):
                for line in self.rfile:
                    result = store.execute(*json.loads(line), sync=True, timeout=5)
                    self.wfile.write(json.dumps(result).encode() + b"\n")

    socketserver.ThreadingTCPServer(("", 8080), Handler).serve_forever()


def perform(_, call):
    with socket.create_connection((call.node, 8080)) as connection, connection.makefile() as replies:
        connection.sendall(json.dumps([call.action, call.key, call.argument]).encode() + b"\n")
        if not (reply := replies.readline()):
            raise ConnectionError("the node gave up")
        return json.loads(reply)


SERVICE = Service(start, perform, faults=["partition", "crash"], runs=30)
