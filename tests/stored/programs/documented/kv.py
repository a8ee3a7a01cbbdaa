"""A small server with a flaw, and its client.

    python3 kv.py PORT PEERS

The node in the folder n1 has the data, and the others pass requests on to it. It answers a write from memory alone.
With `--sync` at the end it puts each write on its disk first.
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
    """One request and its answer, each a line of JSON."""
    with socket.create_connection((host, port), timeout=5) as connection, connection.makefile() as answers:
        connection.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(answers.readline())


def ask(call: Any, server: Any) -> Any:
    """The client, as upheld calls it."""
    return send(server.host, server.port, [call.action, call.key, call.argument])


def perform(action: str, key: str, argument: Any) -> Any:
    """An action of the model kv."""
    with LOCK:
        old = data.get(key)
        if action == "get":
            return old
        if action == "cas" and old != argument[0]:
            return False
        data[key] = argument[1] if action == "cas" else (old or "") + argument if action == "append" else argument
        if "--sync" in sys.argv:
            with JOURNAL.open("ab", buffering=0) as journal:
                journal.write(json.dumps([key, data[key]]).encode() + b"\n")
                os.fsync(journal)
        return True


class Handler(socketserver.StreamRequestHandler):
    """Serves one connection."""

    def handle(self) -> None:
        """Answer each request, or let n1 answer it."""
        for request in map(json.loads, self.rfile):
            host, _, port = sys.argv[2].partition(",")[0].partition(":")
            answer = perform(*request) if Path.cwd().name == "n1" else send(host, int(port), request)
            self.wfile.write(json.dumps(answer).encode() + b"\n")


if __name__ == "__main__":
    data.update(map(json.loads, JOURNAL.read_text().splitlines()) if JOURNAL.exists() else ())
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer.request_queue_size = 128
    socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
