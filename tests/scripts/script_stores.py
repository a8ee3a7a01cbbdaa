"""Stores for the suites linearizable-store and available-store, most with one flaw."""

import random
import time

from upheld import Error, Message
from upheld.conformance import Get, Put, Redirect, Result


class Update(Message, frozen=True):
    key: str
    value: int


class LazyPrimary:
    """The first node acknowledges a write before the others have it, and every node serves reads."""

    def __init__(self, context):
        self.context = context
        self.values = dict(context.stored)

    def on_start(self, out):
        pass

    def on_timer(self, name, out):
        pass

    def on_message(self, sender, message, out):
        primary = self.context.peers[0]
        match message:
            case Get():
                out.send(sender, Result(message.msg_id, self.values.get(message.key)))
            case Put() if self.context.id != primary:
                out.send(sender, Redirect(message.msg_id, primary))
            case Put():
                self.write(message, out)
                for peer in self.context.peers[1:]:
                    out.send(peer, Update(message.key, message.value))
                out.send(sender, Result(message.msg_id))
            case Update():
                self.write(message, out)

    def write(self, message, out):
        self.values[message.key] = message.value
        out.store(message.key, message.value)
        out.sync()


class RefusesAll(LazyPrimary):
    def on_message(self, sender, message, out):
        out.send(sender, Error(message.msg_id, 11, "closed"))


class RefusesWrites(RefusesAll):
    def on_message(self, sender, message, out):
        (LazyPrimary if isinstance(message, Get) else RefusesAll).on_message(self, sender, message, out)


class Forgets(LazyPrimary):
    """Only the first node serves requests, and it does not store its writes."""

    def on_message(self, sender, message, out):
        if self.context.id != "n1":
            out.send(sender, Redirect(message.msg_id, "n1"))
        elif isinstance(message, Put):
            self.write(message, out)
            out.send(sender, Result(message.msg_id))
        else:
            super().on_message(sender, message, out)

    def write(self, message, out):
        self.values[message.key] = message.value


class HidesWrites(Forgets):
    write = LazyPrimary.write

    def on_message(self, sender, message, out):
        is_hidden = isinstance(message, Get) and message.key in self.values
        (RefusesAll if is_hidden else Forgets).on_message(self, sender, message, out)


class Raises(LazyPrimary):
    def write(self, message, out):
        self.values[message.key] += message.value


class ReadsClock(LazyPrimary):
    def write(self, message, out):
        self.values[message.key] = [time.time(), random.random()]


class Floods(LazyPrimary):
    def on_start(self, out):
        self.on_timer("again", out)

    def on_timer(self, name, out):
        out.set_timer(name, 0)


class SingleCopy(Forgets):
    """Linearizable: only the first node serves requests, and it stores its writes."""

    write = LazyPrimary.write


class Entry(Message, frozen=True):
    key: str
    stamped: tuple[int, str, int]


class Gossip(LazyPrimary):
    """Convergent, but neither causal nor linearizable: each key has its own versions, and spreads in its own messages."""

    def on_start(self, out):
        out.set_timer("gossip", 500_000_000)

    def on_timer(self, name, out):
        for peer in self.context.peers:
            for key, stamped in self.values.items():
                out.send(peer, Entry(key, stamped))
        self.on_start(out)

    def on_message(self, sender, message, out):
        held = self.values.get(message.key, (0, "", None))
        match message:
            case Get():
                out.send(sender, Result(message.msg_id, held[2]))
            case Put():
                self.write(Update(message.key, (held[0] + 1, self.context.id, message.value)), out)
                out.send(sender, Result(message.msg_id))
            case Entry() if message.stamped > held:
                self.write(Update(message.key, message.stamped), out)


class Island(Gossip):
    def on_start(self, out):
        pass


class KeepsRefused(Gossip):
    def on_message(self, sender, message, out):
        if isinstance(message, Put) and message.key == "refused":
            self.write(Update(message.key, (1, self.context.id, message.value)), out)
            out.send(sender, Error(message.msg_id, 11, "closed"))
        else:
            super().on_message(sender, message, out)


class EagerGossip(Gossip):
    """Also sends each write at once, so it can overtake an earlier one that was lost."""

    def write(self, message, out):
        super().write(message, out)
        for peer in self.context.peers:
            out.send(peer, Entry(message.key, message.value))


class State(Message, frozen=True):
    entries: tuple[Entry, ...]


class CausalStore(Gossip):
    """Causal, but not sequential: writes have Lamport timestamps, and travel with all that their node has seen."""

    def on_start(self, out):
        super().on_start(out)
        self.send_state(out)

    def on_timer(self, name, out):
        self.on_start(out)

    def on_message(self, sender, message, out):
        match message:
            case Put():
                clock = max((stamped[0] for stamped in self.values.values()), default=0)
                self.write(Update(message.key, (clock + 1, self.context.id, message.value)), out)
                self.send_state(out)
                out.send(sender, Result(message.msg_id))
            case State():
                for entry in message.entries:
                    super().on_message(sender, entry, out)
            case Get():
                super().on_message(sender, message, out)

    def send_state(self, out):
        state = State(tuple(Entry(key, stamped) for key, stamped in self.values.items()))
        for peer in self.context.peers:
            out.send(peer, state)
