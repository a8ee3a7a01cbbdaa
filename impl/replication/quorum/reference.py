"""The reference quorum store: the multi-writer ABD register for each key, with anti-entropy.

Source: Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems" (1995), and Lynch and Shvartsman,
"Robust Emulation of Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts" (1997).

The node that receives a request asks R replicas for their copies. A write then sends a higher version to W replicas,
and a read sends back the newest copy that it found. A delete writes None, which stays as a tombstone.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...conformance.store import Delete, Get, Put, Result
from ...conformance.versions import QuorumNotes
from ...node import Context, Error, Message, NodeId, Reply, Request, Value
from ...sequential import SequentialNode


class Copy(Message, frozen=True):
    """A value of a key. Its version is a counter, the coordinator, and a number that the coordinator uses only once."""

    key: str
    version: tuple[int, NodeId, int] = (0, "", 0)
    value: Value = None


class Query(Request, frozen=True):
    """A request for the replica's copy of a key."""

    key: str


class Update(Request, frozen=True):
    """A request to store a copy, unless the replica has a newer one."""

    copy: Copy


class Held(Reply, frozen=True):
    """The reply to `Query` and `Update`: the replica's durable copy."""

    copy: Copy


class Gossip(Message, frozen=True):
    """All copies of a replica."""

    copies: tuple[Copy, ...]


class QuorumNode(SequentialNode):
    """A replica of every key, and the coordinator of the requests that it receives.

    Settings: `r`, `w`, `timeout_ns` (the wait for a quorum) and `anti_entropy_ns` (the period of gossip).
    """

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.r: int = context.settings["r"]
        self.w: int = context.settings["w"]
        self.call_timeout_ns = context.settings["timeout_ns"]
        self.copies: dict[str, Copy] = {copy.key: copy for copy in context.stored.values()}

    async def start(self) -> None:
        """Record the recovered versions, and send all copies to one node after another."""
        QuorumNotes(self.out).recovered({key: copy.version for key, copy in self.copies.items()})
        while others := [peer for peer in self.context.peers if peer != self.context.id]:
            for peer in others:
                await self.sleep(self.context.settings["anti_entropy_ns"])
                self.gossip(peer)

    def gossip(self, peer: NodeId) -> None:
        self.out.send(peer, Gossip(tuple(self.copies.values())))

    async def handle(self, sender: NodeId, message: Message) -> None:
        match message:
            case Get() | Put() | Delete():
                reply = await self.coordinate(message)
                self.out.send(sender, reply)
            case Query():
                self.out.send(sender, Held(message.msg_id, self.copy_of(message.key)))
            case Update():
                self.adopt(message.copy)
                self.out.send(sender, Held(message.msg_id, self.copy_of(message.copy.key)))
            case Gossip():
                for copy in message.copies:
                    self.adopt(copy)

    # --- the coordinator

    async def coordinate(self, request: Get | Put | Delete) -> Reply:
        """Run both phases. Only a failure of the first is definite, because the second may reach some replicas."""
        copies = await self.ask(Query(0, request.key), self.r)
        if len(copies) < self.r:
            return Error(request.msg_id, Error.TEMPORARILY_UNAVAILABLE, "no read quorum")
        newest = max(copies, key=lambda copy: copy.version)
        if isinstance(request, Get):
            is_stored = await self.write_back(newest)
        else:
            value = request.value if isinstance(request, Put) else None
            is_stored = await self.write(Copy(request.key, self.next_version(newest), value))
        if not is_stored:
            return self.no_write_quorum(request)
        return Result(request.msg_id, newest.value if isinstance(request, Get) else None)

    def next_version(self, newest: Copy) -> tuple[int, NodeId, int]:
        return newest.version[0] + 1, self.context.id, self.fresh()

    def no_write_quorum(self, request: Request) -> Error:
        return Error(request.msg_id, Error.TIMEOUT, "no write quorum")

    async def write(self, copy: Copy) -> bool:
        """Send a copy to all replicas, and return whether W of them have it or a newer one."""
        return len(await self.ask(Update(0, copy), self.w)) >= self.w

    async def write_back(self, copy: Copy) -> bool:
        """Store the result of a read on W replicas, so that no later read returns an older value."""
        return await self.write(copy)

    async def ask(self, request: Request, enough: int) -> Sequence[Copy]:
        """Send a request to all replicas, including this one, and return the copies in the first replies."""
        replies = await self.gather(dict.fromkeys(self.context.peers, request), enough=enough)
        return [reply.copy for reply in replies.values() if isinstance(reply, Held)]

    # --- the replica

    def copy_of(self, key: str) -> Copy:
        return self.copies.get(key) or Copy(key)

    def adopt(self, copy: Copy) -> None:
        """Store a copy if it is newer than the replica's own."""
        if self.is_newer(copy):
            self.copies[copy.key] = copy
            self.persist(copy)
            QuorumNotes(self.out).stored(copy.key, copy.version, copy.value)

    def is_newer(self, copy: Copy) -> bool:
        return copy.version > self.copy_of(copy.key).version

    def persist(self, copy: Copy) -> None:
        self.out.store(copy.key, copy)
        self.out.sync()
