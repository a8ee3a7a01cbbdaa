"""The plan of a stressed object: what each thread asks for, and where it stops to let another one run."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from itertools import count
from pathlib import Path
from typing import Any, Final, TypeAlias

import msgspec

from ...impl.node import Rng
from ...specs.model import Call, acknowledgements, is_pure
from ..plan import plain, read_as
from .subject import Subject


class ThreadOperation(msgspec.Struct, frozen=True, omit_defaults=True):
    """One operation of a plan.

    Attributes:
        thread: who asks for it, from 0; a thread asks in the order of the plan.
        action, key, argument: as in `specs.model.Call`.
        last: only when all threads are through with the others.
    """

    thread: int
    action: str
    key: Any = None
    argument: Any = None
    last: bool = False


class Switch(msgspec.Struct, frozen=True, omit_defaults=True):
    """A thread stops, and another one runs.

    Attributes:
        operation: what it stops in, by its place in the plan; a thread that the object started itself is -1, -2, ...
        step: where: it passes that many points at which threads may be switched (`points`), and stops at the next.
        to: the thread that runs instead; those of the object likewise.
        before: the same place for people.
    """

    operation: int
    step: int
    to: int
    before: str = ""


class StressPlan(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """What it takes to see the same thing again.

    Attributes:
        upheld: the version of this format.
        factory: where the object comes from, `module:name` or `file.py:name`; "" where nobody else can reach it.
        model: what it is held against: a name, or where it comes from.
        calls: the method of each action, where the user named it.
        invoke: where the function that performs operations comes from, if the user has one.
        operations, switches: what happens.
        anomaly: the kind of anomaly that it shows.
    """

    upheld: int = 1
    factory: str
    model: str
    calls: dict[str, str] = {}
    invoke: str = ""
    operations: tuple[ThreadOperation, ...] = ()
    switches: tuple[Switch, ...] = ()
    anomaly: str = ""


Script: TypeAlias = Callable[[int, int, Collection[int]], int | None]
"""Told the operation and the step of the running thread, and all threads, it says who is to run instead; None: nobody."""


def thread_name(number: int) -> str:
    """`thread 0`; those that the object starts itself are -1, -2, ..."""
    return f"thread {number}" if number >= 0 else f"the object's own thread {-number}"


def script_of(switches: tuple[Switch, ...]) -> Script:
    """The switches of a plan, and no others."""
    wanted = {(switch.operation, switch.step): switch.to for switch in switches}
    return lambda operation, step, _threads: wanted.get((operation, step))


def write_stress_plan(plan: StressPlan) -> bytes:
    """The plan as JSON; the same plan gives the same bytes."""
    return msgspec.json.format(msgspec.json.encode(plan, enc_hook=plain)) + b"\n"


def read_stress_plan(path: Path) -> StressPlan:
    """The plan in a file.

    Raises:
        UsageError: the file cannot be read, or holds no such plan.
    """
    return read_as(StressPlan, path, "upheld stress")


# --- drawn: a few operations for each thread, and at the end whatever tells what the object holds

KEYS: Final = ("x", "y")
KEYED: Final = frozenset({"get", "put", "delete"})
"""A model with such an action is about objects by key."""

BURST: Final = 16
"""So many values are put into an object without taking any out, to learn how it refuses when it is full."""


def draw(subject: Subject, rng: Rng, *, threads: int, operations: int) -> tuple[ThreadOperation, ...]:
    """A program for so many threads, of one to so many operations each; values are unique."""
    values = count(1)
    keys = KEYS[: 1 + rng.below(2)] if KEYED & subject.model.actions else (None,)
    drawn = [
        of_action(subject, rng.choice(subject.actions), thread, rng.choice(keys), next(values))
        for thread in range(threads)
        for _ in range(1 + rng.below(operations))
    ]
    return (*drawn, *final_reads(subject, keys, len(drawn)))


def of_action(subject: Subject, action: str, thread: int, key: str | None, number: int) -> ThreadOperation:
    """An operation with a value that no other has; a cas expects the value before it."""
    argument: Any = None
    if action == "cas":
        argument = (_value(subject, number - 1), _value(subject, number))
    elif action in acknowledgements(subject.model) and action != "delete" and action not in subject.plain:
        argument = _value(subject, number)
    return ThreadOperation(thread, action, key, argument)


def _value(subject: Subject, number: int) -> Any:
    """A value that the model takes; 0 stands for nothing."""
    if "append" in subject.actions:
        return f"{number};" if number else None
    return number or None


def final_reads(subject: Subject, keys: tuple[str | None, ...], taken_max: int) -> Iterator[ThreadOperation]:
    """What tells the end: each action that answers, once if it changes nothing, else until nothing can be left."""
    for key in keys:
        for action in subject.actions:
            if action not in acknowledgements(subject.model):
                times = 1 if is_pure(subject.model, Call(action, key), 1) else taken_max
                yield from (ThreadOperation(0, action, key, last=True) for _ in range(times))


def rehearsals(subject: Subject) -> Iterator[tuple[ThreadOperation, ...]]:
    """What one thread asks for alone: every action in turn, until nothing is left; then as much as an object has to hold."""
    adds = [action for action in subject.actions if action in acknowledgements(subject.model)]
    answers = [action for action in subject.actions if action not in adds]
    keys = (KEYS[0],) if KEYED & subject.model.actions else (None,)
    for asked in ([*adds, *answers] * 2, adds * BURST):
        program = [of_action(subject, action, 0, keys[0], at) for at, action in enumerate(asked, 1)]
        yield (*program, *final_reads(subject, keys, len(program)))
