"""Describes file_server.py. Its `setup` counts its calls, and stores the variable `PREPARED_LABEL`."""

import json
import os
import socket
import sys
import time
from pathlib import Path

from upheld import Service


def request(server, *words):
    with socket.create_connection((server.host, server.port)) as connection, connection.makefile() as replies:
        connection.sendall(f"{json.dumps(words)}\n".encode())
        reply = replies.readline()
    if not reply:
        raise ConnectionResetError
    return json.loads(reply)


def ask(call, server):
    return request(server, call.action, str(call.key), call.argument)


def setup(servers):
    for server in servers:
        request(server, "put", "setups", 1 + (request(server, "get", "setups", None) or 0))
        request(server, "put", "label", os.environ.get("PREPARED_LABEL"))


def ready(server):
    """Wait for a time that depends on the label, so that the digest of each run does too."""
    time.sleep(len(request(server, "get", "label", None) or "") / 1000)
    return True


def describe(arguments="", launcher="python file_server.py", **options):
    defaults = {"setup": setup, "ready": ready, "nodes": 1, "faults": "power-loss", "time_scale": 1}
    command = f"{launcher} {{port}} {arguments}"
    return Service.from_command(command, ask, prepare_once=True, actions="get,put", **(defaults | options))


SERVICE = describe()
PAIR = describe(nodes=2)
EXECUTABLE = describe(as_executable=True)
STUBBORN = describe("stubborn", as_executable=True)
SCRIPT = describe(
    launcher=f"sh -c 'test -d data || mkdir data; exec {Path(sys.executable).resolve()} -S {{here}}/file_server.py $0'"
)
NATIVE = describe("native")
BROKEN = describe("broken")
BAD_SETUP = describe(setup=lambda servers: servers[7])
NEVER_READY = describe(ready=lambda server: False)
WAITING_SETUP = describe(nodes=2, setup=lambda servers: servers.wait(), ready=lambda server: server.name == "n1")
WITH_PATH = describe(files={"config": "{folder}/data"})
