"""Records histories of real CRDT libraries: `python tests/external/crdts/record.py DIRECTORY`.

Each history has 3 replicas with one client each, and 24 edits, a quarter of them deletes where the kind has any.
Replicas pull from each other and are read between the edits. After a full exchange, every replica is read once more.
Values repeat. A history is a function of its seed.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from itertools import cycle, islice, permutations
from pathlib import Path
from random import Random
from typing import Any, NamedTuple, Self

import crdts
import loro
import pycrdt
from automerge import core as automerge

from upheld import record
from upheld.histories.event import MISSING, Kind
from upheld.histories.values import Map, freeze

REPLICAS, EDITS = 3, 24
KEYS, ELEMENTS, WORDS = "xyz", "abcde", ("a", "b", "the ", "é", "日本", "🙂", "to")

# --- the libraries. A set is a map of its elements, unless the library has one.


class Loro:
    def __init__(self, number: int, kind: str) -> None:
        self.doc, self.kind = loro.LoroDoc(), kind
        self.doc.peer_id = number + 1
        self.it = getattr(self.doc, f"get_{kind}")("it")

    def put(self, key: str, value: Any) -> None:
        self.it.insert(key, value)

    def delete(self, key: str) -> None:
        self.it.delete(key)

    def add(self, amount: int) -> None:
        self.it.increment(amount)

    def insert(self, index: int, value: Any) -> None:
        self.it.insert(index, value)

    def cut(self, index: int, count: int) -> None:
        self.it.delete(index, count)

    def value(self) -> Any:
        return int(self.it.value) if self.kind == "counter" else self.doc.get_deep_value()["it"]

    def pull(self, other: Self) -> None:
        other.doc.commit()
        self.doc.import_(other.doc.export(loro.ExportMode.Updates(self.doc.oplog_vv)))


class Automerge:
    def __init__(self, number: int, kind: str) -> None:
        origin = automerge.Document(b"origin")
        with origin.transaction() as change:
            self.it = change.put_object(automerge.ROOT, "it", getattr(automerge.ObjType, kind.title()))
        self.doc = origin.fork()
        self.doc.set_actor(bytes([number + 1]))

    def put(self, key: str, value: Any) -> None:
        with self.doc.transaction() as change:
            change.put(self.it, key, automerge.ScalarType.Int, value)

    def delete(self, key: str) -> None:
        with self.doc.transaction() as change:
            change.delete(self.it, key)

    def insert(self, index: int, value: Any) -> None:
        with self.doc.transaction() as change:
            change.insert(self.it, index, automerge.ScalarType.Str, value)

    def cut(self, index: int, count: int) -> None:
        with self.doc.transaction() as change:
            for _ in range(count):
                change.delete(self.it, index)

    def value(self) -> Any:
        return automerge.extract(self.doc, self.it)

    def pull(self, other: Self) -> None:
        self.doc.merge(other.doc)


class Pycrdt:
    def __init__(self, number: int, kind: str) -> None:
        self.doc, self.kind = pycrdt.Doc(client_id=number + 1), kind
        self.it = self.doc.get("it", type={"map": pycrdt.Map, "list": pycrdt.Array, "text": pycrdt.Text}[kind])

    def put(self, key: str, value: Any) -> None:
        self.it[key] = value

    def delete(self, key: str) -> None:
        del self.it[key]

    def insert(self, index: int, value: Any) -> None:
        self.it.insert(self._offset(index), value)

    def cut(self, index: int, count: int) -> None:
        del self.it[self._offset(index) : self._offset(index + count)]

    def _offset(self, index: int) -> int:
        return len(self.value()[:index].encode()) if self.kind == "text" else index

    def value(self) -> Any:
        if self.kind == "map":
            return {key: int(value) for key, value in sorted(self.it.items())}  # the library stores numbers as floats
        return str(self.it) if self.kind == "text" else list(self.it)

    def pull(self, other: Self) -> None:
        self.doc.apply_update(other.doc.get_update(self.doc.get_state()))


class Crdts:
    """Replicas exchange the log of updates, in an order that respects causality."""

    def __init__(self, number: int, kind: str) -> None:
        kinds = {"counter": crdts.CounterSet, "set": crdts.ORSet, "siblings": crdts.MVMap}
        self.it, self.kind, self.number = kinds[kind](clock=crdts.ScalarClock(uuid=b"shared")), kind, number
        self.log: dict[tuple[int, int], Any] = {}

    def _note(self, update: Any) -> None:
        self.log[self.number, len(self.log)] = update

    def put(self, key: str, value: Any) -> None:
        self._note(self.it.observe(key) if self.kind == "set" else self.it.set(key, value))

    def delete(self, key: str) -> None:
        self._note(self.it.remove(key) if self.kind == "set" else self.it.unset(key))

    def add(self, amount: int) -> None:
        self._note((self.it.increase if amount > 0 else self.it.decrease)(self.number, abs(amount)))

    def value(self) -> Any:
        if self.kind != "siblings":
            return self.it.read()
        values = {key: [each for each in siblings if type(each) is int] for key, siblings in self.it.read().items()}
        return {key: siblings for key, siblings in values.items() if siblings}  # without the library's tombstones

    def pull(self, other: Self) -> None:
        for name, update in other.log.items():
            if name not in self.log:
                self.log[name] = update
                self.it.update(update)


# --- the workloads


class Call(NamedTuple):
    """An operation as it is recorded, and the function that performs it."""

    action: str
    key: Any
    argument: Any
    perform: Callable[[], Any]


def edit_map(replica: Any, rng: Random, *, deletes: bool) -> Call:
    key, value = rng.choice(sorted(replica.value()) if deletes else KEYS), rng.randrange(1, 6)
    if deletes:
        return Call("delete", key, MISSING, lambda: replica.delete(key))
    return Call("put", key, value, lambda: replica.put(key, value))


def edit_set(replica: Any, rng: Random, *, deletes: bool) -> Call:
    element = rng.choice(sorted(replica.value()) if deletes else ELEMENTS)
    if deletes:
        return Call("remove", None, element, lambda: replica.delete(element))
    return Call("add", None, element, lambda: replica.put(element, rng.randrange(2**30)))


def edit_counter(replica: Any, rng: Random, *, deletes: bool) -> Call:
    amount = rng.randrange(1, 6) * (-1 if deletes else 1)
    return Call("add", None, amount, lambda: replica.add(amount))


def edit_sequence(replica: Any, rng: Random, *, deletes: bool) -> Call:
    size, is_text = len(replica.value()), isinstance(replica.value(), str)
    index, value = rng.randrange(size + (not deletes)), rng.choice(WORDS if is_text else ELEMENTS)
    if deletes:
        count = min(rng.randrange(1, 4), size - index) if is_text else 1
        return Call("delete", None, [index, count] if is_text else index, lambda: replica.cut(index, count))
    return Call("insert", None, [index, value], lambda: replica.insert(index, value))


def read_keys(replica: Any) -> list[Call]:
    return [Call("get", key, MISSING, lambda key=key: replica.value().get(key)) for key in KEYS]


def read_elements(replica: Any) -> list[Call]:
    return [Call("read", None, MISSING, lambda: sorted(replica.value()))]


def read_whole(replica: Any) -> list[Call]:
    return [Call("read", None, MISSING, replica.value)]


class Workload(NamedTuple):
    """`count` histories, recorded in turn from `libraries`: pairs of a class and the library's kind of object."""

    name: str
    count: int
    edit: Callable[..., Call]
    read: Callable[[Any], list[Call]]
    libraries: tuple[tuple[type, str], ...]


