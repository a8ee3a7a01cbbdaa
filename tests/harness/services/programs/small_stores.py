"""A server for a register or a lock, and services that differ from it in one way each."""

import json
import os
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
    if reply == b"not the leader":
        raise LookupError(reply)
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


def start_from_file(machine):
    """Count the starts in a file that is never synced, so that a power loss leaves it empty."""
    starts = Path("starts")
    starts.write_text(json.dumps(json.loads(starts.read_text()) + 1 if starts.exists() else 1))
    os.fsync(os.open(".", os.O_RDONLY))
    start(machine)


def write_only_early(machine, call):
    if call.action == "write" and time.time() - 1_600_000_000 > 1.5:
        raise PermissionError
    return perform(machine, call)


def start_with_standby(machine):
    """Let n2 decline all requests, and hang after a restart if the settings say so."""
    if machine.name == "n1":
        start(machine)
    if Path("started").exists() and machine.settings.get("hangs"):
        return
    Path("started").touch()
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("", 53))
        while True:
            server.sendto(b"not the leader", server.recvfrom(1000)[1])


def start_with_lease(machine):
    """Let a restarted n2 wait for its previous lease to expire, or exit until then if the settings say so."""
    lease = Path("lease")
    if machine.name == "n2" and lease.exists() and (left := float(lease.read_text()) - time.monotonic()) > 0:
        if machine.settings.get("exits"):
            raise BlockingIOError
        time.sleep(left)
    Path("new").write_text(str(time.monotonic() + machine.settings["lease_s"]))
    Path("new").replace(lease)
    start_with_standby(machine)


STANDBY = replace(FORGETFUL, start=start_with_standby, nodes=2, never_crash="n1")
HUNG_STANDBY = replace(STANDBY, settings={"hangs": True})
WAITS_FOR_LEASE = replace(STANDBY, start=start_with_lease, time_scale=0.2, settings={"lease_s": 4})
EXITS_DURING_LEASE = replace(WAITS_FOR_LEASE, settings={"lease_s": 4, "exits": True})
UNSYNCED = replace(FORGETFUL, start=start_from_file, faults="power-loss")
READ_ONLY = replace(FORGETFUL, perform=write_only_early, faults=(), runs=5)
