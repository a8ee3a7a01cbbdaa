"""A register whose clients sometimes cannot decode a reply. The setting `kind` says why."""

import json
import os
import socket
import time
from dataclasses import replace
from itertools import count
from pathlib import Path

from upheld import Service


class DeclinedError(Exception):
    pass


def start(machine):
    kind, started = machine.settings["kind"], time.monotonic()
    file = Path("value")
    with socket.create_server(("", 80)) as server:
        for number in count(1):
            with server.accept()[0] as connection:
                connection.settimeout(0.5)
                try:
                    action, argument = json.loads(connection.makefile().readline())
                except OSError, ValueError:
                    continue
                if kind == "starting" and time.monotonic() < started + 0.5:
                    reply = "<h1>starting</h1>"
                elif kind in {"garbled", "declining"} and number % 7 == 0:
                    reply = "<h1>oops</h1>" if kind == "garbled" else '"busy"'
                else:
                    if action == "write":
                        Path("new").write_text(json.dumps(argument))
                        os.replace("new", file)  # noqa: PTH105
                    reply = f"[{file.read_text() if file.exists() else 'null'}]"
                try:
                    connection.sendall(reply[:1].encode())
                    time.sleep(0.1 if kind == "slow" else 0)
                    connection.sendall(reply[1:].encode())
                except OSError:
                    pass


def perform(_, call):
    with socket.create_connection((call.node, 80)) as connection:
        connection.sendall(f"{json.dumps([call.action, call.argument])}\n".encode())
        reply = json.loads(connection.makefile().read())
    if reply == "busy":
        raise DeclinedError
    return reply[0]


GARBLED = Service(start, perform, model="register", nodes=1, faults="crash", time_scale=1, settings={"kind": "garbled"})
STARTING, SLOW, DECLINING = (replace(GARBLED, settings={"kind": each}) for each in ("starting", "slow", "declining"))
SERVICE = GARBLED
