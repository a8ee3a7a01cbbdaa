"""Naive but correct stores that differ from the references in every permitted way, and versions of them with bugs."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from msgspec import structs

from upheld.conformance import (
    MS,
    SECOND,
    Cas,
    Delete,
    Get,
    GetLocal,
    Implementation,
    PrimaryBackupNotes,
    Put,
    QuorumNotes,
    Redirect,
    Result,
    StoreNotes,
)
from upheld.impl.mutants import mutants_in
from upheld.impl.node import Context, Error, Message, Outbox, Reply, Request, Value
from upheld.impl.sequential import SequentialNode


def effect(request: Any, current: Any) -> tuple[Any, Any]:
    """Return the new value of the key and the result of the request."""
    match request:
        case Put():
            return request.value, None
        case Delete():
            return None, None
        case Cas():
            return (request.value, True) if current == request.expected else (current, False)
    return current, current


# --- a linearizable store without a leader or a log: CASPaxos


class Prepare(Request, frozen=True):
    key: str
    ballot: Value


class Accept(Request, frozen=True):
    key: str
    ballot: Value
    value: Value


class Vote(Reply, frozen=True):
    accepted: Value
    value: Value


class CasPaxos(SequentialNode):
    call_timeout_ns = 150 * MS

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.rows: dict[Any, Any] = dict(context.stored)
        self.noted: dict[str, Any] = {}

    async def handle(self, sender: str, message: Message) -> None:
        if isinstance(message, Prepare | Accept):
            self.out.send(sender, self.vote(message))
        else:
            reply = await self.propose(message)
            self.out.send(sender, reply)

    def vote(self, message: Prepare | Accept) -> Reply:
        promised, accepted, value = self.rows.get(message.key, ((), (), None))
        if self.is_outdated(message, promised):
            return Error(message.msg_id, Error.ABORT)
        if isinstance(message, Accept):
            accepted, value = message.ballot, message.value
        self.rows[message.key] = message.ballot, accepted, value
        self.out.store(message.key, self.rows[message.key])
        self.sync()
        return Vote(message.msg_id, accepted, value)

    def is_outdated(self, message: Prepare | Accept, promised: Any) -> bool:
        return bool(message.ballot < promised)

    def sync(self) -> None:
        self.out.sync()

    def quorum(self) -> int:
        return len(self.context.peers) // 2 + 1

    async def votes(self, request: Request) -> list[Vote]:
        replies = await self.gather(dict.fromkeys(self.context.peers, request), enough=self.quorum())
        votes = [reply for reply in replies.values() if isinstance(reply, Vote)]
        return votes if len(votes) >= self.quorum() else []

    async def propose(self, request: Any) -> Reply:
        for _ in range(3):
            ballot = self.context.clock.wall_ns(), self.context.id, self.fresh()
            if votes := await self.votes(Prepare(0, request.key, ballot)):
                break
            await self.sleep(self.context.rng.below(40 * MS))
        else:
            return Error(request.msg_id, Error.TEMPORARILY_UNAVAILABLE)
        value, result = effect(request, max(votes, key=lambda vote: vote.accepted).value)
        if not await self.commit(request, Accept(0, request.key, ballot, value)):
            return Error(request.msg_id, Error.TIMEOUT)
        if ballot > self.noted.get(request.key, ()):
            self.noted[request.key] = ballot
            StoreNotes(self.out).versioned(request.key, ballot, value)
        return Result(request.msg_id, result)

    async def commit(self, request: Any, accept: Accept) -> bool:
        return bool(await self.votes(accept))


class HalfIsAQuorum(CasPaxos):
    def quorum(self) -> int:
        return (len(self.context.peers) + 1) // 2


class NeedsEveryNode(CasPaxos):
    def quorum(self) -> int:
        return len(self.context.peers)


class AcceptsOldBallots(CasPaxos):
    def is_outdated(self, message: Prepare | Accept, promised: Any) -> bool:
        return isinstance(message, Prepare) and super().is_outdated(message, promised)


class ReadsSkipAccept(CasPaxos):
    async def commit(self, request: Any, accept: Accept) -> bool:
        return isinstance(request, Get) or await super().commit(request, accept)


class VotesNotSynced(CasPaxos):
    def sync(self) -> None:
        pass


class ReadsAloneIfCutOff(CasPaxos):
    async def propose(self, request: Any) -> Reply:
        reply = await super().propose(request)
        if isinstance(reply, Error) and isinstance(request, Get):
            return Result(request.msg_id, self.rows.get(request.key, ((), (), None))[2])
        return reply


class RefusesOneKey(CasPaxos):
    async def handle(self, sender: str, message: Message) -> None:
        if isinstance(message, Get) and message.key == "x":
            self.refuse(sender, message)
        else:
            await super().handle(sender, message)

    def refuse(self, sender: str, request: Get) -> None:
        self.out.send(sender, Error(request.msg_id, Error.ABORT))


class IgnoresOneKey(RefusesOneKey):
    def refuse(self, sender: str, request: Get) -> None:
        pass


CAS_PAXOS = Implementation(
    CasPaxos,
    features=["cas", "delete", "majority-available", "repeated-values"],
    mutants=mutants_in(globals(), CasPaxos, exclude=[CasPaxos]),
)


# --- a fixed primary that ships a log


class Ship(Message, frozen=True):
    sequence: int
    key: str
    value: Value


class Has(Message, frozen=True):
    sequence: int


class LogShipper:
    """The first node is the primary. A write, and a read that sees it, waits until `copies` nodes have it."""

    def __init__(self, context: Context) -> None:
        self.context, self.primary = context, context.peers[0]
        self.log: list[Ship] = sorted(context.stored.values(), key=lambda ship: ship.sequence)
        self.data = {ship.key: ship.value for ship in self.log}
        self.has = dict.fromkeys(context.peers[1:], 0)
        self.waiting: list[tuple[int, str, Result, bool]] = []

    def on_start(self, out: Outbox) -> None:
        self.note(out)
        out.set_timer("ship", self.context.settings["ship_ns"])

    def note(self, out: Outbox) -> None:
        PrimaryBackupNotes(out).persisted(len(self.log))
        PrimaryBackupNotes(out).holds(len(self.log), self.data)

    def on_timer(self, name: str, out: Outbox) -> None:
        out.set_timer(name, self.context.settings["ship_ns"])
        if self.context.id != self.primary:
            out.send(self.primary, Has(len(self.log)))
        else:
            self.resend(out)

    def resend(self, out: Outbox) -> None:
        for backup, sequence in self.has.items():
            for ship in self.log[sequence:]:
                out.send(backup, ship)

    def on_message(self, sender: str, message: Any, out: Outbox) -> None:
        if isinstance(message, GetLocal):
            out.send(sender, Result(message.msg_id, self.data.get(message.key)))
        elif isinstance(message, Ship):
            self.on_ship(message, out)
        elif isinstance(message, Has):
            self.has[sender] = max(self.has[sender], message.sequence)
        elif self.serves(message):
            self.serve(sender, message, out)
        else:
            out.send(sender, Redirect(message.msg_id, self.primary))
        while self.waiting and self.is_replicated(self.waiting[0][0]):
            sequence, client, result, is_write = self.waiting.pop(0)
            if is_write:
                PrimaryBackupNotes(out).confirmed(sequence)
            out.send(client, result)

    def serves(self, request: Any) -> bool:
        return self.context.id == self.primary

    def serve(self, client: str, request: Any, out: Outbox) -> None:
        value, result = effect(request, self.data.get(request.key))
        if is_write := not isinstance(request, Get):
            self.write(Ship(len(self.log) + 1, request.key, value), out)
        self.waiting.append((len(self.log), client, Result(request.msg_id, result), is_write))

    def write(self, ship: Ship, out: Outbox) -> None:
        self.append(ship, out)
        for backup in self.has:
            out.send(backup, ship)

    def is_replicated(self, sequence: int) -> bool:
        needed: int = min(self.context.settings["copies"], len(self.context.peers))
        return 1 + sum(has >= sequence for has in self.has.values()) >= needed

    def on_ship(self, ship: Ship, out: Outbox) -> None:
        if self.is_next(ship):
            self.append(ship, out)
            out.send(self.primary, Has(len(self.log)))

    def is_next(self, ship: Ship) -> bool:
        return ship.sequence == len(self.log) + 1

    def append(self, ship: Ship, out: Outbox) -> None:
        self.log.append(ship)
        self.data[ship.key] = ship.value
        out.store(("log", ship.sequence), ship)
        self.sync(out)
        self.note(out)

    def sync(self, out: Outbox) -> None:
        out.sync()


class AppliesAnyLaterWrite(LogShipper):
    def is_next(self, ship: Ship) -> bool:
        return ship.sequence > len(self.log)


class AppliesOldWritesAgain(LogShipper):
    def on_ship(self, ship: Ship, out: Outbox) -> None:
        if ship.sequence <= len(self.log):
            self.data[ship.key] = ship.value
            self.note(out)
        super().on_ship(ship, out)


class ResendsOnlyWithAWrite(LogShipper):
    def resend(self, out: Outbox) -> None:
        pass

    def write(self, ship: Ship, out: Outbox) -> None:
        self.append(ship, out)
        super().resend(out)


class LogNotSynced(LogShipper):
    def sync(self, out: Outbox) -> None:
        pass


class BackupsServeGets(LogShipper):
    def serves(self, request: Any) -> bool:
        return isinstance(request, Get) or super().serves(request)

    def is_replicated(self, sequence: int) -> bool:
        return self.context.id != self.primary or super().is_replicated(sequence)


class DoesNotWaitForBackups(LogShipper):
    def is_replicated(self, sequence: int) -> bool:
        return True


SYNCHRONOUS = Implementation(
    LogShipper,
    settings={"ship_ns": 100 * MS},
    features=["cas", "delete", "backup-reads", "synchronous"],
    mutants=mutants_in(globals(), LogShipper, exclude=[LogShipper]),
)
ASYNCHRONOUS = replace(SYNCHRONOUS, settings={"ship_ns": 2 * SECOND}, features=["backup-reads"])
SINGLE_LEADER = replace(SYNCHRONOUS, settings={"ship_ns": 100 * MS, "copies": 2}, features=["cas"])


# --- asynchronous replication of the whole state, with a failover that may lose writes


class State(Message, frozen=True):
    epoch: int
    written_in: int
    sequence: int
    data: tuple[tuple[str, Value], ...]


class StateShipper:
    """The primary of an epoch is the node with that index. A backup that hears nothing moves on to the next epoch."""

    def __init__(self, context: Context) -> None:
        self.context, self.state = context, context.stored.get("state", State(0, 0, 0, ()))
        self.epoch: int = self.state.epoch

    @property
    def primary(self) -> str:
        return self.context.peers[self.epoch % len(self.context.peers)]

    def on_start(self, out: Outbox) -> None:
        self.note(out)
        self.enter(self.epoch, out)

    def enter(self, epoch: int, out: Outbox) -> None:
        self.epoch = epoch
        if self.primary == self.context.id:
            PrimaryBackupNotes(out).leads(epoch)
            self.save(State(epoch, self.state.written_in, self.state.sequence, self.state.data), out)
        self.wait(out)

    def wait(self, out: Outbox) -> None:
        out.set_timer("tick", self.context.settings["beat_ns" if self.primary == self.context.id else "suspect_ns"])

    def note(self, out: Outbox) -> None:
        PrimaryBackupNotes(out).persisted(self.state.sequence)
        PrimaryBackupNotes(out).holds(self.state.sequence, dict(self.state.data), epoch=self.state.written_in)

    def save(self, state: State, out: Outbox) -> None:
        self.state = state
        out.store("state", state)
        out.sync()
        self.note(out)

    def on_timer(self, name: str, out: Outbox) -> None:
        if self.primary != self.context.id:
            self.suspect(out)
            return
        for peer in self.context.peers:
            out.send(peer, self.state)
        self.wait(out)

    def suspect(self, out: Outbox) -> None:
        self.enter(self.epoch + 1, out)

    def on_message(self, sender: str, message: Any, out: Outbox) -> None:
        data = dict(self.state.data)
        if isinstance(message, State):
            self.on_state(message, out)
        elif not isinstance(message, GetLocal) and self.primary != self.context.id:
            out.send(sender, Redirect(message.msg_id, self.primary))
        elif isinstance(message, Put):
            data[message.key] = message.value
            self.save(State(self.epoch, self.epoch, self.state.sequence + 1, tuple(data.items())), out)
            PrimaryBackupNotes(out).confirmed(self.state.sequence)
            out.send(sender, Result(message.msg_id))
        else:
            out.send(sender, Result(message.msg_id, data.get(message.key)))

    def on_state(self, state: State, out: Outbox) -> None:
        if self.is_newer(state):
            self.save(state, out)
        if state.epoch >= self.state.epoch and state.epoch % len(self.context.peers) != self.index:
            self.epoch = state.epoch
            self.wait(out)

    @property
    def index(self) -> int:
        return self.context.peers.index(self.context.id)

    def is_newer(self, state: State) -> bool:
        return (state.epoch, state.sequence) > (self.state.epoch, self.state.sequence)


class NeverSuspects(StateShipper):
    def suspect(self, out: Outbox) -> None:
        pass


class IgnoresEpochsOfStates(StateShipper):
    def is_newer(self, state: State) -> bool:
        return bool(state.sequence > self.state.sequence)


class AcceptsOldStates(StateShipper):
    def is_newer(self, state: State) -> bool:
        return bool(state.epoch >= self.state.epoch)


class TakesOverAnyEpoch(StateShipper):
    def suspect(self, out: Outbox) -> None:
        PrimaryBackupNotes(out).leads(self.epoch + 1)
        super().suspect(out)


LOSSY_FAILOVER = Implementation(
    StateShipper,
    settings={"beat_ns": 80 * MS, "suspect_ns": 300 * MS},
    features=["failover", "backup-reads"],
    mutants=mutants_in(globals(), StateShipper, exclude=[StateShipper]),
)


# --- a synchronous pair with an arbiter, in which the primary may continue alone


class View(Message, frozen=True):
    epoch: int = 1
    primary: str = "n1"
    backup: str | None = None


class Ping(Message, frozen=True):
    synced_epoch: int


class Copied(Message, frozen=True):
    epoch: int
    sequence: int


class Arbiter:
    def __init__(self, context: Context) -> None:
        self.context, self.view, self.is_synced = context, View(), False
        self.heard: dict[str | None, int] = {}

    def on_start(self, out: Outbox) -> None:
        pass

    def on_message(self, sender: str, ping: Any, out: Outbox) -> None:
        now, view = self.context.clock.monotonic_ns(), self.view
        self.heard[sender] = now
        self.is_synced |= sender == view.primary and ping.synced_epoch == view.epoch
        other = view.backup if sender == view.primary else view.primary
        is_silent = other is not None and now - self.heard.get(other, 0) > self.context.settings["suspect_ns"]
        if view.backup is None and sender != view.primary:
            self.view, self.is_synced = View(view.epoch + 1, view.primary, sender), False
        elif is_silent and (sender == view.primary or self.may_promote()):
            self.view, self.is_synced = View(view.epoch + 1, sender), False
        out.send(sender, self.view)

    def may_promote(self) -> bool:
        return self.is_synced


class HastyArbiter(Arbiter):
    def may_promote(self) -> bool:
        return True


class PairNode(StateShipper):
    """Every request, even a read, takes a sequence number and waits for the backup."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.view, self.synced_epoch = context.stored.get("view", View(0, "")), 0
        self.waiting: list[tuple[int, str, Result]] = []

    def on_start(self, out: Outbox) -> None:
        self.note(out)
        self.on_timer("tick", out)

    def on_timer(self, name: str, out: Outbox) -> None:
        out.set_timer(name, self.context.settings["beat_ns"])
        out.send("arbiter", Ping(self.synced_epoch))
        self.replicate(out)

    def replicate(self, out: Outbox) -> None:
        if self.view.primary == self.context.id and self.view.backup:
            out.send(self.view.backup, structs.replace(self.state, epoch=self.view.epoch))
        elif self.view.primary == self.context.id:
            self.release(self.state.sequence, out)

    def release(self, sequence: int, out: Outbox) -> None:
        while self.waiting and self.waiting[0][0] <= sequence:
            PrimaryBackupNotes(out).confirmed(self.waiting[0][0])
            out.send(*self.waiting.pop(0)[1:])

    def on_message(self, sender: str, message: Any, out: Outbox) -> None:
        data = dict(self.state.data)
        match message:
            case View() if message.epoch > self.view.epoch:
                self.view, self.waiting = message, []
                out.store("view", message)
                out.sync()
                if message.primary == self.context.id:
                    PrimaryBackupNotes(out).leads(message.epoch)
            case State() if message.epoch == self.view.epoch:
                if self.is_newer(message):
                    self.save(message, out)
                out.send(sender, Copied(message.epoch, message.sequence))
            case Copied() if message.epoch == self.view.epoch:
                self.synced_epoch = message.epoch
                self.release(message.sequence, out)
            case GetLocal():
                out.send(sender, Result(message.msg_id, data.get(message.key)))
            case Request() if self.view.primary != self.context.id:
                out.send(sender, Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE))
            case Get() | Put():
                data[message.key], result = effect(message, data.get(message.key))
                self.save(State(self.view.epoch, self.view.epoch, self.state.sequence + 1, tuple(data.items())), out)
                self.waiting.append((self.state.sequence, sender, Result(message.msg_id, result)))
                self.replicate(out)


