"""Stores that violate causality only across two keys, and a service with and without that flaw."""

import json
import socket
from dataclasses import replace

from script_stores import CausalStore, EagerGossip, Entry, Gossip, Update

from upheld import Service
from upheld.conformance import Implementation, Put, Result

PORT = 7000
GUARANTEES = ["read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads"]


class RepairsByKey(Gossip):
    """Has Lamport timestamps, and periodically sends each key in its own message."""

    def on_message(self, sender, message, out):
        if isinstance(message, Put):
            clock = max((stamped[0] for stamped in self.values.values()), default=0)
            self.write(Update(message.key, (clock + 1, self.context.id, message.value)), out)
            out.send(sender, Result(message.msg_id))
        else:
            super().on_message(sender, message, out)


class Relays(RepairsByKey, EagerGossip):
    """Also passes on each new value at once."""


class SendsOwnWrites(RepairsByKey):
    """Sends only the values that it has accepted from clients."""

    def on_timer(self, name, out):
        for peer in self.context.peers:
            for key, stamped in self.values.items():
                if stamped[1] == self.context.id:
                    out.send(peer, Entry(key, stamped))
        self.on_start(out)


PROMISING = Implementation(Relays, features=GUARANTEES)
KEEPING = Implementation(CausalStore, features=GUARANTEES)


def serve(machine):
    """Broadcast each write, with the whole table if the setting `is_causal` is true."""
    table = {}
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    server.bind(("", PORT))
    while True:
        data, sender = server.recvfrom(65_000)
        action, key, value = json.loads(data)
        if action == "merge":
            for each, stamped in value.items():
                table[each] = max(stamped, table.get(each, stamped))
            continue
        if action == "put":
            table[key] = [max((stamped[0] for stamped in table.values()), default=0) + 1, value]
            sent = table if machine.settings["is_causal"] else {key: table[key]}
            server.sendto(json.dumps(["merge", None, sent]).encode(), ("255.255.255.255", PORT))
        result = table[key][1] if action == "get" and key in table else None
        server.sendto(json.dumps(result).encode(), sender)


def perform(_, call):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.sendto(json.dumps([call.action, call.key, call.argument]).encode(), (call.node, PORT))
        return json.loads(client.recv(65_000))


CAUSAL = Service(serve, perform, consistency="causal", time_scale=0.5, faults="partition", settings={"is_causal": True})
UNORDERED = replace(CAUSAL, settings={"is_causal": False})
