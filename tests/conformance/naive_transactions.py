"""Two-phase commit with exclusive locks, written from the page of the suite, and bugs planted in it."""

from __future__ import annotations

from dataclasses import replace

from upheld import Message, SequentialNode
from upheld.conformance import MS, CommitNotes, Implementation, Result, Transact
from upheld.impl.node import Error, Reply, Request, Value


class Vote(Request, frozen=True):
    name: str
    steps: tuple[Value, ...]


class Inquire(Request, frozen=True):
    name: str


class Answer(Reply, frozen=True):
    value: Value


class Decide(Message, frozen=True):
    name: str
    decision: str


class Shard(SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        rows, prepared, voted, committed = context.stored.get("state", ((), (), (), ()))
        self.rows, self.prepared, self.voted, self.committed = dict(rows), dict(prepared), voted, committed
        self.open = set()

    def save(self):
        self.out.store("state", (tuple(self.rows.items()), tuple(self.prepared.items()), self.voted, self.committed))
        self.out.sync()

    async def start(self):
        while True:
            await self.sleep(self.context.settings["vote_ns"])
            for name in self.prepared:
                self.spawn(self.inquire, name)

    async def inquire(self, name):
        reply = await self.call(name.partition("/")[0], Inquire(0, name))
        if isinstance(reply, Answer):
            self.finish(name, reply.value)

    async def handle(self, sender, message):
        match message:
            case Transact():
                self.out.send(sender, await self.coordinate(message))
            case Vote() if message.name not in self.voted:
                self.out.send(sender, self.vote(message))
            case Inquire() if message.name not in self.open:
                self.out.send(sender, Answer(message.msg_id, "commit" if message.name in self.committed else "abort"))
            case Decide():
                self.finish(message.name, message.decision)

    def owner(self, key):
        return self.context.peers[key % len(self.context.peers)]

    async def coordinate(self, request):
        name = f"{self.context.id}/{self.fresh()}"
        owners = [self.owner(key) for _, key, _ in request.steps]
        parts = {
            shard: Vote(
                0, name, tuple(step for step, owner in zip(request.steps, owners, strict=True) if owner == shard)
            )
            for shard in owners
        }
        self.open.add(name)
        CommitNotes(self.out).enlisted(name, list(parts))
        votes = await self.gather(parts, timeout_ns=self.context.settings["vote_ns"])
        self.open.remove(name)
        results = {shard: iter(vote.value) for shard, vote in votes.items() if isinstance(vote, Answer)}
        decision = "commit" if len(results) == len(parts) else "abort"
        if decision == "commit":
            self.log_commit(name)
        CommitNotes(self.out).concluded(name, decision)
        for shard in parts:
            self.out.send(shard, Decide(name, decision))
        if decision == "abort":
            return Error(request.msg_id, Error.TXN_CONFLICT)
        return Result(request.msg_id, tuple(next(results[owner]) for owner in owners))

    def log_commit(self, name):
        self.committed += (name,)
        self.save()

    def locks(self, steps):
        return {key for _, key, _ in steps}

    def vote(self, request):
        self.voted += (request.name,)
        is_free = all(self.locks(request.steps).isdisjoint(self.locks(steps)) for steps in self.prepared.values())
        if is_free:
            self.prepared[request.name] = request.steps
        self.save()
        CommitNotes(self.out).prepared(request.name, "yes" if is_free else "no")
        if not is_free:
            return Error(request.msg_id, Error.TXN_CONFLICT)
        return Answer(request.msg_id, execute(request.steps, dict(self.rows)))

    def finish(self, name, decision):
        if steps := self.prepared.pop(name, None):
            if decision == "commit":
                execute(steps, self.rows)
            self.save()
            CommitNotes(self.out).concluded(name, decision)


def execute(steps, rows):
    results = []
    for action, key, value in steps:
        if action != "r":
            rows[key] = value if action == "w" else (*rows.get(key, ()), value)
        results.append((action, key, rows.get(key) if action == "r" else value))
    return tuple(results)


class LocksOnlyWrites(Shard):
    def locks(self, steps):
        return {key for action, key, _ in steps if action != "r"}


class ForgetsReadLocks(Shard):
    """Recovers only the writes of its prepared transactions."""

    def __init__(self, context):
        super().__init__(context)
        self.recovered = list(self.prepared.values())

    def locks(self, steps):
        is_recovered = any(steps is each for each in self.recovered)
        return {key for action, key, _ in steps if action != "r" or not is_recovered}


class ForgetsCommits(Shard):
    def log_commit(self, name):
        """Do nothing, so that a participant that misses the decision is told to abort."""


class NeverInquires(Shard):
    async def inquire(self, name):
        """Do nothing."""


class CannotUpgradeLocks(Shard):
    """Aborts a transaction that writes a key after reading it."""

    async def coordinate(self, request):
        steps = request.steps
        if any(action != "r" and ("r", key, None) in steps[:at] for at, (action, key, _) in enumerate(steps)):
            return Error(request.msg_id, Error.TXN_CONFLICT)
        return await super().coordinate(request)


class AbortsAfterCommit(Shard):
    """Tells the client of every third transaction that it aborted, whatever the decision."""

    async def coordinate(self, request):
        reply = await super().coordinate(request)
        return reply if request.msg_id % 3 else Error(request.msg_id, Error.TXN_CONFLICT)


class OneShard(Shard):
    def owner(self, key):
        return self.context.peers[0]


TWO_PHASE = Implementation(
    Shard,
    settings={"vote_ns": 200 * MS},
    mutants=(
        LocksOnlyWrites,
        ForgetsReadLocks,
        ForgetsCommits,
        NeverInquires,
        CannotUpgradeLocks,
        AbortsAfterCommit,
        OneShard,
    ),
)
READ_COMMITTED = replace(TWO_PHASE, settings={**TWO_PHASE.settings, "isolation": "read-committed"})
WITHOUT_READ_LOCKS = replace(READ_COMMITTED, nodes=LocksOnlyWrites, mutants=())