PAIR = Implementation(
    PairNode,
    services={"arbiter": Arbiter},
    settings={"beat_ns": 50 * MS, "suspect_ns": 150 * MS, "copies": 1},
    features=["synchronous", "failover", "backup-reads"],
    sizes=(2,),
)
HASTY_PAIR = replace(PAIR, services={"arbiter": HastyArbiter})


# --- a store that refuses everything


class Refuser(SequentialNode):
    async def handle(self, sender: str, message: Any) -> None:
        self.out.send(sender, Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE))


# --- a store like Dynamo: wall-clock timestamps, a preference list and read repair


class Ask(Request, frozen=True):
    key: str
    row: Value = None


class Row(Reply, frozen=True):
    key: str
    row: Value


class Dynamo:
    """A row is a version and a value. A coordinator never times out, and repairs replicas that reply to it late."""

    def __init__(self, context: Context) -> None:
        self.context, self.rows = context, dict[Any, Any](context.stored)
        self.calls: dict[int, tuple[str, Any, list[tuple[str, Any]]]] = {}

    def on_start(self, out: Outbox) -> None:
        QuorumNotes(out).recovered({key: row[0] for key, row in self.rows.items()})

    def on_timer(self, name: str, out: Outbox) -> None:
        pass

    def replicas(self, key: str) -> list[str]:
        peers = self.context.peers
        return [peers[(sum(key.encode()) + step) % len(peers)] for step in range(self.context.settings["n"])]

    def on_message(self, sender: str, message: Any, out: Outbox) -> None:
        if isinstance(message, Ask):
            self.on_ask(sender, message, out)
        elif isinstance(message, Row):
            if message.in_reply_to in self.calls:
                self.on_row(sender, message, out)
        else:
            number = self.context.rng.below(1 << 60)
            self.calls[number] = sender, message, []
            row = None if isinstance(message, Get) else (self.version(number), effect(message, None)[0])
            for replica in self.replicas(message.key):
                out.send(replica, Ask(number, message.key, row))

    def version(self, number: int) -> Any:
        return self.context.clock.wall_ns() // MS, number

    def on_ask(self, sender: str, ask: Ask, out: Outbox) -> None:
        if ask.row and self.is_newer(ask.row, self.rows.get(ask.key)):
            self.keep(ask.key, ask.row, out)
            QuorumNotes(out).stored(ask.key, *ask.row)
        out.send(sender, Row(ask.msg_id, ask.key, self.rows.get(ask.key)))

    def is_newer(self, row: Any, own: Any) -> bool:
        return own is None or row[0] > own[0]

    def keep(self, key: str, row: Any, out: Outbox) -> None:
        self.rows[key] = row
        out.store(key, row)
        out.sync()

    def on_row(self, sender: str, message: Row, out: Outbox) -> None:
        client, request, replies = self.calls[message.in_reply_to]
        if self.is_repeated(sender, replies):
            return
        replies.append((sender, message.row))
        newest = max((row for _, row in replies if row), key=lambda row: row[0], default=None)
        if len(replies) == self.needed(request):
            out.send(client, Result(request.msg_id, newest and newest[1]))
        if isinstance(request, Get):
            self.repair(request.key, newest, replies, out)

    def is_repeated(self, sender: str, replies: list[tuple[str, Any]]) -> bool:
        return sender in dict(replies)

    def needed(self, request: Any) -> int:
        return int(self.context.settings["r" if isinstance(request, Get) else "w"])

    def repair(self, key: str, newest: Any, replies: list[tuple[str, Any]], out: Outbox) -> None:
        for replica, row in replies:
            if row != newest:
                out.send(replica, Ask(-1, key, newest))


