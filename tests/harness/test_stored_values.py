"""A disk returns a plain copy of each value as it was when stored, but does not copy a log's old entries again."""

from __future__ import annotations

from collections.abc import Mapping
from copy import deepcopy
from random import Random
from typing import Any, NamedTuple

import numpy as np
import pytest

from upheld import MalformedHistory, Message
from upheld.harness.exhaustive.snapshot import snapshot
from upheld.harness.simulator.disk import NodeDisk
from upheld.harness.simulator.stored_values import Freezer
from upheld.histories.values import Map, freeze


class Entry(Message, frozen=True):
    term: int


class Pair(NamedTuple):
    term: Any
    command: Any


LEAVES = (1, True, 1.0, 0, False, 0.0, -0.0, None, "1", "é", 2**70, np.float64(1))


def copy_plainly(value):
    if isinstance(value, tuple | list):
        return tuple(map(copy_plainly, value))
    if isinstance(value, Mapping):
        return Map({str(key): copy_plainly(item) for key, item in value.items()})
    return value if isinstance(value, Message) else freeze(value)


def write(disk: NodeDisk, value):
    disk.store("log", value)
    disk.flush()
    return disk.stored["log"]


def draw_entry(rng: Random, mutable: list, depth: int = 2):
    """Return a random value, and add its lists and dicts to `mutable`."""
    if not depth or rng.random() < 0.3:
        return rng.choice(LEAVES)
    one, other = (draw_entry(rng, mutable, depth - 1) for _ in range(2))
    key = rng.choice((1, True, "1", "a"))
    entry = rng.choice([(one,), (one, other), Pair(one, other), [one], {key: one, "1": other}, Map({key: one})])
    if isinstance(entry, list | dict):
        mutable.append(entry)
    return entry


LAYOUTS = {
    "tuple": tuple,
    "tuple in a tuple": lambda log: (1, None, tuple(log)),
    "list in a tuple": lambda log: (1, None, log),
    "list in a dict": lambda log: {"term": 1, "log": log},
    "dict by index": lambda log: dict(enumerate(log)),
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_write_equals_a_plain_copy_and_never_changes(layout, size) -> None:
    for seed in range(size(25)):
        rng, disk, mutable, written = Random(seed), NodeDisk(0), [[0]], []
        log = [draw_entry(rng, mutable) for _ in range(rng.randrange(10, 30))]
        for _ in range(30):
            at = rng.randrange(len(log))
            match rng.randrange(8):
                case 0:
                    log.insert(at, draw_entry(rng, mutable))
                case 1:
                    log[-2:] = [draw_entry(rng, mutable)]
                case 2:
                    log.append(deepcopy(log[at]))
                case 3:
                    log[:at] = write(disk, tuple(log))[:at]  # as after a restart
                case _:
                    part = rng.choice(mutable)
                    part[0 if isinstance(part, list) else "1"] = rng.choice(LEAVES)
            value = LAYOUTS[layout](log)
            written.append((write(disk, value), repr(copy_plainly(value))))
        for stored, expected in written:
            assert repr(stored) == expected, seed


ENTRIES = {
    "message": Entry,
    "tuple": lambda term: (term, ("put", "x", 1.5)),
    "tuple with a message": lambda term: (term, Entry(term)),
    "named tuple with a message": lambda term: Pair(term, Entry(term)),
    "dict": lambda term: {"term": term, "command": ["put", "x"]},
    "recovered dict": lambda term: Map({"term": term}),
}


@pytest.mark.parametrize(
    ("entry", "layout"),
    [
        (entry, layout)
        for entry in ENTRIES
        for layout in LAYOUTS
        if "message" not in entry or layout.startswith("tuple")  # lists and dicts hold only JSON
    ],
)
def test_old_entries_are_not_copied_again(entry, layout, monkeypatch) -> None:
    disk, log, visited, original = NodeDisk(0), [], [], Freezer.freeze
    monkeypatch.setattr(Freezer, "freeze", lambda *arguments: visited.append(1) or original(*arguments))
    for term in range(50):
        visited.clear()
        log.append(ENTRIES[entry](term))
        write(disk, LAYOUTS[layout](log))
    assert len(visited) < 20


def cycle() -> list:
    entry: list = []
    entry += [entry, entry]
    return entry


@pytest.mark.parametrize("invalid", [float("nan"), ["\ud800"], {1}, bytes(8), np.int64(0), object(), cycle(), Entry(1)])
def test_an_entry_that_becomes_invalid_is_rejected(invalid) -> None:
    disk, log = NodeDisk(0), tuple([zero] for zero in [np.float64(0)] * 20)
    write(disk, log)
    log[5][0] = invalid
    with pytest.raises(MalformedHistory):
        write(disk, log)


def test_earlier_writes_are_no_part_of_the_state_for_model_checking() -> None:
    used, fresh = NodeDisk(0), NodeDisk(0)
    used.store("log", tuple([term] for term in range(20)))
    used.crash()
    assert snapshot(used.state) == snapshot(fresh.state) is not None
