"""A service whose client logs in piece by piece, and whose property quotes a URL. No variable has the password."""

import socket
import sys
import time

if __name__ == "__main__":
    with socket.create_server(("", int(sys.argv[1]))) as listener:
        while True:
            with listener.accept()[0] as connection:
                connection.makefile("rb").read()

from upheld import Service

PASSWORD = f"hunter{2}" * 20  # longer than a line


def ask(_call, server):
    for before, after in (("GET / HTTP/1.1\r\nAuthorization: Bearer ", "\r\n\r\n"), ("AMQP\0PLAIN\0app\0", "\0")):
        with socket.create_connection((server.host, server.port)) as connection:
            for piece in (before, PASSWORD, after):
                connection.sendall(piece.encode())
                time.sleep(0.01)


def delivered(_run):
    raise AssertionError(f"nothing reached amqp://app:{PASSWORD}@broker/orders")


WORDS = ["python", "logging_in_service.py", "{port}"]
SERVICE = Service.from_command(WORDS, ask, actions=["put"], nodes=1, time_scale=1, always=[delivered])
