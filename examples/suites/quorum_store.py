"""A skeleton for the suite `quorum-store`.

As it is: one round for each request, with timestamps and without any repair.

upheld conform quorum-store examples/suites/quorum_store.py
"""

from __future__ import annotations

from upheld.conformance import MS, Get, Implementation, Put, QuorumNotes, Result, Version
from upheld.impl.node import Context, Error, Message, NodeId, Reply, Request, Value
from upheld.impl.sequential import SequentialNode


class Offer(Request, frozen=True):
    """A request to store a value if its version is newer. The empty version never is, so it only reads."""

    key: str
    version: tuple[Version, ...] = ()
    value: Value = None


class Held(Reply, frozen=True):
    """The replica's copy of the key."""

    version: tuple[Version, ...]
    value: Value


class Node(SequentialNode):
    """A replica and coordinator. A new instance is created at each start and restart. The notes are optional."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.call_timeout_ns = context.settings["timeout_ns"]
        self.rows = dict(context.stored)  # the version and the value of each key

    async def start(self) -> None:
        """Record what survived on the disk. Fill in: anti-entropy."""
        QuorumNotes(self.out).recovered({str(key): version for key, (version, _) in self.rows.items()})

    async def handle(self, sender: NodeId, message: Message) -> None:
        """Coordinate a client's request, or act as a replica."""
        if isinstance(message, Get | Put):
            reply = await self.coordinate(message)
            self.out.send(sender, reply)
        elif isinstance(message, Offer):
            if message.version > self.rows.get(message.key, ((), None))[0]:
                self.rows[message.key] = message.version, message.value
                self.out.store(message.key, self.rows[message.key])
                self.out.sync()
                QuorumNotes(self.out).stored(message.key, message.version, message.value)
            self.out.send(sender, Held(message.msg_id, *self.rows.get(message.key, ((), None))))

    async def coordinate(self, request: Get | Put) -> Reply:
        """Ask all replicas, and wait for a quorum."""
        offer, needed = Offer(0, request.key), self.context.settings["r"]
        if isinstance(request, Put):
            version = self.context.clock.wall_ns(), self.context.id, self.fresh()  # Fill in: your versions.
            offer, needed = Offer(0, request.key, version, request.value), self.context.settings["w"]
        replies = await self.gather(dict.fromkeys(self.context.peers, offer), enough=needed)
        copies = [reply for reply in replies.values() if isinstance(reply, Held)]
        if len(copies) < needed:
            return Error(request.msg_id, Error.TIMEOUT)  # indefinite, because some replicas may have the write
        newest = max(copies, key=lambda copy: copy.version)  # Fill in: write-back or read repair.
        return Result(request.msg_id, newest.value)


IMPLEMENTATION = Implementation(
    Node,
    settings={"n": 3, "r": 2, "w": 2, "timeout_ns": 200 * MS},  # List every timeout, under a name that ends in _ns.
    features=["blind-writes"],  # Add "write-back", "convergence" and "delete" when the nodes support them.
)
