"""A grow-only set whose nodes send each other all their elements at an interval."""

import json
import socket
import threading
import time
from dataclasses import replace

from upheld import Service

PORT = 7000


def start(machine):
    elements = set()
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind((machine.ip, PORT))

    def gossip():
        while True:
            time.sleep(machine.settings["interval_s"])
            for peer in machine.peers:
                server.sendto(json.dumps(sorted(elements)).encode(), (peer, PORT))

    threading.Thread(target=gossip).start()
    while True:
        data, sender = server.recvfrom(65_000)
        elements.update(json.loads(data))
        if sender[1] != PORT:
            server.sendto(json.dumps(sorted(elements)).encode(), sender)


def perform(machine, call):
    added = [json.dumps([call.key, call.argument])] if call.action == "add" else []
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps(added).encode(), (call.node, PORT))
        pairs = map(json.loads, json.loads(client.recv(65_000)))
    return None if added else [element for key, element in pairs if key == call.key]


SLOW = Service(
    start, perform, model="set", actions=["add", "read"], consistency="eventual", nodes=2, settings={"interval_s": 10}
)


def perform_with_phantom(machine, call):
    """Add an element that nobody wrote to the reads of the first 9 s, which include the first final reads."""
    started_s = machine.state.setdefault("started_s", time.monotonic())
    elements = perform(machine, call)
    is_early = time.monotonic() < started_s + 9
    return [*elements, -1] if call.action == "read" and is_early else elements


PHANTOM = replace(SLOW, perform=perform_with_phantom, settings={"interval_s": 0.5})
SILENT = replace(SLOW, settings={"interval_s": 1_000})

SLOW_SET_FULL = replace(SLOW, model="set-full", consistency=None, actions=())
SLOW_JEPSEN_SET = replace(SLOW_SET_FULL, model="jepsen-set")
SILENT_SET_FULL = replace(SLOW_SET_FULL, settings=SILENT.settings)
SILENT_JEPSEN_SET = replace(SLOW_JEPSEN_SET, settings=SILENT.settings)
