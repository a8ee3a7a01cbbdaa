"""An echo server that plants the bug `settings["bug"]` in upheld's runtime, and clients that pass wrong arguments."""

import logging
import os
import select
import socket
import time
from functools import partial

from upheld import Service
from upheld.harness.services.runtime.core.link import LINK

PORT = 7000

MISTAKES = {
    "KeyError": "{}[self]",
    "IndexError": "[][0]",
    "AssertionError": "assert not self",
    "NameError": "undefined",
    "ZeroDivisionError": "1 / 0",
}


def plant(machine):
    from upheld.harness.services.runtime.network import streams

    place, bug, host = machine.settings.get("bug", ("", "", ""))
    if host == machine.name and place == "event":
        LINK.handlers["tcp"] = lambda *_: None.missing
    elif host == machine.name:
        exec(f"def broken(self, *_): {MISTAKES[bug]}", vars(streams))  # as a line of that module
        streams.Stream.receive = streams.broken


def start(machine):
    plant(machine)
    server = socket.create_server(("", PORT))
    while True:
        try:
            with server.accept()[0] as connection:
                connection.sendall(connection.recv(10))
        except Exception:
            if machine.settings["bug"][0] != "event":
                logging.exception("a request failed")  # noqa: LOG015


WRONG_CALLS = {
    "TypeError": lambda: socket.socket().sendall("text"),
    "TypeError of an address": lambda: socket.getnameinfo(("n1",), 0),
    "ValueError": lambda: time.sleep(-1),
    "OSError": lambda: os.close(9_999),
    "KeyError of poll": lambda: select.poll().unregister(0),
    "KeyError of a callback": lambda: select.select(iter(partial({}.pop, 0), None), [], []),
    "ConnectionRefusedError": lambda: socket.create_connection(("n1", PORT + 1)),
}


def perform(machine, call):
    if call.action in WRONG_CALLS:
        WRONG_CALLS[call.action]()
    plant(machine)
    with socket.create_connection(("n1", PORT), timeout=1) as connection:
        connection.sendall(b"x")
        return connection.recv(10).decode()


SERVICE = Service(start, perform, nodes=1)
