"""Small replicated stores as services, on UDP. Each node keeps a versioned copy of every key in a file."""

import json
import socket
import time
from dataclasses import replace
from itertools import count
from pathlib import Path
from threading import Thread

from upheld import Service
from upheld.conformance import SECOND, Implementation

PORT = 53
WAIT_S = 0.3


def send(link, node, *message):
    link.sendto(json.dumps(message).encode(), (node, PORT))


class Node:
    """Serves reads and writes as in the ABD algorithm."""

    def __init__(self, machine):
        self.machine, self.link = machine, socket.socket(type=socket.SOCK_DGRAM)
        self.link.bind(("", PORT))
        self.data = json.loads(Path("data").read_text()) if Path("data").exists() else {}
        self.waiting, self.rounds = {}, count(time.time_ns())

    def run(self):
        while True:
            data, sender = self.link.recvfrom(1 << 16)
            kind, *arguments = json.loads(data)
            getattr(self, f"on_{kind}")(sender, *arguments)

    def merge(self, key, entry=None):
        """Keep the newer of two entries [version, value], and return it."""
        known = self.data.get(key, [[0], None])
        if entry is None or entry[0] <= known[0]:
            return known
        self.data[key] = entry
        Path("new").write_text(json.dumps(self.data))
        Path("new").replace("data")
        return entry

    def reply(self, client, value):
        self.link.sendto(json.dumps(value).encode(), client)

    def quorum(self, key, entry, then):
        """Offer an entry to all nodes, and pass the newest one of a majority to `then`."""
        number = next(self.rounds)
        self.waiting[number] = {self.machine.ip: self.merge(key, entry)}, then
        for peer in self.machine.peers:
            send(self.link, peer, "offer", number, key, entry)

    def on_offer(self, sender, number, key, entry):
        send(self.link, sender[0], "answer", number, self.merge(key, entry))

    def on_answer(self, sender, number, entry):
        if number in self.waiting:
            answers, then = self.waiting[number]
            answers[sender[0]] = entry
            if 2 * len(answers) > len(self.machine.nodes):
                del self.waiting[number]
                then(max(answers.values(), key=lambda each: each[0]))

    def on_get(self, client, key, _):
        self.quorum(key, None, lambda newest: self.quorum(key, newest, lambda _: self.reply(client, newest[1])))

    def on_put(self, client, key, value):
        def write(newest):
            version = [newest[0][0] + 1, self.machine.name, next(self.rounds)]
            self.quorum(key, [version, value], lambda _: self.reply(client, "OK"))

        self.quorum(key, None, write)


class LocalReads(Node):
    def on_get(self, client, key, _):
        self.reply(client, self.merge(key)[1])


class AssertsAtRestart(LocalReads):
    def run(self):
        marker = Path("started")
        is_restart = marker.exists()
        marker.unlink(missing_ok=True)
        assert not is_restart
        marker.touch()
        super().run()


class Misspelling(Node):
    """Raises `error` in a thread at each get, and survives it."""

    error = NameError

    def on_get(self, *request):
        Thread(target=self.fail).start()
        super().on_get(*request)

    def fail(self):
        raise self.error


class Truncated(Misspelling):
    error = ValueError


class Unreadable(Node):
    """Answers the gets of one key with a reply that makes the client raise an exception."""

    def on_get(self, client, key, value):
        if key == "y":
            self.link.sendto(b"lost", client)
        else:
            super().on_get(client, key, value)


class Gossiping(LocalReads):
    """Writes locally, and sends all its data to its peers when it is idle."""

    def run(self):
        self.link.settimeout(WAIT_S)
        while True:
            try:
                super().run()
            except TimeoutError:
                for peer in self.machine.peers:
                    send(self.link, peer, "gossip", self.data)
                self.link.settimeout(WAIT_S * (1 + next(self.rounds) % 3))

    def on_gossip(self, sender, data):
        is_ahead = any(key not in data or data[key][0] < entry[0] for key, entry in self.data.items())
        for key, entry in data.items():
            self.merge(key, entry)
        if is_ahead:
            send(self.link, sender[0], "gossip", self.data)

    def on_put(self, client, key, value):
        self.merge(key, [[self.merge(key)[0][0] + 1, self.machine.name], value])
        self.reply(client, "OK")


def perform(_, call):
    with socket.socket(type=socket.SOCK_DGRAM) as link:
        link.settimeout(WAIT_S)
        send(link, call.node, call.action, call.key, call.argument)
        return json.loads(link.recv(1000))


SERVICE = Service(lambda machine: Node(machine).run(), perform, faults="partition,crash,delay", time_scale=0.3)
STALE = replace(SERVICE, start=lambda machine: LocalReads(machine).run())
ASSERTING = replace(SERVICE, start=lambda machine: AssertsAtRestart(machine).run())
MISSPELLING = replace(SERVICE, start=lambda machine: Misspelling(machine).run())
TRUNCATED = replace(SERVICE, start=lambda machine: Truncated(machine).run())
UNREADABLE = replace(SERVICE, start=lambda machine: Unreadable(machine).run())
AVAILABLE = replace(SERVICE, start=lambda machine: Gossiping(machine).run())
WITH_SESSIONS = Implementation(AVAILABLE, settings={"gossip_ns": SECOND}, features=["read-your-writes"])
