"""A store that writes its file only when it gets SIGTERM. Its second argument says how it stops."""

import asyncio
import atexit
import json
import signal
import socket
import socketserver
import sys
import threading
import time
from functools import partial
from pathlib import Path

FILE = Path("values.json")
PORT = 7000
values = {}


def load():
    values.update(json.loads(FILE.read_text()) if FILE.exists() else {})


def save():
    FILE.write_text(json.dumps(values))


def answer(line):
    action, key, value = json.loads(line)
    if action == "put":
        values[key] = value
    return json.dumps(values.get(key)).encode() + b"\n"


class Handler(socketserver.StreamRequestHandler):
    timeout = 0.5

    def handle(self):
        if (line := self.rfile.readline()).endswith(b"\n"):
            self.wfile.write(answer(line))


def stop(mode, *_):
    if mode == "slow":
        time.sleep(2)
    if mode not in {"forget", "atexit"}:
        save()
    assert mode != "assert", "stopped badly"
    if mode == "raise":
        raise LookupError("stopped badly")
    if mode == "interrupt":
        raise KeyboardInterrupt
    sys.exit(3)


def serve(port, mode):
    load()
    if mode == "atexit":
        atexit.register(save)
    if mode != "default":
        signal.signal(signal.SIGTERM, signal.SIG_IGN if mode == "ignore" else partial(stop, mode))
    socketserver.TCPServer(("", port), Handler).serve_forever()


def start_thread(_):
    load()
    server = socketserver.TCPServer(("", PORT), Handler)
    threading.Thread(target=server.serve_forever).start()
    signal.signal(signal.SIGTERM, lambda *_: (server.shutdown(), save()))


async def start_async(_):
    async def handle(reader, writer):
        if line := await reader.readline():
            writer.write(answer(line))
        writer.close()

    load()
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    await asyncio.start_server(handle, "0.0.0.0", PORT)
    await stopped.wait()
    save()


def request(address, call):
    with socket.create_connection(address) as connection:
        connection.sendall(json.dumps([call.action, call.key, call.argument]).encode() + b"\n")
        return json.loads(connection.makefile().readline())


def ask(call, server):
    return request((server.host, server.port), call)


def perform(_, call):
    return request((call.node, PORT), call)


if __name__ == "__main__":
    serve(int(sys.argv[1]), sys.argv[2])
else:
    from upheld import Service

    OPTIONS = {"nodes": 1, "actions": "get,put", "faults": "restart", "time_scale": 1}
    for name in ("save", "slow", "forget", "interrupt", "ignore", "default", "raise", "assert"):
        globals()[name.upper()] = Service.from_command(f"python stopping_store.py {{port}} {name}", ask, **OPTIONS)
    THREADED = Service(start_thread, perform, **OPTIONS)
    ASYNC = Service(start_async, perform, **OPTIONS)
    MEASURED = Service(start_async, perform, **OPTIONS | {"time_scale": None})
    AT_EXIT = Service(lambda _: serve(PORT, "atexit"), perform, **OPTIONS)
    LIMITED = Service.from_command(
        "python stopping_store.py {port} slow",
        ask,
        **OPTIONS | {"nodes": 4},
        crashed_max="minority",
        never_crash=["n4"],
    )
