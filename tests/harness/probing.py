"""What the tests of real servers share: how `probe.py` is started and asked, and what a process leaves behind."""

import ctypes
import json
import os
import signal
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path

import psutil

PROBE = [sys.executable, "-IS", str(Path(__file__).with_name("probe.py")), "{port}"]
EXAMPLES = Path(__file__).resolve().parents[2] / "examples" / "servers"
KV = [sys.executable, "-IS", str(EXAMPLES / "kv.py"), "{port}", "{peers}"]
REPLICA = [sys.executable, "-IS", str(Path(__file__).with_name("replica.py")), "{node}", "{host}", "{port}"]
MS = 1_000_000
PR_SET_PDEATHSIG = 1


def die_with_parent():
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL))


def say(server, *request, timeout=60):
    with socket.create_connection((server.host, server.port), timeout) as connection, connection.makefile() as answers:
        connection.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(answers.readline())


def ask(call, server):
    return say(server, call.action, call.key, call.argument)


def unchecked(verdict):
    return [entry.name for entry in verdict.coverage.unchecked]


def eventually(holds):
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def has_recorded(folder, text):
    return any(text in path.read_text() for path in folder.glob("*/history.jsonl"))


def is_there(process):
    with suppress(psutil.NoSuchProcess):
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    return False


def signal_and_see_all_end(child, number):
    """Signal the group of a child, as a terminal does. Answers how many processes and open ports went with it."""
    family = [psutil.Process(child.pid), *psutil.Process(child.pid).children(recursive=True)]
    pids = {process.pid for process in family}
    ports = {each.laddr.port for each in psutil.net_connections("tcp") if each.status == "LISTEN" and each.pid in pids}
    sockets = listening(ports)
    os.killpg(child.pid, number)
    eventually(lambda: not any(map(is_there, family)) and not sockets & listening(ports))
    return len(family), len(sockets)


def listening(ports):
    """The inodes of the sockets that listen there; another test may take a port as soon as it is free."""
    rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines()[1:])
    return {row[9] for row in rows if row[3] == "0A" and int(row[1][-4:], 16) in ports}
