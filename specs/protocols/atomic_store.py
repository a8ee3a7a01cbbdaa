"""The key-value object as clients may see it: each operation takes effect at one moment between its invocation and its completion.

So the histories of this protocol are linearizable (Herlihy and Wing, Linearizability, 1990), and so are those of whatever refines it.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import permutations
from typing import Final, Literal

from ...histories.values import Value
from ..model import Call
from ..objects.kv import KeyValue
from .protocol import Immutable, action, put

MODEL: Final = KeyValue()

CALLS: Final = (Call("put", "x", 1), Call("get", "x"), Call("cas", "x", (1, 2)), Call("delete", "x"))
"""What the clients ask for, in turn; each asks once."""


class Asking(Immutable):
    """How far the operation of a client has come, and its result once it is done."""

    phase: Literal["idle", "invoked", "done", "completed"] = "idle"
    result: Value = None


class State(Immutable):
    """What the key holds, and all clients."""

    value: Value
    clients: tuple[Asking, ...]


def call_of(client: int) -> Call:
    """What a client asks for."""
    return CALLS[client % len(CALLS)]


def executed(value: Value, clients: Iterable[int]) -> tuple[Value, dict[int, Value]]:
    """What the key holds after the operations of these clients, and the result of each."""
    results = {}
    for client in clients:
        ((value, results[client]),) = MODEL.step(value, call_of(client))
    return value, results


class AtomicStore:
    """One copy of one key; keys have nothing to do with each other."""

    def __init__(self, clients: int = 2) -> None:
        self.clients = range(clients)

    def initial(self) -> State:
        """Nobody has asked for anything."""
        return State(MODEL.initial(), (Asking(),) * len(self.clients))

    @action("clients")
    def invoke(self, state: State, client: int) -> State | None:
        """A client asks."""
        if state.clients[client].phase != "idle":
            return None
        return State(state.value, put(state.clients, client, Asking("invoked")))

    def orders(self, state: State) -> list[tuple[int, ...]]:
        """Some of those who wait, in some order."""
        waiting = [client for client in self.clients if state.clients[client].phase == "invoked"]
        return [order for size in range(len(waiting)) for order in permutations(waiting, size + 1)]

    @action("orders")
    def take_effect(self, state: State, order: tuple[int, ...]) -> State:
        """Operations take effect, one right after the other."""
        value, results = executed(state.value, order)
        clients = (Asking("done", results[each]) if each in results else state.clients[each] for each in self.clients)
        return State(value, tuple(clients))

    @action("clients")
    def complete(self, state: State, client: int) -> State | None:
        """A client gets its result."""
        if state.clients[client].phase != "done":
            return None
        return State(state.value, put(state.clients, client, Asking("completed", state.clients[client].result)))
