"""A store for the suite `linearizable-store` that acknowledges writes without syncing them."""

from upheld.conformance import Get, Implementation, Put, Redirect, Result


class Node:
    def __init__(self, context):
        self.context, self.rows = context, dict(context.stored)

    def on_start(self, out): ...

    def on_timer(self, name, out): ...

    def on_message(self, sender, message, out):
        leader = self.context.peers[0]
        if self.context.id != leader:
            out.send(sender, Redirect(message.msg_id, leader))
        elif isinstance(message, Get):
            out.send(sender, Result(message.msg_id, self.rows.get(message.key)))
        elif isinstance(message, Put):
            self.rows[message.key] = message.value
            out.store(message.key, message.value)
            out.send(sender, Result(message.msg_id))


IMPLEMENTATION = Implementation(Node)
