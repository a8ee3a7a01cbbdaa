"""A counter on a threaded socketserver, with a log on disk. The setting `bug` plants one mistake."""

import json
import os
import socket
import socketserver
import threading
import uuid
from contextlib import suppress

from upheld import Service


def start(machine):
    bug, lock, log = machine.settings.get("bug"), threading.Lock(), (machine.folder / "log").open("a+")
    os.sync()
    log.seek(0)
    amounts = dict(map(json.loads, log))

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            line = self.request.recv(1000) if bug == "whole-message" else self.rfile.readline()
            if bug != "whole-message" and not line.endswith(b"\n"):
                return
            request, *amount = line.decode().split()
            with lock:
                if amount and request not in amounts:
                    print(json.dumps([request, int(amount[0])]), file=log, flush=True)
                    if bug != "early-ack":
                        os.fsync(log)
                    amounts[request] = int(amount[0])
                self.wfile.write(b"%d\n" % sum(amounts.values()))
                if bug == "early-ack":
                    threading.Timer(0.2, os.fsync, [log]).start()

    socketserver.ThreadingTCPServer(("", 7000), Handler).serve_forever()


def perform(machine, call):
    request = uuid.uuid4().hex
    for _ in range(2):
        if machine.settings.get("bug") == "blind-retry":
            request = uuid.uuid4().hex
        with suppress(OSError), socket.create_connection((call.node, 7000), timeout=0.15) as connection:
            connection.sendall(f"{request} {call.argument or ''}\n".encode())
            if (line := connection.makefile().readline()).endswith("\n"):
                return int(line) if call.action == "read" else None
    raise TimeoutError


def ledger(bug):
    faults = ("partition", "crash", "power-loss", "pause", "delay", "loss")
    return Service(start, perform, model="counter", nodes=1, faults=faults, settings={"bug": bug})


SERVICE = ledger("")
EARLY_ACK = ledger("early-ack")
BLIND_RETRY = ledger("blind-retry")
WHOLE_MESSAGE = ledger("whole-message")
