"""Stores of one register in a file. They differ in how they save it."""

import ctypes
import json
import os
import signal
import socket
from functools import partial
from pathlib import Path

from upheld import Service
from upheld.services import DEFAULT_FAULTS

FILE = Path("value")


def stop(*_):
    FILE.unlink(missing_ok=True)
    os._exit(0)


def start(behavior, _machine):
    if behavior == "forgets at SIGTERM":
        signal.signal(signal.SIGTERM, stop)
    if behavior == "syncs in a thread of C code":
        libc, thread = ctypes.CDLL(None), ctypes.c_ulong()
        libc.pthread_create(ctypes.byref(thread), None, libc.syncfs, ctypes.c_long(os.open(".", os.O_RDONLY)))
        libc.pthread_join(thread, None)
    os.sync()
    listener = socket.create_server(("", 80))
    while True:
        connection, _ = listener.accept()
        with connection, connection.makefile() as lines:
            if not (line := lines.readline()).endswith("\n"):
                continue
            action, argument = json.loads(line)
            if action == "write":
                save(argument, is_synced=behavior != "never syncs")
            connection.sendall((FILE.read_bytes() if action == "read" and FILE.exists() else b"null") + b"\n")


def save(value, *, is_synced):
    sync = os.sync if is_synced else lambda: None
    Path("new").write_text(json.dumps(value))
    sync()
    Path("new").replace(FILE)
    sync()


def perform(_machine, call):
    with socket.create_connection((call.node, 80)) as connection, connection.makefile() as lines:
        connection.sendall(json.dumps([call.action, call.argument]).encode() + b"\n")
        return json.loads(lines.readline())


def describe(behavior, **options):
    return Service(partial(start, behavior), perform, model="register", nodes=1, time_scale=0.2, **options)


NO_SYNC = describe("never syncs")
FORGETS = describe("forgets at SIGTERM")
C_CODE = describe("syncs in a thread of C code")
NO_FILE_TO_DAMAGE = describe("correct", faults=[*DEFAULT_FAULTS, "rot"], rot_files="*.log")
NEVER_CRASHES = describe("never syncs", never_crash="n1")