MAPS = ((Loro, "map"), (Automerge, "map"), (Pycrdt, "map"))
WORKLOADS = (
    Workload("map-by-key", 18, edit_map, read_keys, MAPS),
    Workload("map-whole", 6, edit_map, read_whole, MAPS),
    Workload("map-siblings", 6, edit_map, read_keys, ((Crdts, "siblings"),)),
    Workload("list", 18, edit_sequence, read_whole, ((Loro, "list"), (Automerge, "list"), (Pycrdt, "list"))),
    Workload("list-text", 12, edit_sequence, read_whole, ((Loro, "text"), (Pycrdt, "text"))),
    Workload("counter", 20, edit_counter, read_whole, ((Loro, "counter"), (Crdts, "counter"))),
    Workload("set", 20, edit_set, read_elements, (*MAPS, (Crdts, "set"))),
)


def _calls(workload: Workload, replicas: list[Any], rng: Random) -> Iterator[tuple[int, Call]]:
    """Yield the edits and the reads between them, each with the number of its replica."""
    deletes_due = 0
    for edit in range(1, EDITS + 1):
        deletes_due += edit % 4 == 0
        candidates = [number for number, each in enumerate(replicas) if each.value()] if deletes_due else []
        number = rng.choice(candidates or range(REPLICAS))
        deletes_due -= bool(candidates)
        yield number, workload.edit(replicas[number], rng, deletes=bool(candidates))
        if rng.random() < 0.5:
            one, other = rng.sample(replicas, 2)
            one.pull(other)
        if rng.random() < 0.7:
            number = rng.randrange(REPLICAS)
            yield number, rng.choice(workload.read(replicas[number]))


def record_history(path: Path, workload: Workload, library: type, kind: str, seed: int) -> None:
    """Record one history. Its final reads follow the phases heal, quiet and final, or are marked, by seed."""
    replicas, ticks = [library(number, kind) for number in range(REPLICAS)], iter(range(0, 10**12, 10**6))
    with record(path, fsync="never", clock=ticks.__next__) as recorder:
        for number, call in _calls(workload, replicas, Random(seed)):
            with recorder.operation(process=number, action=call.action, key=call.key, argument=call.argument) as each:
                result = call.perform()
                if call.action in {"get", "read"}:
                    each.result = result
        for one, other in permutations(replicas, 2):
            one.pull(other)
        has_phases = seed % 5 < 3
        for phase in ("heal", "quiet", "final") if has_phases else ():
            recorder.event("phases", Kind.INFO, phase)
        marks = Map() if has_phases else Map({"final": True})
        for number, replica in enumerate(replicas):
            for call in workload.read(replica):
                recorder.event(number, Kind.INVOKE, call.action, key=call.key, extra=marks)
                recorder.event(number, Kind.OK, call.action, key=call.key, value=freeze(call.perform()))


def record_all(directory: Path, first_seed: int = 0) -> list[Path]:
    """Record 30 maps, 30 lists, 20 counters and 20 sets, and return their files."""
    directory.mkdir(parents=True, exist_ok=True)
    paths: list[Path] = []
    for workload in WORKLOADS:
        for library, kind in islice(cycle(workload.libraries), workload.count):
            seed = first_seed + len(paths)
            paths.append(directory / f"{workload.name}-{library.__name__.lower()}-{seed}.jsonl")
            paths[-1].unlink(missing_ok=True)
            record_history(paths[-1], workload, library, kind, seed)
    return paths


if __name__ == "__main__":
    record_all(Path(sys.argv[1]))