class CountsDuplicateReplies(Dynamo):
    def is_repeated(self, sender: str, replies: list[tuple[str, Any]]) -> bool:
        return False


class ReadsTooFew(Dynamo):
    def needed(self, request: Any) -> int:
        return super().needed(request) - isinstance(request, Get)


class StampsInSeconds(Dynamo):
    def version(self, number: int) -> Any:
        return self.context.clock.wall_ns() // SECOND, number


class KeepsNoTombstones(Dynamo):
    def keep(self, key: str, row: Any, out: Outbox) -> None:
        super().keep(key, row, out)
        if row[1] is None:
            del self.rows[key]


class OverwritesNewerRows(Dynamo):
    def is_newer(self, row: Any, own: Any) -> bool:
        return True


class RowsNotSynced(Dynamo):
    def keep(self, key: str, row: Any, out: Outbox) -> None:
        self.rows[key] = row
        out.store(key, row)


class NoReadRepair(Dynamo):
    def repair(self, key: str, newest: Any, replies: list[tuple[str, Any]], out: Outbox) -> None:
        pass


class TakesZeroForDeleted(Dynamo):
    def keep(self, key: str, row: Any, out: Outbox) -> None:
        super().keep(key, (row[0], row[1] or None), out)


class SkipsEqualValues(Dynamo):
    def is_newer(self, row: Any, own: Any) -> bool:
        return super().is_newer(row, own) and (own is None or row[1] is None or row[1] != own[1])


class StampsWithoutTieBreaker(Dynamo):
    def version(self, number: int) -> Any:
        return self.context.clock.wall_ns()


class ConfusesKeysWithOnePrefix(Dynamo):
    def on_ask(self, sender: str, ask: Ask, out: Outbox) -> None:
        row = next((row for key, row in self.rows.items() if key.startswith(ask.key)), None)
        if ask.row is None:
            out.send(sender, Row(ask.msg_id, ask.key, row))
        else:
            super().on_ask(sender, ask, out)


DYNAMO = Implementation(
    Dynamo,
    settings={"n": 3, "r": 2, "w": 2},
    sizes=(3, 5),
    features=["delete", "convergence", "blind-writes", "repeated-values"],
    mutants=mutants_in(globals(), Dynamo, exclude=[Dynamo]),
)
NO_OVERLAP = replace(DYNAMO, settings={"n": 3, "r": 1, "w": 1})
ANY_QUORUMS = replace(
    DYNAMO, settings={"n": 4}, sizes=(), ranges=dict.fromkeys("rw", lambda rng: rng.choice((1, 2, 3, 4)))
)
