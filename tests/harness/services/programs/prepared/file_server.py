"""Keeps each key in a file, and never syncs. The files `started` and `stopped` record its first start and a SIGTERM."""

import ctypes
import json
import os
import signal
import socket
import sys
import time
from pathlib import Path


def handle(action, key, argument):
    path = Path(key)
    if action == "put":
        path.write_text(json.dumps(argument))
    elif action == "describe":
        status = path.stat()
        return {"age_s": time.time() - status.st_mtime, "mode": status.st_mode & 0o777, "links": status.st_nlink}
    elif path.exists():
        return json.loads(path.read_text())
    return None


def stop(*_):
    Path("stopped").write_text("true")
    if "stubborn" not in sys.argv:
        os._exit(0)


if "broken" in sys.argv:
    os.write(2, b"the disk is on fire\n")
    sys.exit(1)
if not Path("started").exists():
    Path("started").write_text(json.dumps(time.time()))
    Path("started").chmod(0o600)
    if "native" in sys.argv:
        os.write(ctypes.CDLL(None).creat(b"native", 0o644), b"1")
    os.link("started", "hard")
    Path("soft").symlink_to(Path("started").absolute())
signal.signal(signal.SIGTERM, stop)
with socket.create_server(("", int(sys.argv[1]))) as listener:
    os.write(1, b"listening\n")
    while True:
        connection, _ = listener.accept()
        with connection, connection.makefile() as lines:
            if line := lines.readline():
                connection.sendall(f"{json.dumps(handle(*json.loads(line)))}\n".encode())
