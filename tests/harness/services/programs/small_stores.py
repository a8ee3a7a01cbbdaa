"""A server for a register or a lock, and services that differ from it in one way each."""

import json
import socket
import time
from dataclasses import replace
from pathlib import Path

from upheld import Service


def start(machine):
    restarted = Path("started").exists()
    Path("started").touch()
    if not restarted and machine.settings.get("fails_first"):
        raise ConnectionRefusedError
    time.sleep(machine.settings.get("restart_s", 0) * restarted)
    value = None
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("", 53))
        while True:
            data, sender = server.recvfrom(1000)
            action, _, argument, _ = json.loads(data)
            result = {"acquire": not value, "release": True}.get(action, value)
            value = {"write": argument, "acquire": True, "release": False}.get(action, value)
            server.sendto(json.dumps(result).encode(), sender)


def perform(_, call):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps(call).encode(), (call.node, 53))
        reply = client.recv(1000)
    return reply if call.action == "write" else json.loads(reply)


def garble(machine, call):
    return int("+OK") if call.argument == 5 else perform(machine, call)


FORGETFUL = Service(start, perform, model="register", nodes=1, faults="crash", time_scale=1, runs=2)
PROTECTED = replace(FORGETFUL, nodes=4, targets="n1", never_crash="n1", crashed_max="minority")
SUPERVISED = replace(FORGETFUL, faults=(), settings={"fails_first": True}, perform=garble)
LOCK = replace(FORGETFUL, model="mutex", faults="delay")
SLOW = replace(FORGETFUL, settings={"restart_s": 5}, time_scale=None)
DEAD = replace(FORGETFUL, settings={"restart_s": 10**6})
TYPO = replace(FORGETFUL, perform=lambda _, call: call.vlaue)
BROKEN = replace(FORGETFUL, start=lambda machine: machine.port)
