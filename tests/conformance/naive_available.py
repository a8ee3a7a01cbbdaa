"""A store that gossips its whole state, written from the page of the suite, and bugs planted in it."""

from __future__ import annotations

from upheld import Message, SequentialNode
from upheld.conformance import MS, Get, Implementation, Put, Result


class Gossip(Message, frozen=True):
    rows: tuple[tuple[str, tuple[int, str, int]], ...]


class Replica(SequentialNode):
    """Each row is a Lamport timestamp, the writer and the value."""

    def __init__(self, context):
        super().__init__(context)
        self.rows = dict(context.stored.get("rows", ()))

    async def start(self):
        while True:
            await self.sleep(self.context.settings["gossip_ns"])
            self.gossip(self.rows)

    def gossip(self, keys):
        for peer in self.context.peers:
            self.out.send(peer, Gossip(tuple((key, self.rows[key]) for key in keys)))

    def save(self):
        self.out.store("rows", tuple(self.rows.items()))
        self.out.sync()

    def wins(self, row, current):
        return row > current

    def merge(self, rows):
        if newer := {key: row for key, row in rows if self.wins(row, self.rows.get(key, (0,)))}:
            self.rows |= newer
            self.save()

    async def put(self, key, value):
        time = 1 + max((row[0] for row in self.rows.values()), default=0)
        self.rows[key] = (time, self.context.id, value)
        self.save()

    async def handle(self, sender, message):
        match message:
            case Gossip():
                self.merge(message.rows)
            case Get():
                self.out.send(sender, Result(message.msg_id, self.rows.get(message.key, (None,))[-1]))
            case Put():
                await self.put(message.key, message.value)
                self.out.send(sender, Result(message.msg_id))


class KeepsOwnOnTies(Replica):
    def wins(self, row, current):
        return row[0] > current[0]


class NeverSyncs(Replica):
    def save(self):
        """Do nothing."""


class PushesSingleWrites(Replica):
    async def put(self, key, value):
        await super().put(key, value)
        self.gossip([key])


class GossipsOneBatch(Replica):
    def gossip(self, keys):
        super().gossip(list(keys)[:20])


class SilentAfterRestart(Replica):
    """Knows only in memory that it has something to replicate."""

    has_written = False

    def gossip(self, keys):
        if self.has_written:
            super().gossip(keys)

    async def put(self, key, value):
        self.has_written = True
        await super().put(key, value)


class PrefersLastNodes(Replica):
    def wins(self, row, current):
        return (row[1:2], row) > (current[1:2], current)


class WaitsForMajority(Replica):
    async def put(self, key, value):
        await super().put(key, value)
        while await self.majority(Get(0, key)) is None:
            pass


GOSSIP = Implementation(
    Replica,
    settings={"gossip_ns": 300 * MS},
    features=("read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads"),
    mutants=(
        GossipsOneBatch,
        KeepsOwnOnTies,
        NeverSyncs,
        PushesSingleWrites,
        SilentAfterRestart,
        PrefersLastNodes,
        WaitsForMajority,
    ),
)
