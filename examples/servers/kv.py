"""A small key-value server with a durability bug, and its client.

    python3 kv.py PORT PEERS

The node in the directory n1 holds the data, and the others forward requests to it. It acknowledges writes that are only
in memory. With `--sync` as the last argument, it writes them to disk first.
"""

import json
import os
import socket
import socketserver
import sys
import threading
from pathlib import Path
from typing import Any

JOURNAL, LOCK = Path("journal"), threading.Lock()
data: dict[str, Any] = {}


def send(host: str, port: int, request: list[Any]) -> Any:
    """Send one request and return the reply. Each is one line of JSON."""
    with socket.create_connection((host, port), timeout=5) as connection, connection.makefile() as replies:
        connection.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(replies.readline())


def ask(call: Any, server: Any) -> Any:
    """Perform one operation. upheld calls this function as the client."""
    return send(server.host, server.port, [call.action, call.key, call.argument])


def perform(action: str, key: str, argument: Any) -> Any:
    """Execute an action of the `kv` model."""
    with LOCK:
        old = data.get(key)
        if action == "get":
            return old
        if action == "cas" and old != argument[0]:
            return False
        data[key] = argument[1] if action == "cas" else (old or "") + argument if action == "append" else argument
        if "--sync" in sys.argv:
            journal.write(json.dumps([key, data[key]]).encode() + b"\n")
            os.fsync(journal)
        return True


class Handler(socketserver.StreamRequestHandler):
    """Serves one connection."""

    def handle(self) -> None:
        """Execute each request on n1, or forward it there."""
        for request in map(json.loads, self.rfile):
            host, _, port = sys.argv[2].partition(",")[0].partition(":")
            reply = perform(*request) if Path.cwd().name == "n1" else send(host, int(port), request)
            self.wfile.write(json.dumps(reply).encode() + b"\n")


if __name__ == "__main__":
    data.update(map(json.loads, JOURNAL.read_text().splitlines()) if JOURNAL.exists() else ())
    if "--sync" in sys.argv:
        journal = JOURNAL.open("ab", buffering=0)
        os.fsync(journal)  # the previous process may have died between a write and its sync
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer.request_queue_size = 128
    socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
