"""The cost of a connection through the proxy of a cluster, compared with a direct one.

    python benchmarks/servers.py [--connections 500] [--idle 400]

Each connection carries one request to the example server. The figure is the CPU time of this process, which runs the
client and the proxy. During a fault the proxy must also find out who opened each connection. The idle connections stand
for the other sockets of a busy machine.
"""

from __future__ import annotations

import argparse
import socket
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import upheld

SERVER = [sys.executable, str(Path(__file__).parents[1] / "examples/servers/kv.py"), "{port}", "{addresses}"]


def measure(host: str, port: int, connections: int) -> float:
    """Return the CPU time of one connection in milliseconds."""
    began = time.process_time()
    for _ in range(connections):
        with socket.create_connection((host, port)) as connection:
            connection.sendall(b'["get", "x", null]\n')
            connection.recv(100)
    return (time.process_time() - began) * 1000 / connections


def main() -> None:
    """Print the cost of each way to connect."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--connections", type=int, default=500)
    parser.add_argument("--idle", type=int, default=400)
    options = parser.parse_args()
    with upheld.cluster(SERVER) as servers, ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        for _ in range(options.idle):
            stack.enter_context(socket.create_connection(listener.getsockname()))
            stack.enter_context(listener.accept()[0])
        first, shared = servers[0], int(servers[0].fill("{proxy}"))
        costs = {
            "direct": measure(first.host, first.port, options.connections),
            "proxy": measure(first.host, shared, options.connections),
        }
        with servers.fault("partition", sides=[["n3"]]):
            costs["proxy, during a fault"] = measure(first.host, shared, options.connections)
    for name, cost in costs.items():
        print(f"{name:<24}{cost:>6.2f} ms{cost / costs['direct']:>7.1f}x")


if __name__ == "__main__":
    main()
