"""Shards that their owners hand on, written from the page of the suite, and bugs planted in them."""

from __future__ import annotations

from upheld import Budget, SequentialNode
from upheld.conformance import MS, SECOND, Implementation, MoveShard, Redirect, Result, ShardGet, ShardNotes, ShardPut
from upheld.impl.node import Error, Request, Value


class Shard(Request, frozen=True):
    """What a node knows of a shard. It is also the request that hands the shard over."""

    number: int
    owner: str
    epoch: int = 0
    rows: tuple[tuple[int, Value], ...] = ()


class Node(SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        self.shards = [context.stored.get(("shard", at), Shard(0, at, peer)) for at, peer in enumerate(context.peers)]

    async def start(self):
        for shard in self.shards:
            if shard.owner == self.context.id:
                ShardNotes(self.out).serves(shard.number)
            elif shard.epoch:
                self.resume(shard)

    def resume(self, shard):
        self.spawn(self.hand_over, shard)

    async def hand_over(self, shard):
        await self.insist(shard.owner, shard, every_ns=self.context.settings["retry_ns"])

    def save(self, shard):
        self.shards[shard.number] = shard
        self.out.store(("shard", shard.number), shard)
        self.out.sync()

    def is_new(self, offer):
        return offer.epoch > self.shards[offer.number].epoch

    async def handle(self, sender, message):
        if isinstance(message, Shard):
            if self.is_new(message):
                self.save(message)
                ShardNotes(self.out).serves(message.number)
            self.out.send(sender, Result(message.msg_id))
            return
        shard, value = self.shards[message.shard], None
        if not self.may_serve(shard):
            self.out.send(sender, Redirect(message.msg_id, shard.owner))
            return
        match message:
            case ShardGet():
                value = dict(shard.rows).get(message.key)
            case ShardPut():
                rows = {**dict(shard.rows), message.key: message.value}
                self.save(Shard(0, shard.number, shard.owner, shard.epoch, tuple(rows.items())))
            case MoveShard() if message.to != self.context.id:
                self.move(Shard(0, shard.number, message.to, shard.epoch + 1, shard.rows))
        self.out.send(sender, Result(message.msg_id, value))

    def may_serve(self, shard):
        return shard.owner == self.context.id

    def move(self, shard):
        self.save(shard)
        ShardNotes(self.out).releases(shard.number)
        self.spawn(self.hand_over, shard)


class AcceptsOldOffers(Node):
    def is_new(self, offer):
        return self.shards[offer.number].owner != self.context.id


class MovesOneKey(Node):
    def move(self, shard):
        super().move(Shard(0, shard.number, shard.owner, shard.epoch, shard.rows[:1]))


class DoesNotResume(Node):
    def resume(self, shard):
        """Do nothing."""


class UndoesMoves(Node):
    """Acknowledges a move before it has begun, so a crash or another move cancels it."""

    def move(self, shard):
        self.spawn(self.move_later, shard.number, shard.owner)

    async def move_later(self, number, to):
        await self.sleep(self.context.settings["retry_ns"])
        if self.may_serve(shard := self.shards[number]):
            super().move(Shard(0, number, to, shard.epoch + 1, shard.rows))


class IgnoresMoves(Node):
    def move(self, shard):
        """Do nothing."""


class WaitsForFirstNode(Node):
    async def handle(self, sender, message):
        if isinstance(message, ShardPut):
            await self.hand_over(Shard(0, 0, self.context.peers[0]))
        await super().handle(sender, message)


class WaitsForTarget(Node):
    """A correct store that acknowledges a move at once, but serves the shard until the target is reachable."""

    def __init__(self, context):
        super().__init__(context)
        self.moving = set()

    async def handle(self, sender, message):
        if isinstance(message, MoveShard) and message.shard in self.moving:
            self.out.send(sender, Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE))
        else:
            await super().handle(sender, message)

    def move(self, shard):
        self.moving.add(shard.number)
        self.spawn(self.move_later, shard.number, shard.owner)

    async def move_later(self, number, to):
        await self.insist(to, Shard(0, number, to), every_ns=self.context.settings["retry_ns"])
        self.moving.remove(number)
        shard = self.shards[number]
        super().move(Shard(0, number, to, shard.epoch + 1, shard.rows))


HANDOVER = Implementation(
    Node,
    settings={"retry_ns": 100 * MS},
    mutants=(AcceptsOldOffers, MovesOneKey, DoesNotResume, UndoesMoves, IgnoresMoves, WaitsForFirstNode),
)
DELAYED_MOVES = Implementation(
    WaitsForTarget,
    settings={"retry_ns": 100 * MS, "recovery_ns": SECOND},
    budget=Budget(faults=frozenset({"partition", "loss"})),
)
