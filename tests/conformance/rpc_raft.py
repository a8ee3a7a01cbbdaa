"""A third Raft for the tests of the suite, written with coroutines.

It polls its clock, has one call in flight per follower, appends a no-op, confirms reads with a round of calls, rejects
clients with an error in place of a redirect, and takes snapshots.
"""

from __future__ import annotations

from typing import Any

from upheld import Context, Error, Message, Reply, Request, SequentialNode
from upheld.conformance import Get, Implementation, Put, RaftNotes, Result


class AskVote(Request, frozen=True):
    term: int
    last: tuple[int, int]


class Append(Request, frozen=True):
    term: int
    previous: tuple[int, int]
    entries: tuple[tuple[int, Put | None], ...]
    commit: int
    snapshot: tuple[tuple[str, int], ...] | None = None


class Answer(Reply, frozen=True):
    term: int
    success: bool


class RpcRaft(SequentialNode):
    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.others = [peer for peer in context.peers if peer != context.id]
        self.term, self.voted, self.base, self.image, self.log = context.stored.get(
            "state", (0, None, 0, (), ((0, None),))
        )
        self.data, self.commit = dict(self.image), self.base
        self.leading = self.deadline_ns = 0
        self.match: dict[str, int] = {}
        self.heard_ns: dict[str, int] = {}
        self.writers: dict[tuple[int, int], str] = {}

    @property
    def last(self) -> int:
        return self.base + len(self.log) - 1

    def term_at(self, index: int) -> int:
        return int(self.log[index - self.base][0])

    def save(self) -> None:
        self.out.store("state", (self.term, self.voted, self.base, self.image, self.log))
        self.out.sync()

    def postpone(self) -> None:
        low, high = self.context.settings["election_min_ns"], self.context.settings["election_max_ns"]
        self.deadline_ns = self.context.clock.monotonic_ns() + low + self.context.rng.below(high - low)

    def see(self, term: int) -> None:
        if term > self.term:
            self.term, self.voted = term, None
            self.save()

    def vote(self, candidate: str) -> None:
        self.voted = candidate
        self.save()
        RaftNotes(self.out).voted(self.term, candidate)
        self.postpone()

    def append(self, index: int, entries: tuple[tuple[int, Put | None], ...]) -> None:
        self.log = self.log[: index - self.base] + entries
        self.save()
        for each, (term, command) in enumerate(entries, index):
            RaftNotes(self.out).appended(each, term, command)

    async def start(self) -> None:
        RaftNotes(self.out).restored(self.term, self.voted, [term for term, _ in self.log[1:]], self.base)
        self.postpone()
        while True:
            await self.sleep(self.context.settings["heartbeat_ns"] // 2)
            if (not self.leading or self.leading < self.term) and self.context.clock.monotonic_ns() > self.deadline_ns:
                self.term += 1
                self.vote(self.context.id)
                self.match = {}
                votes = {self.context.id}
                for peer in self.others:
                    self.spawn(self.solicit, peer, self.term, votes)
                self.count(votes)

    async def solicit(self, peer: str, term: int, votes: set[str]) -> None:
        reply = await self.call(peer, AskVote(0, term, (self.term_at(self.last), self.last)))
        if isinstance(reply, Answer):
            self.see(reply.term)
            if reply.success and self.term == term > self.leading:
                votes.add(peer)
                self.count(votes)

    def count(self, votes: set[str]) -> None:
        if 2 * len(votes) > len(self.context.peers):
            self.leading, self.heard_ns = self.term, {}
            RaftNotes(self.out).leads(self.term)
            self.append(self.last + 1, ((self.term, None),))
            self.advance()
            for peer in self.others:
                self.spawn(self.replicate, peer, self.term)

    async def replicate(self, peer: str, term: int) -> None:
        previous = self.last - 1
        while self.term == term:
            snapshot, previous = self.image if previous < self.base else None, max(previous, self.base)
            entries, sent_ns = self.log[previous - self.base + 1 :], self.context.clock.monotonic_ns()
            request = Append(0, term, (previous, self.term_at(previous)), entries, self.commit, snapshot)
            reply = await self.call(peer, request, timeout_ns=self.context.settings["election_min_ns"])
            if not isinstance(reply, Answer):
                continue
            self.see(reply.term)
            if not reply.success:
                previous -= 1
            elif self.term == term:
                previous = self.match[peer] = previous + len(entries)
                self.heard_ns[peer] = sent_ns
                self.advance()
                await self.sleep(self.context.settings["heartbeat_ns"] // 2)
        self.postpone()

    def advance(self) -> None:
        indices = sorted([self.last, *(self.match.get(peer, 0) for peer in self.others)], reverse=True)
        index = indices[len(indices) // 2]
        if index > self.commit and self.term_at(index) == self.term:
            self.apply(index)

    def apply(self, last: int) -> None:
        while self.commit < last:
            self.commit += 1
            term, put = self.log[self.commit - self.base]
            RaftNotes(self.out).committed(self.commit, term)
            RaftNotes(self.out).applied(self.commit, term, put)
            if put is not None:
                self.data[put.key] = put.value
                if client := self.writers.pop((self.commit, term), None):
                    self.out.send(client, Result(put.msg_id))
            if self.commit - self.base >= self.context.settings["snapshot_every"]:
                self.log, self.base = self.log[self.commit - self.base :], self.commit
                self.image = tuple(self.data.items())
                self.save()

    async def handle(self, sender: str, message: Message) -> None:
        if isinstance(message, AskVote | Append):
            self.see(message.term)
            handler: Any = self.on_ask_vote if isinstance(message, AskVote) else self.on_append
            success = message.term == self.term and handler(sender, message)
            self.out.send(sender, Answer(message.msg_id, self.term, success))
        elif isinstance(message, Get | Put) and not 0 < self.leading == self.term:
            self.out.send(sender, Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE, "not the leader"))
        elif isinstance(message, Put):
            self.writers[self.last + 1, self.term] = sender
            self.append(self.last + 1, ((self.term, message),))
            self.advance()
        elif isinstance(message, Get):
            await self.read(sender, message)

    async def read(self, client: str, get: Get) -> None:
        term, asked_ns = self.term, self.context.clock.monotonic_ns()
        for _ in range(10):
            confirmed = 1 + sum(sent_ns > asked_ns for sent_ns in self.heard_ns.values())
            if self.term == term == self.term_at(self.commit) and 2 * confirmed > len(self.context.peers):
                self.out.send(client, Result(get.msg_id, self.data.get(get.key)))
                return
            await self.sleep(self.context.settings["heartbeat_ns"])

    def on_ask_vote(self, sender: str, message: AskVote) -> bool:
        granted = self.voted in {None, sender} and message.last >= (self.term_at(self.last), self.last)
        if granted:
            self.vote(sender)
        return granted

    def on_append(self, _: str, message: Append) -> bool:
        self.postpone()
        previous, term = message.previous
        if previous > self.base and (previous > self.last or self.term_at(previous) != term):
            if message.snapshot is None:
                return False
            self.base, self.image, self.log = previous, message.snapshot, ((term, None),)
            self.data, self.commit = dict(self.image), previous
            self.save()
            RaftNotes(self.out).installed(previous, term)
        for index, (term, _command) in enumerate(message.entries, previous + 1):
            if index > self.base and (index > self.last or self.term_at(index) != term):
                self.append(index, message.entries[index - previous - 1 :])
                break
        self.apply(min(message.commit, previous + len(message.entries)))
        return True


RPC = Implementation(RpcRaft, features=["snapshots"])
