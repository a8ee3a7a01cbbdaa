"""A server that dies with connections in various states. The behaviors also run against a real process."""

import errno
import os
import socket
import struct
import sys
import time
from pathlib import Path
from threading import Thread
from types import SimpleNamespace

from upheld import Service

PORT = 7000
KILLED_BY_S = 2


def handle(connection, command):
    if command == b"l":
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    if command == b"s":
        Thread(target=os.sync).start()
        time.sleep(0.1)
    connection.sendall(b"k")
    if command == b"w":
        time.sleep(0.7)
        connection.sendall(b"last")
    if command == b"x":
        os._exit(1)
    if command == b"r":
        raise OSError("broken")
    if command == b"b":
        time.sleep(100)


def serve(listener):
    connections = []
    while True:
        connections.append(listener.accept()[0])
        handle(connections[-1], connections[-1].recv(1))


def greet(address, command):
    connection = socket.create_connection(address, timeout=20)
    connection.sendall(command)
    assert connection.recv(1) == b"k"
    return connection


def read_after(command):
    def read(address, kill):
        with greet(address, command) as connection, connection.makefile() as stream:
            kill()
            return stream.read() + "EOF"

    return read


def read_in_backlog(address, kill):
    with greet(address, b"b"), socket.create_connection(address, timeout=20) as connection:
        kill()
        return connection.recv(1).decode()


def write(address, kill):
    with greet(address, b"i") as connection:
        kill()
        for _ in range(100):
            connection.sendall(b"more")
            time.sleep(0.05)


def connect(address, kill):
    kill()
    with greet(address, b"i"):
        return "connected"


def send_datagram(address, kill):
    kill()
    with socket.socket(type=socket.SOCK_DGRAM) as sender:
        sender.settimeout(20)
        sender.connect(address)
        sender.send(b"?")
        return sender.recv(1).decode()


BEHAVIORS = {
    "idle": read_after(b"i"),
    "unread data": read_after(b"ii"),
    "zero linger": read_after(b"l"),
    "exit": read_after(b"x"),
    "exception": read_after(b"r"),
    "last write": read_after(b"w"),
    "reply during a sync": read_after(b"s"),
    "backlog": read_in_backlog,
    "write": write,
    "connect": connect,
    "datagram": send_datagram,
}


def observe(behavior, address, kill):
    try:
        return BEHAVIORS[behavior](address, kill)
    except OSError as error:
        return errno.errorcode.get(error.errno, "silence")


def perform(_, call):
    """Return the observation, and after how many seconds it was made."""
    began = time.monotonic()
    observation = observe(call.action, ("n1", PORT), lambda: time.sleep(KILLED_BY_S))
    return observation, int(time.monotonic() - began)


def ask(call, server):
    address = server.host, server.port
    if call.action == "send first":
        greet(address, b"i").close()
    return connect(address, lambda: time.sleep(KILLED_BY_S))


SERVICE = SimpleNamespace(
    start=lambda _: serve(socket.create_server(("", PORT))), connect=None, perform=perform, definite=()
)
COMMAND = f"python {Path(__file__).name} {{port}}"
DEFAULT = Service.from_command(COMMAND, ask, nodes=1)
DECLARED = Service.from_command(COMMAND, ask, nodes=1, definite=ConnectionRefusedError)

if __name__ == "__main__":
    if len(sys.argv) == 1:
        serve(socket.socket(fileno=0))  # the test has opened the port
    else:
        serve(socket.create_server(("127.0.0.1", int(sys.argv[1]))))
