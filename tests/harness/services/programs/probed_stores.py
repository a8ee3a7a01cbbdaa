"""Stores whose start or restart shows something to the probe runs."""

import json
import socket
import time
from dataclasses import replace
from pathlib import Path

from upheld import Service


def start(machine):
    """Serve a value from this node's file, after refusing requests for as long as the settings say."""
    settings = machine.settings
    is_restarted = Path("started").exists()
    Path("started").touch()
    assert not (is_restarted and settings.get("asserts"))
    ready_s = time.monotonic() + settings.get(f"{machine.name}_restart_s" if is_restarted else "start_s", 0)
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("", 53))
        while True:
            data, sender = server.recvfrom(1000)
            action, key, argument, _ = json.loads(data)
            file = Path(f"key-{key}")
            if time.monotonic() < ready_s:
                server.sendto(b"loading", sender)
                continue
            if action == "put" and not (settings.get("keeps_first") and file.exists()):
                file.write_text(json.dumps(argument))
            server.sendto(file.read_bytes() if action == "get" and file.exists() else b"null", sender)


def start_with_assertions(machine):
    """Fail once, so that the node does not keep crashing."""
    keys = sorted(each.name for each in Path().glob("key-*"))
    for name in keys:
        Path(name).unlink()
    assert "key-x" not in keys
    assert "key-y" not in keys
    start(machine)


def start_with_errors(machine):
    if Path("key-x").exists():
        raise OSError
    if Path("key-y").exists():
        raise EOFError
    start(machine)


def perform(_, call):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps(call).encode(), (call.node, 53))
        return json.loads(client.recv(1000))


CORRECT = Service(start, perform, actions="get,put", nodes=1, faults="crash")
STALE = replace(CORRECT, settings={"keeps_first": True})
ASSERTING = replace(CORRECT, settings={"asserts": True})
PROTECTED = replace(ASSERTING, nodes=3, crashed_max="minority")
LATE = replace(CORRECT, settings={"start_s": 1.5})
UNREPLICATED = replace(CORRECT, nodes=2, consistency="eventual")
LOADING = replace(CORRECT, nodes=2, settings={"n2_restart_s": 15})
PATIENT = replace(LOADING, must_recover=True)
ASSERTING_READER = replace(CORRECT, start=start_with_assertions)
FAILING_READER = replace(CORRECT, start=start_with_errors)
