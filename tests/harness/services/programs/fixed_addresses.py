"""Nodes that echo on fixed ports of localhost. A request names the address to which the node passes it on."""

import json
import socket
import threading
from contextlib import suppress
from dataclasses import replace

from upheld import Service


def echo(receiver):
    while True:
        receiver.sendto(socket.gethostname().encode(), receiver.recvfrom(9)[1])


def dial(protocol, host, port):
    if protocol == "TCP":
        with socket.create_connection((host, port), timeout=0.1) as connection:
            return connection.getpeername()
    with socket.socket(type=socket.SOCK_DGRAM) as sender:
        sender.bind(("localhost", 0))
        sender.settimeout(0.1)
        sender.sendto(b"?", (host, port))
        name, address = sender.recvfrom(9)
        return name.decode(), *address


def start(machine):
    address = "localhost", 5000 + int(machine.name[1:])
    receiver = socket.socket(type=socket.SOCK_DGRAM)
    receiver.bind(address)
    threading.Thread(target=echo, args=[receiver]).start()
    with socket.create_server(address), socket.create_server(("", 80)) as listener:
        while True:
            with listener.accept()[0] as connection, connection.makefile() as lines:
                try:
                    result = dial(*json.loads(lines.readline()))
                except OSError as error:
                    result = type(error).__name__
                connection.sendall(json.dumps(result).encode())


def perform(_, call):
    target = call.argument if isinstance(call.argument, list) else ["UDP", "localhost", 5002]
    with socket.create_connection((call.node, 80)) as connection:
        connection.sendall(json.dumps(target).encode() + b"\n")
        return json.load(connection.makefile())


UNDECLARED = Service(start, perform, nodes=2, actions="dial", invariant=lambda _: True, time_scale=1, faults="calm")
SERVICE = replace(
    UNDECLARED, addresses={"localhost:5002": "n2", "db2": "n2", "192.0.2.7": "n2", "box:5001": "n1", "box:5002": "n2"}
)


def start_and_rejoin(machine):
    """Look for n2 only after a restart."""
    marker = machine.folder / "started"
    if marker.exists():
        with suppress(OSError):
            dial("TCP", "localhost", 5002)
    marker.touch()
    start(machine)


def dial_nobody(client, call):
    return perform(client, call._replace(argument=["TCP", "localhost", 9]))


REJOINS = replace(UNDECLARED, start=start_and_rejoin, perform=dial_nobody)
