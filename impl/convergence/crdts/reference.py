"""A replica of one object, of any data type, that tells the others of updates in one of three ways.

- *state*: it sends its whole state, which the others join with theirs (Shapiro and others 2011, section 2.2.1);
- *delta*: it sends the join of the deltas since what the other one has: a delta-interval. It is joined only where all is
  known that it builds upon (Almeida and others 2018, definition 6, the causal delta-merging condition);
- *operation*: it sends the updates themselves, which take effect once at each replica, after what they have observed
  (Shapiro and others 2011, section 2.2.2: causal, exactly-once delivery).

A vector clock says what a replica has taken in. So the three differ only in what they send, and in what a replica keeps for
that: nothing, deltas or updates, until every other replica has them. An update goes to all replicas at once; what gets lost
is repaired by anti-entropy (Demers and others, "Epidemic algorithms for replicated database maintenance", 1987, section
1.3): in turn a replica tells each of the others its clock, and gets what it lacks.

What is acknowledged, shown or sent on has been synced before, so a crash takes nothing back that anybody has seen.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import reduce
from typing import Any, ClassVar, Final

from msgspec.structs import astuple, replace

from ...node import Context, Error, Message, NodeId, Outbox
from .counters import GCounter, PnCounter
from .lattices import Clock, DataType, Dot, Update, covers, largest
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
    """A delta or an update that some replica may lack, and the clock after it."""

    until: Clock
    change: DataType | Update


class Saved(Message, frozen=True):
    """All that a replica keeps. It is written as one record, since a crash may part two.

    Attributes:
        state: of the object.
        number: how many records were written before.
        clock: what the state has taken in.
        since: the clock before the first entry of the log.
        log: what others may lack.
        answers: by client, its last request for an update, and the dot of that, with the number 0 where it was refused; a
            client has one request at a time.
    """

    state: DataType
    number: int = 0
    clock: Clock = ()
    since: Clock = ()
    log: tuple[Entry, ...] = ()
    answers: tuple[tuple[NodeId, tuple[int, Dot]], ...] = ()


class Replica:
    """One replica of the object.

    Settings: `type`, a key of `types`; `delivery`: state, delta or operation; `anti_entropy_ns`, the period.
    """

    types: ClassVar[Mapping[str, type[DataType]]] = TYPES

    def __init__(self, context: Context) -> None:
        self.context = context
        self.id = context.id
        self.others = tuple(peer for peer in context.peers if peer != context.id)
        self.delivery: str = context.settings["delivery"]
        self.period_ns: int = context.settings["anti_entropy_ns"]
        self.turn = 0
        self.heard: dict[NodeId, Clock] = {}
        """What the others are known to have taken in."""
        blank = Saved(self.types[context.settings["type"]]())
        self.saved: Saved = max(context.stored.values(), key=lambda record: record.number, default=blank)

    # --- the contract of a node

    def on_start(self, out: Outbox) -> None:
        """Go on with what is on the disk, and begin with anti-entropy at a moment of its own."""
        self.tell((), out)
        out.set_timer("anti-entropy", 1 + self.context.rng.below(self.period_ns))

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        """Answer a client, or take in what another replica has."""
        match message:
            case Change():
                self.on_change(sender, message, out)
            case Read():
                out.send(sender, Shown(message.msg_id, self.saved.state.value))
            case News():
                self.on_news(sender, message, out)
            case Summary():
                self.on_summary(sender, message.clock, out)

    def on_timer(self, name: str, out: Outbox) -> None:  # noqa: ARG002  # there is only one
        """A period of anti-entropy is over: ask the next replica in turn."""
        out.set_timer("anti-entropy", self.period_ns)
        self.repair(out)

    # --- updates

    def on_change(self, client: NodeId, request: Change, out: Outbox) -> None:
        """Make the update or refuse it, once for each request: a copy that comes later must not find another answer."""
        answered, dot = dict(self.saved.answers).get(client, (0, (self.id, 0)))
        if request.msg_id > answered:
            dot = self.decide(client, request, out)
        if request.msg_id >= answered:
            text = f"{self.context.settings['type']} has no such {request.action}, or had not in its state"
            refused = Error(request.msg_id, Error.PRECONDITION_FAILED, text)
            out.send(client, Changed(request.msg_id, name_of(dot)) if dot[1] else refused)

    def decide(self, client: NodeId, request: Change, out: Outbox) -> Dot:
        """The dot of the update, which is on the disk and sent on; its number is 0 when there is none."""
        saved, before = self.saved, self.saved.clock
        update = saved.state.prepare(self.named(request))
        dot = update.dot if update else (self.id, 0)
        if update:
            out.note("updated", name_of(dot), update.action, request.key, update.argument, update.stamp)
            change = update if self.delivery == "operation" else saved.state.delta(update)
            saved = self.after(saved, change, (dot,))
        self.keep(replace(saved, answers=largest(saved.answers, ((client, (request.msg_id, dot)),))), out)
        for other in self.others if update else ():
            out.send(other, self.news_since(before))
        return dot

    def named(self, request: Change) -> Update:
        """The update that a client asks for, with its name, and a time after all that was taken in."""
        numbers = dict(self.saved.clock)
        dot = (self.id, numbers.get(self.id, 0) + 1)
        return Update(dot, sum(numbers.values()) + 1, request.action, request.key, request.argument)

    # --- what others have

    def on_news(self, sender: NodeId, news: News, out: Outbox) -> None:
        """Take in what is new, if all is here that it builds upon; otherwise it comes again by anti-entropy."""
        self.heard[sender] = largest(self.heard.get(sender, ()), news.until)
        if self.is_ready(news) and not covers(self.saved.clock, news.until):
            saved = self.saved
            for change in news.changes:
                saved = self.after(saved, change, news.until)
            self.keep(saved, out)

    def is_ready(self, news: News) -> bool:
        """Whether all that it builds upon has been taken in."""
        return covers(self.saved.clock, news.since)

    def after(self, saved: Saved, change: DataType | Update, until: Clock) -> Saved:
        """With a state or a delta joined, or an update applied that was not known."""
        if isinstance(change, Update):
            if self.is_known(change, saved.clock):
                return saved
            state, until = saved.state.apply(change), (change.dot,)
        else:
            state = saved.state.join(change)
        clock = largest(saved.clock, until)
        log = () if self.delivery == "state" else (*saved.log, Entry(clock, change))
        return replace(saved, state=state, clock=clock, log=log)

    def is_known(self, update: Update, clock: Clock) -> bool:
        """Whether it has taken effect here."""
        return covers(clock, (update.dot,))

    def news_since(self, clock: Clock) -> News:
        """What a replica lacks that has taken in this much."""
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

    def keep(self, saved: Saved, out: Outbox) -> None:
        """Replace what was kept, but for what everybody has; the record before stays until this one is whole."""
        before = self.saved.clock
        while saved.log and all(covers(self.heard.get(other, ()), saved.log[0].until) for other in self.others):
            saved = replace(saved, since=saved.log[0].until, log=saved.log[1:])
        self.saved = replace(saved, number=saved.number + 1)
        self.persist(out)
        self.tell(before, out)

    def persist(self, out: Outbox) -> None:
        """Write it to one of two places in turn, and wait until it is durable."""
        out.store(("saved", self.saved.number % 2), self.saved)
        out.sync()

    def tell(self, before: Clock, out: Outbox) -> None:
        """Note what was taken in since that clock, and the state."""
        state = self.saved.state
        out.note("merged", tuple(map(name_of, dots_between(before, self.saved.clock))))
        out.note("state", astuple(state), {"value": state.value})

    # --- anti-entropy

    def repair(self, out: Outbox) -> None:
        """Tell the next replica in turn what this one has."""
        if self.others:
            out.send(self.others[self.turn % len(self.others)], Summary(self.saved.clock))
            self.turn += 1

    def on_summary(self, sender: NodeId, clock: Clock, out: Outbox) -> None:
        """Send what the other lacks, by the latest that was heard of it: an old summary may come late."""
        known = self.heard[sender] = largest(self.heard.get(sender, ()), clock)
        if not covers(known, self.saved.clock):
            out.send(sender, self.news_since(known))


def name_of(dot: Dot) -> str:
    """An update as clients and the trace name it."""
    return f"{dot[0]}/{dot[1]}"


def dots_between(before: Clock, after: Clock) -> Iterator[Dot]:
    """The updates that the later clock has taken in, and the earlier one has not."""
    numbers = dict(before)
    return ((node, number) for node, last in after for number in range(numbers.get(node, 0) + 1, last + 1))
