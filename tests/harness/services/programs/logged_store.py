"""A threaded store with a log. The setting `commit` says how a request waits for the disk."""

import json
import os
import socket
import socketserver
import threading
import time
from dataclasses import replace
from pathlib import Path

from upheld import Service


class Store:
    def __init__(self):
        self.log = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        content = Path("log").read_bytes()
        complete = content[: content.rfind(b"\n") + 1]
        os.ftruncate(self.log, len(complete))
        os.fsync(self.log)  # a killed process may have left writes that are not durable yet
        self.table = dict(map(json.loads, complete.splitlines()))
        self.lock, self.sync_lock = threading.RLock(), threading.Lock()
        self.written = self.synced = 0

    def apply(self, action, key, value):
        with self.lock:
            if action == "put":
                os.write(self.log, f"{json.dumps([key, value])}\n".encode())
                self.table[key] = value
                self.written += 1
            return self.table.get(key)

    def grouped(self, *request):
        result = self.apply(*request)
        needed = self.written
        with self.sync_lock:
            if self.synced < needed:
                covered = self.written
                os.fsync(self.log)
                self.synced = covered
        return result

    def locked(self, *request):
        with self.lock:
            return self.grouped(*request)

    def overlapping(self, *request):
        result = self.apply(*request)
        os.fsync(self.log)
        return result

    def dirty_read(self, action, *rest):
        return self.overlapping(action, *rest) if action == "put" else self.apply(action, *rest)

    def impatient(self, action, *rest):
        result = self.apply(action, *rest)
        if action == "put":
            threading.Thread(target=os.fsync, args=[self.log]).start()
        time.sleep(0.05)
        return result


def start(machine):
    commit = getattr(Store(), machine.settings["commit"])

    def handle(request, sender, _):
        data, server = request
        server.sendto(json.dumps(commit(*json.loads(data))).encode(), sender)

    socketserver.ThreadingUDPServer(("", 53), handle).serve_forever()


def perform(_, call):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps([call.action, call.key, call.argument]).encode(), (call.node, 53))
        return json.loads(client.recv(1000))


GROUPED = Service(start, perform, nodes=1, faults="torn,disk-slow", time_scale=1, settings={"commit": "grouped"})
LOCKED, OVERLAPPING, DIRTY_READ, IMPATIENT = (
    replace(GROUPED, settings={"commit": each}) for each in ("locked", "overlapping", "dirty_read", "impatient")
)
