"""zmq_store.py PORT MODE: the store of tests/executables/programs/store.c. n2 forwards requests to n1 through ZeroMQ."""

import os
import socket
import socketserver
import sys
from pathlib import Path

import zmq

CONTEXT = zmq.Context()
TIMEOUT_MS = 500
table = {}


def apply(line):
    action, key, value = line.split(b"\t")
    if action == b"put":
        table[key] = value
    return table.get(key, b"null\n")


def keep_data(mode):
    with Path("log").open("a+b") as log, CONTEXT.socket(zmq.REP) as requests:
        os.fsync(log)
        log.seek(0)
        for line in log:
            apply(line)
        requests.bind("tcp://0.0.0.0:7000")
        while True:
            line = requests.recv()
            if line.startswith(b"put"):
                log.write(line)
                log.flush()
                if mode != "no-sync":
                    os.fsync(log)
            requests.send(apply(line))


class Forwarder(socketserver.StreamRequestHandler):
    def handle(self):
        line = self.rfile.readline()
        if not line.endswith(b"\n"):
            return
        with CONTEXT.socket(zmq.REQ) as owner:
            owner.linger = 0
            owner.connect("tcp://n1:7000")
            owner.send(line)
            if owner.poll(TIMEOUT_MS):
                self.wfile.write(owner.recv())


if socket.gethostname() == "n1":
    keep_data(sys.argv[2])
else:
    socketserver.ThreadingTCPServer(("", int(sys.argv[1])), Forwarder).serve_forever()
