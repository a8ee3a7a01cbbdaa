"""Causal broadcast with vector clocks (Birman, Schiper and Stephenson, Lightweight Causal and Atomic Group Multicast, 1991)."""

from __future__ import annotations

from collections.abc import Hashable
from functools import lru_cache
from operator import sub
from typing import Final, TypeAlias

from .protocol import Immutable, action, eventually, invariant, put
from .specification import Specification

Clock: TypeAlias = tuple[int, ...]
"""A vector clock: the number of delivered messages from each process."""


class Message(Immutable):
    """A broadcast message with its sender's vector clock, which includes the message itself."""

    sender: int
    clock: Clock


class State(Immutable):
    """The messages that each process has delivered, including its own, and all messages sent."""

    delivered: tuple[frozenset[Message], ...]
    messages: frozenset[Message] = frozenset()


class CausalBroadcast:
    """Each process broadcasts up to `messages` messages at arbitrary times."""

    def __init__(self, processes: int = 3, messages: int = 1) -> None:
        self.processes, self.messages = range(processes), messages

    def initial(self) -> State:
        return State(delivered=(frozenset(),) * len(self.processes))

    def clock(self, state: State, process: int) -> Clock:
        return count_by_sender(state.delivered[process], len(self.processes))

    def outline(self, state: State) -> Hashable:
        """Classify the processes by how many messages they lack from each sender, capped at two."""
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
        return put(state.delivered, process, state.delivered[process] | {message})

    @action("processes", Message, fair="weak")
    def deliver(self, state: State, process: int, message: Message) -> State | None:
        """A process delivers a message after all messages that its sender had delivered."""
        if message not in state.messages or message in state.delivered[process]:
            return None
        if not self.may_deliver(self.clock(state, process), message):
            return None
        return State(self.with_delivered(state, process, message), state.messages)

    def may_deliver(self, clock: Clock, message: Message) -> bool:
        """Return whether the message is its sender's next one and all of its dependencies are delivered."""
        others = all(message.clock[each] <= clock[each] for each in self.processes if each != message.sender)
        return others and message.clock[message.sender] == clock[message.sender] + 1

    @invariant
    def in_causal_order(self, state: State) -> bool:
        """A process that has delivered a message has delivered all of its causal predecessors."""
        return all(map(has_no_gap, state.delivered))

    @eventually()
    def everywhere(self, state: State) -> bool:
        """Every process eventually delivers every message."""
        return all(delivered == state.messages for delivered in state.delivered)


@lru_cache(maxsize=1 << 8)
def count_by_sender(messages: frozenset[Message], processes: int) -> Clock:
    """Return the number of messages from each process."""
    return tuple(map([message.sender for message in messages].count, range(processes)))


@lru_cache(maxsize=1 << 8)
def has_no_gap(messages: frozenset[Message]) -> bool:
    """Return whether the messages include everything that their clocks count."""
    required = tuple(map(max, zip(*[message.clock for message in messages], strict=True)))
    return required == count_by_sender(messages, len(required))


class InOrderOfSenders(CausalBroadcast):
    """A process enforces only FIFO order per sender."""

    def may_deliver(self, clock: Clock, message: Message) -> bool:
        return message.clock[message.sender] == clock[message.sender] + 1


class AsTheyCome(CausalBroadcast):
    """A process delivers messages as they arrive."""

    def may_deliver(self, clock: Clock, message: Message) -> bool:  # noqa: ARG002
        return True


class SkipsMessages(CausalBroadcast):
    """A process does not wait for the sender's earlier messages."""

    def may_deliver(self, clock: Clock, message: Message) -> bool:
        return super().may_deliver(put(clock, message.sender, message.clock[message.sender] - 1), message)


SPEC: Final = Specification(
    name="causal-broadcast",
    protocol=CausalBroadcast,
    broken={
        "in-order-of-senders": InOrderOfSenders,
        "as-they-come": AsTheyCome,
        "skips-messages": SkipsMessages,
    },
    minimums={"processes": 1, "messages": 1},
)
