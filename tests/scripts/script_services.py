"""A store whose nodes broadcast their tables, and in which the larger value wins. The setting `bug` breaks it."""

import json
import os
import socket
import threading
import time
from dataclasses import replace
from pathlib import Path

from upheld import Service

PORT = 7000


def start(machine):
    bug = machine.settings.get("bug")
    file = Path("table")
    text = file.read_text() if file.exists() else "{}"
    table = json.loads(text if bug == "crash loop" else text or "{}")
    with file.open("a") as created:
        os.fsync(created)
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    server.bind(("", PORT))

    def gossip():
        while bug != "silent":
            time.sleep(0.5)
            server.sendto(json.dumps(table).encode(), ("255.255.255.255", PORT))

    threading.Thread(target=gossip).start()
    while True:
        data, sender = server.recvfrom(65_000)
        for key, value in json.loads(data).items():
            assert key != "forbidden"
            if key == "disconnect":
                raise ConnectionResetError
            if value > table.get(key, 0):
                table[key] = value
                if bug != "volatile":
                    file.write_text(json.dumps(table))  # it is never synced
        if sender[1] != PORT:
            server.sendto(json.dumps(table).encode(), sender)


def exchange(node, request):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps(request).encode(), (node, PORT))
        return json.loads(client.recv(65_000))


def perform(_, call):
    table = exchange(call.node, {call.key: call.argument} if call.action == "put" else {})
    return table.get(call.key, 0) if call.action == "get" else None


def start_queue(_):
    """Serve a queue that drops the element 99."""
    elements = []
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("", PORT))
    while True:
        data, sender = server.recvfrom(100)
        element = json.loads(data)
        if element not in {None, 99}:
            elements.append(element)
        server.sendto(json.dumps(elements.pop(0) if element is None and elements else None).encode(), sender)


def perform_on_one_key(_, call):
    """Perform a call of a register or a set. Each element of the set is a key."""
    if call.action == "add":
        exchange(call.node, {call.argument: 1})
        return None
    if call.action == "write":
        exchange(call.node, {"register": call.argument})
        return None
    table = exchange(call.node, {})
    return table.get("register") or [int(each) for each in table]


GOSSIP = Service(start, perform, nodes=2, initial=0, consistency="eventual", time_scale=0.5, faults="partition")
SILENT = replace(GOSSIP, settings={"bug": "silent"})
VOLATILE = replace(GOSSIP, settings={"bug": "volatile"}, faults="partition,crash")
PERSISTENT = replace(VOLATILE, settings={})
REGISTER = replace(VOLATILE, perform=perform_on_one_key, model="register", initial=None)
SET = replace(REGISTER, model="set", actions="add,read")
SINGLE = Service(start, perform, nodes=1, initial=0, time_scale=0.5, faults="power-loss", invariant=lambda _: True)
FRAGILE = replace(SINGLE, settings={"bug": "crash loop"})
PROTECTED = replace(SINGLE, nodes=2, targets="n2", never_crash="n2", settings={"bug": "silent"})
QUEUE = Service(
    start_queue,
    lambda _, call: exchange(call.node, call.argument),
    model="queue",
    actions="enqueue,dequeue",
    nodes=1,
    time_scale=0.5,
)
