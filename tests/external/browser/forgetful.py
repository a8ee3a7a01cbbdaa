"""A service that keeps its values in memory, for the report on an application."""

import json
import socket
import sys

from upheld import Service


def ask(call, server):
    with socket.create_connection((server.host, server.port)) as connection:
        connection.sendall(json.dumps([call.action, call.key, call.argument]).encode() + b"\n")
        return json.loads(connection.makefile().readline())


def reads_find_a_value(run):
    assert all(call.result is not None for call in run.calls if call.action == "get")


def serve(port):
    values = {}
    listener = socket.create_server(("", port))
    while True:
        with listener.accept()[0] as connection:
            action, key, value = json.loads(connection.makefile().readline())
            if action == "put":
                values[key] = value
                print("stored", key)  # noqa: T201  # the report shows it
            connection.sendall(json.dumps(values.get(key) if action == "get" else None).encode() + b"\n")


if __name__ == "__main__":
    serve(int(sys.argv[1]))
else:
    SERVICE = Service.from_command(
        "python forgetful.py {port}", ask, nodes=2, model="kv", actions="get,put", always=reads_find_a_value
    )
