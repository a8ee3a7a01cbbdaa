"""An atomic key-value object: each operation takes effect at one instant between its invocation and its completion.

The histories of this protocol are linearizable (Herlihy and Wing, Linearizability, 1990), as are those of every
refinement.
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
"""The calls of the clients, assigned round-robin. Each client makes one call."""


class Asking(Immutable):
    """The phase of a client's operation, and its result once it has taken effect."""

    phase: Literal["idle", "invoked", "done", "completed"] = "idle"
    result: Value = None


class State(Immutable):
    """The value of the key, and the clients' operations."""

    value: Value
    clients: tuple[Asking, ...]


def call_of(client: int) -> Call:
    return CALLS[client % len(CALLS)]


def execute_calls(value: Value, clients: Iterable[int]) -> tuple[Value, dict[int, Value]]:
    """Execute the calls of `clients` in order. Return the final value and each client's result."""
    results = {}
    for client in clients:
        ((value, results[client]),) = MODEL.step(value, call_of(client))
    return value, results


class AtomicStore:
    """A single copy of a single key, which suffices because keys are independent."""

    def __init__(self, clients: int = 2) -> None:
        self.clients = range(clients)

    def initial(self) -> State:
        return State(MODEL.initial(), (Asking(),) * len(self.clients))

    @action("clients")
    def invoke(self, state: State, client: int) -> State | None:
        """A client invokes its operation."""
        if state.clients[client].phase != "idle":
            return None
        return State(state.value, put(state.clients, client, Asking("invoked")))

    def orders(self, state: State) -> list[tuple[int, ...]]:
        """Return every ordering of every nonempty subset of the waiting clients."""
        waiting = [client for client in self.clients if state.clients[client].phase == "invoked"]
        return [order for size in range(len(waiting)) for order in permutations(waiting, size + 1)]

    @action("orders")
    def take_effect(self, state: State, order: tuple[int, ...]) -> State:
        """Some invoked operations take effect consecutively."""
        value, results = execute_calls(state.value, order)
        clients = (Asking("done", results[each]) if each in results else state.clients[each] for each in self.clients)
        return State(value, tuple(clients))

    @action("clients")
    def complete(self, state: State, client: int) -> State | None:
        """A client receives its result."""
        if state.clients[client].phase != "done":
            return None
        return State(state.value, put(state.clients, client, Asking("completed", state.clients[client].result)))
