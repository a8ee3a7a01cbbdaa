"""The reference CRDT replica, which hosts one object of any data type in one of three replication modes.

- *state*: it sends its whole state, which the receiver joins with its own (Shapiro et al. 2011, section 2.2.1).
- *delta*: it sends a delta-interval, the join of the deltas that the receiver is missing. The receiver joins it only if
  it has all dependencies (Almeida et al. 2018, definition 6, the causal delta-merging condition).
- *operation*: it sends the updates, with causal, exactly-once delivery (Shapiro et al. 2011, section 2.2.2).

A vector clock tracks the updates that a replica has applied. The modes differ only in what is sent, and in what is
logged until all replicas have it: nothing, deltas or updates. Each update is broadcast immediately. Lost messages are
recovered by anti-entropy (Demers et al., "Epidemic algorithms for replicated database maintenance", 1987, section 1.3):
each replica sends its clock to its peers in turn and receives what it is missing.

An update is synced before it is acknowledged, read or sent, so a crash never loses one that has been observed.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import reduce
from typing import Any, ClassVar, Final

from msgspec.structs import astuple, replace

from ...node import Context, Error, Message, NodeId, Outbox
from .counters import GCounter, PnCounter
from .lattices import Clock, DataType, Dot, Update, covers, pointwise_max
from .messages import Change, Changed, News, Read, Shown, Summary
from .registers import LwwMap, LwwRegister, MvRegister, OrMap
from .sets import GSet, OrSet, TwoPhaseSet
from .text import Rga

TYPES: Final[Mapping[str, type[DataType]]] = {
    "g-counter": GCounter,
    "pn-counter": PnCounter,
    "g-set": GSet,
    "2p-set": TwoPhaseSet,
    "or-set": OrSet,
    "lww-register": LwwRegister,
    "mv-register": MvRegister,
    "lww-map": LwwMap,
    "or-map": OrMap,
    "rga": Rga,
}


class Entry(Message, frozen=True):
    """A delta or update that some replica may be missing, and the clock after it."""

    until: Clock
    change: DataType | Update


class Saved(Message, frozen=True):
    """A replica's durable state. It is one record, so that a crash cannot persist only part of it.

    Attributes:
        state: The object's state.
        number: The number of records written before this one.
        clock: The vector clock of `state`.
        since: The clock before the first entry of `log`.
        log: The changes that other replicas may be missing.
        answers: For each client, the ID of its last update request and the resulting dot, whose number is 0 if the
            request was rejected. A client has one outstanding request.
    """

    state: DataType
    number: int = 0
    clock: Clock = ()
    since: Clock = ()
    log: tuple[Entry, ...] = ()
    answers: tuple[tuple[NodeId, tuple[int, Dot]], ...] = ()


class Replica:
    """A replica of the object.

    Settings: `type` (a key of `types`), `delivery` (state, delta or operation) and `anti_entropy_ns` (the period).
    """

    types: ClassVar[Mapping[str, type[DataType]]] = TYPES

    def __init__(self, context: Context) -> None:
        self.context = context
        self.id = context.id
        self.others = tuple(peer for peer in context.peers if peer != context.id)
        self.delivery: str = context.settings["delivery"]
        self.period_ns: int = context.settings["anti_entropy_ns"]
        self.round = 0
        self.peer_clocks: dict[NodeId, Clock] = {}
        """The latest known clock of each peer."""
        initial = Saved(self.types[context.settings["type"]]())
        self.saved: Saved = max(context.stored.values(), key=lambda record: record.number, default=initial)

    # --- the Node interface

    def on_start(self, out: Outbox) -> None:
        """Record the recovered state in the trace, and start anti-entropy at a random offset."""
        self.note_state((), out)
        out.set_timer("anti-entropy", 1 + self.context.rng.below(self.period_ns))

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        match message:
            case Change():
                self.on_change(sender, message, out)
            case Read():
                out.send(sender, Shown(message.msg_id, self.saved.state.value))
            case News():
                self.on_news(sender, message, out)
            case Summary():
                self.on_summary(sender, message.clock, out)

    def on_timer(self, name: str, out: Outbox) -> None:  # noqa: ARG002  # there is only one timer
        out.set_timer("anti-entropy", self.period_ns)
        self.run_anti_entropy(out)

    # --- updates

    def on_change(self, client: NodeId, request: Change, out: Outbox) -> None:
        """Apply or reject an update once per request. A duplicate request gets the same reply."""
        last_id, dot = dict(self.saved.answers).get(client, (0, (self.id, 0)))
        if request.msg_id > last_id:
            dot = self.execute_update(client, request, out)
        if request.msg_id >= last_id:
            text = f"{self.context.settings['type']} has no such {request.action}, or had not in its state"
            refused = Error(request.msg_id, Error.PRECONDITION_FAILED, text)
            out.send(client, Changed(request.msg_id, format_dot(dot)) if dot[1] else refused)

    def execute_update(self, client: NodeId, request: Change, out: Outbox) -> Dot:
        """Persist and broadcast the update, and return its dot. The dot's number is 0 if the update is invalid."""
        saved, old_clock = self.saved, self.saved.clock
        update = saved.state.prepare(self.new_update(request))
        dot = update.dot if update else (self.id, 0)
        if update:
            out.note("updated", format_dot(dot), update.action, request.key, update.argument, update.stamp)
            change = update if self.delivery == "operation" else saved.state.delta(update)
            saved = self.apply_change(saved, change, (dot,))
        self.save(replace(saved, answers=pointwise_max(saved.answers, ((client, (request.msg_id, dot)),))), out)
        for peer in self.others if update else ():
            out.send(peer, self.changes_since(old_clock))
        return dot

    def new_update(self, request: Change) -> Update:
        """Create the update for a request, with a new dot and Lamport timestamp."""
        numbers = dict(self.saved.clock)
        dot = (self.id, numbers.get(self.id, 0) + 1)
        return Update(dot, sum(numbers.values()) + 1, request.action, request.key, request.argument)

    # --- replication

    def on_news(self, sender: NodeId, news: News, out: Outbox) -> None:
        """Apply new changes if their dependencies are met. Otherwise drop them; anti-entropy resends them."""
        self.peer_clocks[sender] = pointwise_max(self.peer_clocks.get(sender, ()), news.until)
        if self.is_ready(news) and not covers(self.saved.clock, news.until):
            saved = self.saved
            for change in news.changes:
                saved = self.apply_change(saved, change, news.until)
            self.save(saved, out)

    def is_ready(self, news: News) -> bool:
        """Return whether all causal dependencies of the changes have been applied."""
        return covers(self.saved.clock, news.since)

    def apply_change(self, saved: Saved, change: DataType | Update, until: Clock) -> Saved:
        """Return `saved` with a state or delta joined, or with a new update applied."""
        if isinstance(change, Update):
            if self.is_duplicate(change, saved.clock):
                return saved
            state, until = saved.state.apply(change), (change.dot,)
        else:
            state = saved.state.join(change)
        clock = pointwise_max(saved.clock, until)
        log = () if self.delivery == "state" else (*saved.log, Entry(clock, change))
        return replace(saved, state=state, clock=clock, log=log)

    def is_duplicate(self, update: Update, clock: Clock) -> bool:
        return covers(clock, (update.dot,))

    def changes_since(self, clock: Clock) -> News:
        """Return the changes that a replica at `clock` is missing."""
        saved = self.saved
        if self.delivery == "state":
            return News((), saved.clock, (saved.state,))
        since, log = saved.since, saved.log
        while log and covers(clock, log[0].until):
            since, log = log[0].until, log[1:]
        changes: Any = tuple(entry.change for entry in log)
        return News(
            since, saved.clock, changes if self.delivery == "operation" else (reduce(type(saved.state).join, changes),)
        )

    # --- the disk

    def save(self, saved: Saved, out: Outbox) -> None:
        """Persist a new state, without the log entries that all peers have."""
        old_clock = self.saved.clock
        while saved.log and all(covers(self.peer_clocks.get(peer, ()), saved.log[0].until) for peer in self.others):
            saved = replace(saved, since=saved.log[0].until, log=saved.log[1:])
        self.saved = replace(saved, number=saved.number + 1)
        self.persist(out)
        self.note_state(old_clock, out)

    def persist(self, out: Outbox) -> None:
        """Write and sync the record. Records alternate between two keys, so a torn write leaves the previous one."""
        out.store(("saved", self.saved.number % 2), self.saved)
        out.sync()

    def note_state(self, old_clock: Clock, out: Outbox) -> None:
        """Record the state, and the updates applied since `old_clock`, in the trace."""
        state = self.saved.state
        out.note("merged", tuple(map(format_dot, dots_between(old_clock, self.saved.clock))))
        out.note("state", astuple(state), {"value": state.value})

    # --- anti-entropy

    def run_anti_entropy(self, out: Outbox) -> None:
        """Run one anti-entropy round with the next peer."""
        if self.others:
            out.send(self.others[self.round % len(self.others)], Summary(self.saved.clock))
            self.round += 1

    def on_summary(self, sender: NodeId, clock: Clock, out: Outbox) -> None:
        """Send what the peer is missing according to its latest known clock, because this summary may be stale."""
        peer_clock = self.peer_clocks[sender] = pointwise_max(self.peer_clocks.get(sender, ()), clock)
        if not covers(peer_clock, self.saved.clock):
            out.send(sender, self.changes_since(peer_clock))


def format_dot(dot: Dot) -> str:
    """Return the ID of an update as it appears in replies and in the trace."""
    return f"{dot[0]}/{dot[1]}"


def dots_between(old_clock: Clock, new_clock: Clock) -> Iterator[Dot]:
    """Return the dots that are in `new_clock` but not in `old_clock`."""
    numbers = dict(old_clock)
    return ((node, number) for node, last in new_clock for number in range(numbers.get(node, 0) + 1, last + 1))
