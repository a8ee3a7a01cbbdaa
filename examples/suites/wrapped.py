"""A wrapper that runs a library in the suite `linearizable-store`.

The library's messages travel as JSON, which turns tuples into lists and keys into strings. If that matters, use
`pickle.dumps` and a message field of type `bytes`.
"""

# ruff: noqa: ANN001, ANN201, ANN204, ARG002, D101

import json

from upheld import Budget, Message
from upheld.conformance import MS, Implementation, Put, Result


class Relay:
    """A library that knows nothing of upheld. It forwards commands to a leader, so links must not duplicate them."""

    def __init__(self, name, leader, send):
        self.name, self.leader, self.send = name, leader, send
        self.values, self.batch, self.callbacks = {}, [], {}

    def submit(self, command, callback):
        self.callbacks[command["id"]] = callback
        self.batch.append(command)

    def tick(self):
        if self.batch:
            self.send(self.leader, {"commands": self.batch})
            self.batch = []

    def receive(self, sender, message):
        for command in message.get("commands", []):
            if "value" in command:
                self.values[command["key"]] = command["value"]
            self.send(sender, {"done": command["id"], "value": self.values.get(command["key"])})
        if callback := self.callbacks.pop(message.get("done"), None):
            callback(message["value"])


class Packet(Message, frozen=True):
    text: str  # a message must be immutable, so it holds the dictionary as JSON
    wrapped_kind: str  # lets upheld aim faults at each kind of message


class Wrapper:
    """Turns the library's callback into messages, a timer into ticks, and client requests into calls."""

    def __init__(self, context):
        self.relay = Relay(context.id, context.peers[0], self.send)

    def send(self, to, message):
        self.out.send(to, Packet(json.dumps(message), "done" if "done" in message else "commands"))

    def on_start(self, out):
        out.set_timer("tick", 10 * MS)

    def on_timer(self, name, out):
        self.out = out  # callbacks must use the outbox of the current handler
        self.relay.tick()
        out.set_timer("tick", 10 * MS)

    def on_message(self, sender, message, out):
        self.out = out
        if isinstance(message, Packet):
            self.relay.receive(sender, json.loads(message.text))
            return
        command = {"id": f"{sender}/{message.msg_id}", "key": message.key}
        if isinstance(message, Put):
            command["value"] = message.value
        self.relay.submit(command, lambda value: self.out.send(sender, Result(message.msg_id, value)))


IMPLEMENTATION = Implementation(Wrapper, ordered_links=True, budget=Budget(faults=frozenset({"delay", "partition"})))
