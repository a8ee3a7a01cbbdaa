"""An available store that keeps the session guarantees for clients that stay at one replica."""

import json
import socket
import threading
import time

from upheld import Service
from upheld.conformance import Implementation

PORT = 53
ABSENT = [0, "", None]


def start(machine):
    """Write locally, and then ask the peers for all their entries. The highest Lamport timestamp wins."""
    entries = {}
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("", PORT))
        while True:
            data, sender = server.recvfrom(1000)
            action, key, argument = json.loads(data)
            if action == "merge":
                entries |= {name: max(entry, entries.get(name, ABSENT)) for name, entry in argument.items()}
            elif action == "pull":
                server.sendto(json.dumps(["merge", None, entries]).encode(), sender)
            elif action == "get":
                server.sendto(json.dumps(entries.get(key, ABSENT)[2]).encode(), sender)
            else:
                latest = max(entries.values(), default=ABSENT)
                entries[key] = [latest[0] + 1, machine.name, argument]
                for peer in machine.peers:
                    server.sendto(json.dumps(["pull", None, None]).encode(), (peer, PORT))
                time.sleep(0.1)
                server.sendto(b"null", sender)


def perform(_, call):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps([call.action, call.key, call.argument]).encode(), (call.node, PORT))
        return json.loads(client.recv(1000))


def start_with_assertion(machine):
    def check():
        assert not machine.peers

    threading.Thread(target=check).start()
    start(machine)


FEATURES = ["read-your-writes", "monotonic-reads", "monotonic-writes"]
STORE = Implementation(Service(start, perform, nodes=2, faults="delay", time_scale=1), features=FEATURES)
ASSERTING = Implementation(
    Service(start_with_assertion, perform, nodes=2, faults="delay", time_scale=1), features=FEATURES
)
