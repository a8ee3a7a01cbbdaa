"""A key-value store in which n1 holds the data and the others forward: `replica.py NODE HOST PORT PRIMARY [OPTION...]`.

udp       Requests are forwarded in datagrams.
stale     The planted bug: a node that cannot reach n1 answers reads from its cache.
refusing  The other nodes refuse requests.
"""

import json
import os
import socket
import socketserver
import sys
import threading
from pathlib import Path

node, host, port, primary, *options = sys.argv[1:]
data, lock, journal = {}, threading.Lock(), Path("journal")


def forward(request):
    with socket.socket(type=socket.SOCK_DGRAM if "udp" in options else socket.SOCK_STREAM) as connection:
        connection.settimeout(0.1 if "stale" in options else 1)
        connection.connect((primary.split(":")[0], int(primary.split(":")[1])))
        connection.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(connection.recv(4096))


def perform(request):
    action, key, value = request
    if action == "pid":
        return os.getpid()
    if node == "n1":
        with lock, journal.open("a") as file:
            if action == "put":
                data[key] = value
                print(json.dumps([key, value]), file=file)
            return data.get(key)
    if "refusing" in options:
        return "refused"
    try:
        data[key] = forward(request)
    except OSError, ValueError:
        if action != "get" or "stale" not in options:
            raise ConnectionError from None
    return data.get(key)


class Stream(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            try:
                self.wfile.write(json.dumps(perform(json.loads(line))).encode() + b"\n")
            except ConnectionError:
                return


class Datagram(socketserver.BaseRequestHandler):
    def handle(self):
        self.request[1].sendto(json.dumps(perform(json.loads(self.request[0]))).encode(), self.client_address)


sys.stdout.write(f"{node} starts\n")
sys.stdout.flush()
Path("pid").write_text(str(os.getpid()))
text = journal.read_text(errors="replace") if journal.exists() else ""
if not text.endswith("\n") and text:
    sys.exit("fatal: the journal is damaged")
data.update(map(json.loads, text.splitlines()))
threading.Thread(target=socketserver.UDPServer((host, int(port)), Datagram).serve_forever, daemon=True).start()
socketserver.ThreadingTCPServer.allow_reuse_address = socketserver.ThreadingTCPServer.daemon_threads = True
socketserver.ThreadingTCPServer.request_queue_size = 128
socketserver.ThreadingTCPServer((host, int(port)), Stream).serve_forever()
