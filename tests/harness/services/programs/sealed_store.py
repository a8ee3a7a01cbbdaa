"""Stores of one register in a file. They differ in what they do if its checksum is wrong."""

import json
import os
import socket
import sys
import zlib
from functools import partial
from pathlib import Path

from upheld import Service

FILE = Path("value")


def save(value):
    body = json.dumps(value).encode()
    with Path("value.new").open("wb") as file:
        file.write(b"%010d" % zlib.crc32(body) + body)
        file.flush()
        os.fsync(file)
    Path("value.new").replace(FILE)
    os.sync()


def start(on_damage, _machine):
    data = FILE.read_bytes() if FILE.exists() else b"%010dnull" % zlib.crc32(b"null")
    is_intact = data[:10] == b"%010d" % zlib.crc32(data[10:])
    assert is_intact or on_damage != "assert"
    if not is_intact and on_damage == "exit":
        sys.exit("the file is damaged")
    value = json.loads(data[10:]) if is_intact else None
    listener = socket.create_server(("", 80))
    while True:
        connection, _ = listener.accept()
        with connection, connection.makefile() as lines:
            if (line := lines.readline()).endswith("\n") and (is_intact or on_damage != "refuse"):
                action, argument = json.loads(line)
                if action == "write":
                    value = argument
                    save(value)
                connection.sendall(json.dumps(value if action == "read" else None).encode() + b"\n")


def perform(_machine, call):
    with socket.create_connection((call.node, 80)) as connection, connection.makefile() as lines:
        connection.sendall(json.dumps([call.action, call.argument]).encode() + b"\n")
        return json.loads(lines.readline())


def describe(on_damage, **options):
    options = {"model": "register", "nodes": 1, "faults": "rot", "must_recover": True, "time_scale": 0.2, **options}
    return Service(partial(start, on_damage), perform, **options)


FORGETS, EXITS, ASSERTS, REFUSES = map(describe, ["forget", "exit", "assert", "refuse"])
OTHER_FILES = describe("forget", rot_files="*.log")
