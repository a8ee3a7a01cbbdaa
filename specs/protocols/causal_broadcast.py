"""Causal broadcast with vector clocks (Birman, Schiper and Stephenson, Lightweight Causal and Atomic Group Multicast, 1991)."""

from __future__ import annotations

from collections.abc import Hashable
from functools import lru_cache
from operator import sub
from typing import Final, TypeAlias

from .protocol import Immutable, action, eventually, invariant, put
from .specification import Specification

Clock: TypeAlias = tuple[int, ...]
"""How many messages of each process somebody has delivered."""


class Message(Immutable):
    """What somebody sent to all, with the clock of its sender, which counts the message itself."""

    sender: int
    clock: Clock


class State(Immutable):
    """What each process has delivered, its own messages included, and all messages."""

    delivered: tuple[frozenset[Message], ...]
    messages: frozenset[Message] = frozenset()


class CausalBroadcast:
    """Each process sends so many messages, whenever it likes."""

    def __init__(self, processes: int = 3, messages: int = 1) -> None:
        self.processes, self.messages = range(processes), messages

    def initial(self) -> State:
        """Nobody has sent anything."""
        return State(delivered=(frozenset(),) * len(self.processes))

    def clock(self, state: State, process: int) -> Clock:
        """What a process has delivered, counted."""
        return counted(state.delivered[process], len(self.processes))

    def outline(self, state: State) -> Hashable:
        """Which kinds of process there are: by how many messages of each other one they lack, up to two."""
        clocks = [self.clock(state, process) for process in self.processes]
        sent = [clock[process] for process, clock in enumerate(clocks)]
        return frozenset(tuple(sorted(min(lack, 2) for lack in map(sub, sent, clock) if lack)) for clock in clocks)

    @action("processes")
    def send(self, state: State, process: int) -> State | None:
        """A process sends a message, and delivers it to itself."""
        clock = self.clock(state, process)
        if clock[process] == self.messages:
            return None
        message = Message(process, put(clock, process, clock[process] + 1))
        return State(self.with_delivered(state, process, message), state.messages | {message})

    def with_delivered(self, state: State, process: int, message: Message) -> tuple[frozenset[Message], ...]:
        """What each process has delivered, once this one has delivered this message, too."""
        return put(state.delivered, process, state.delivered[process] | {message})

    @action("processes", Message, fair="weak")
    def deliver(self, state: State, process: int, message: Message) -> State | None:
        """A process delivers a message when it has delivered all that its sender had."""
        if message not in state.messages or message in state.delivered[process]:
            return None
        if not self.may_deliver(self.clock(state, process), message):
            return None
        return State(self.with_delivered(state, process, message), state.messages)

    def may_deliver(self, clock: Clock, message: Message) -> bool:
        """Whether it is the next of its sender, and nothing is missing that the sender had delivered."""
        others = all(message.clock[each] <= clock[each] for each in self.processes if each != message.sender)
        return others and message.clock[message.sender] == clock[message.sender] + 1

    @invariant
    def in_causal_order(self, state: State) -> bool:
        """Who has delivered a message has delivered all that happened before it."""
        return all(map(has_no_gap, state.delivered))

    @eventually()
    def everywhere(self, state: State) -> bool:
        """In the end everybody has delivered everything."""
        return all(delivered == state.messages for delivered in state.delivered)


@lru_cache(maxsize=1 << 8)
def counted(messages: frozenset[Message], processes: int) -> Clock:
    """How many of these each process has sent."""
    return tuple(map([message.sender for message in messages].count, range(processes)))


@lru_cache(maxsize=1 << 8)
def has_no_gap(messages: frozenset[Message]) -> bool:
    """Whether there are as many of each sender as any of their clocks counts."""
    known = tuple(map(max, zip(*[message.clock for message in messages], strict=True)))
    return known == counted(messages, len(known))


class InOrderOfSenders(CausalBroadcast):
    """A process looks only whether it has the earlier messages of the same sender."""

    def may_deliver(self, clock: Clock, message: Message) -> bool:
        """Whether it is the next of its sender."""
        return message.clock[message.sender] == clock[message.sender] + 1


class AsTheyCome(CausalBroadcast):
    """A process delivers whatever arrives."""

    def may_deliver(self, clock: Clock, message: Message) -> bool:  # noqa: ARG002
        """Always."""
        return True


SPEC: Final = Specification(
    name="causal-broadcast",
    protocol=CausalBroadcast,
    broken={"in-order-of-senders": InOrderOfSenders, "as-they-come": AsTheyCome},
)
