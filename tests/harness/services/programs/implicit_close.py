"""n1 relies on its socket being closed when a function returns, and n2 tells whether it was."""

import socket
import time

from upheld import Service


def work():
    connection = socket.create_connection(("n2", 80))
    connection.sendall(b"x")
    time.sleep(3)


def start(machine):
    if machine.name == "n1":
        time.sleep(0.5)
        work()
        time.sleep(1000)
    listener = socket.create_server(("", 80))
    connection = listener.accept()[0]
    connection.recv(1)
    connection.recv(1)
    with listener.accept()[0] as client:
        client.sendall(b"closed")
    time.sleep(1000)


def perform(_, call):
    with socket.create_connection(("n2", 80)) as connection:
        return connection.makefile().read()


SERVICE = Service(start, perform)
