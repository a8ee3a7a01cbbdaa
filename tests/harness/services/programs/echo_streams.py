"""An echo server, and actions that observe it across a faulty network."""

import asyncio
import random
import socket
import socketserver
import threading
import time
from contextlib import suppress
from types import SimpleNamespace

from socket_behaviors import failure

ECHO, GROUP = ("n1", 7), "239.1.1.1"
OPEN = []


class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        OPEN.append(self)
        with suppress(OSError):
            while data := self.request.recv(100_000):
                if data == b"z":
                    time.sleep(10)
                self.request.sendall(bytes([len(OPEN)]) if data == b"?" else data)
        OPEN.remove(self)


def start(machine):
    threading.Thread(target=socketserver.ThreadingTCPServer(("", 7), Echo).serve_forever, args=[None]).start()
    with socket.create_server(("localhost", 8)), socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind(("", 7))
        if machine.name == "n2":
            udp.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton(GROUP) + bytes(4))
        while True:
            udp.sendto(socket.gethostname().encode(), udp.recvfrom(1)[1])


def stream():
    parts = [bytes(random.choices(range(32), k=5)) * random.choice((1, 50, 20_000)) for _ in range(40)]
    connection = socket.create_connection(ECHO)

    def write():
        for part in parts:
            connection.sendall(part)
            time.sleep(random.choice((0, 0.3)))
        connection.shutdown(socket.SHUT_WR)

    threading.Thread(target=write).start()
    time.sleep(random.choice((0, 30)))
    return connection.makefile("rb").read() == b"".join(parts)


def first_read(*messages):
    async def main():
        reader, writer = await asyncio.open_connection(*ECHO)
        for message in messages:
            writer.write(message.encode())
        return (await asyncio.wait_for(reader.read(100), 5)).decode()

    return asyncio.run(main())


def after_fault(how):
    """Return the error that a connection reports after 5 s, and the time at which it does."""
    started, connection = time.monotonic(), socket.create_connection(ECHO, 990)
    if how == "keepalive":
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in ((socket.TCP_KEEPIDLE, 20), (socket.TCP_KEEPINTVL, 2), (socket.TCP_KEEPCNT, 3)):
            connection.setsockopt(socket.IPPROTO_TCP, name, value)
    time.sleep(5)
    if how == "write":
        connection.send(b"x")
    error = failure(socket.create_connection, ECHO) if how == "connect" else failure(connection.recv, 1)
    return error, round(time.monotonic() - started)


def ask(text):
    with socket.create_connection(ECHO) as connection:
        connection.send(text.encode())
        return connection.recv(1)[0]


def unreachable():
    assert (socket.getfqdn(), socket.gethostbyname("n1")) == ("c0", "10.0.0.1")
    targets = ("n1", 8), ("localhost", 7), ("n9", 7), ("10.0.0.9", 7)
    return [failure(socket.create_connection, each) for each in targets]


def discover(address):
    udp, names = socket.socket(type=socket.SOCK_DGRAM), []
    udp.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    udp.settimeout(1)
    udp.sendto(b"", (address, 7))
    with suppress(TimeoutError):
        while True:
            names.append(udp.recv(9).decode())
    return sorted(names)


def perform(_, call):
    name, *arguments = call.action.split()
    return globals()[name](*arguments)


SERVICE = SimpleNamespace(start=start, connect=None, perform=perform, definite=())
