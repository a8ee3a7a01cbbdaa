"""Linearizable histories of objects that `upheld generate` does not support."""

from __future__ import annotations

import random
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from upheld.histories.event import MISSING, Kind
from upheld.histories.history import History, HistoryBuilder
from upheld.specs import objects
from upheld.specs.model import Model
from upheld.specs.objects.configurable_counter import ConfigurableCounter, CounterAction

Ask = Callable[[random.Random, int], tuple[str, Any]]
Answer = Callable[[str, Any], Any]


class Subject(NamedTuple):
    """An object under test, with its workload.

    Attributes:
        model: The model to check it against.
        ask: Returns the next action and argument, given the number of operations so far.
        answer: Applies an operation to the object's own state and returns the result.
    """

    model: Model[Any]
    ask: Ask
    answer: Answer


def strings(_: int) -> Subject:
    """Return a string with equally many appends and reads, which about every twentieth operation overwrites."""
    held = [""]

    def ask(rng: random.Random, number: int) -> tuple[str, Any]:
        action = "put" if rng.random() < 0.05 else rng.choice(("append", "get"))
        return action, MISSING if action == "get" else f"{number};"

    def answer(action: str, part: Any) -> Any:
        if action == "get":
            return held[0]
        held[0] = part if action == "put" else held[0] + part
        return None

    return Subject(objects.KeyValue(""), ask, answer)


def append_list(operations: int) -> Subject:
    """Return an append-only list that is read ten times."""
    held: list[int] = []

    def ask(_: random.Random, number: int) -> tuple[str, Any]:
        return ("read", MISSING) if number % (operations // 10) == operations // 20 else ("append", number)

    def answer(action: str, element: Any) -> Any:
        if action == "read":
            return tuple(held)
        held.append(element)
        return None

    return Subject(objects.AppendList(), ask, answer)


def tickets(_: int) -> Subject:
    """Return a ticket counter whose clients take or read the next number."""
    given = [0]

    def answer(action: str, _: Any) -> Any:
        given[0] += action == "take"
        return given[0] - (action == "take")

    model = ConfigurableCounter({"take": CounterAction(1, "before"), "look": CounterAction(0, "before")})
    return Subject(model, lambda rng, _: (rng.choice(("take", "look")), MISSING), answer)


def counter(_: int) -> Subject:
    """Return a counter with equally many increments and reads."""
    count = [0]

    def answer(action: str, _: Any) -> Any:
        count[0] += action == "add"
        return count[0] if action == "read" else None

    return Subject(objects.Counter(), lambda rng, _: (rng.choice(("add", "read")), MISSING), answer)


def growing_set(operations: int) -> Subject:
    """Return a grow-only set with some duplicate adds, which is read ten times."""
    held: dict[int, None] = {}

    def ask(rng: random.Random, number: int) -> tuple[str, Any]:
        if number % (operations // 10) == operations // 20:
            return "read", MISSING
        return "add", number if rng.random() < 0.9 else int(rng.random() * number)

    def answer(action: str, element: Any) -> Any:
        if action == "read":
            return tuple(held)
        held[element] = None
        return None

    return Subject(objects.ElementSet(), ask, answer)


SUBJECTS: Final[dict[str, Callable[[int], Subject]]] = {
    "append-list": append_list,
    "counter": counter,
    "growing-set": growing_set,
    "strings": strings,
    "tickets": tickets,
}


def honest(subject: Subject, operations: int, clients: int, pending: int) -> History:
    """Return a linearizable history of `subject` in which `pending` operations never complete."""
    rng, builder = random.Random(operations + clients), HistoryBuilder()
    crashes = {round((number + 1) * operations / (pending + 1)) for number in range(pending)}
    names = list(range(clients))
    doing: list[list[Any]] = [[] for _ in range(clients)]  # number, action, argument, and later the result
    begun, open_ones = 0, 0
    while begun < operations or open_ones:
        client = int(rng.random() * clients)
        mine = doing[client]
        if not mine:
            if begun < operations:
                mine[:] = begun, *subject.ask(rng, begun)
                builder.add(names[client], Kind.INVOKE, mine[1], value=mine[2])
                begun, open_ones = begun + 1, open_ones + 1
        elif len(mine) == 3:
            mine.append(subject.answer(mine[1], mine[2]))
        else:
            if mine[0] in crashes:
                builder.add(names[client], Kind.INFO, mine[1])
                names[client] += clients
            else:
                builder.add(names[client], Kind.OK, mine[1], value=mine[3])
            mine.clear()
            open_ones -= 1
    return builder.build()
