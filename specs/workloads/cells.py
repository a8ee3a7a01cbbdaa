"""Workloads for objects whose writes replace a value: registers, key-value stores, caches and transactions.

A later write destroys the evidence of an earlier one, so each client reads back what it has just written.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from functools import partial
from typing import Any, Final

from ...histories.event import MISSING, Missing
from ...histories.values import Value
from ..model import Call, Model
from ..objects.multi_register import WRITES, steps_of
from .base import FILLED_SIZE_MAX, FILLER_ENTRIES, Client, Turn, Workload
from .cell_calls import MANY, OVERWRITES, READS, VALUE_ACTIONS, CellCalls

SHARED_KEYS: Final = ("x", "y")
"""The keys for which the clients contend during the whole run."""

SPARE_KEYS: Final = tuple(f"m{number + 1}" for number in range(MANY))
"""The keys that only the edge cases write. The first is a prefix of some others."""

FILLER_KEYS: Final = tuple(f"f{number + 1}" for number in range(FILLER_ENTRIES))

UNSHARED_INTEGER_MIN: Final = 10_000
"""An integer well above those of which CPython keeps only one object."""

CALLS_PER_KEY: Final = 6
"""The calls of a client after which it moves on to a new key, and leaves the previous one to the final reads."""


def draw_key(client: Client) -> str:
    """Return the key of the round, a shared key, or one that is in use for only a short time."""
    if client.round_key is not None:
        return client.round_key
    number = client.count_progress() // CALLS_PER_KEY
    return client.choice(SHARED_KEYS) if client.below(2) else f"k{number}"


def calls_for(model: Model[Any], actions: Collection[str]) -> CellCalls:
    """Return a builder of calls whose values suit the model and the actions."""
    return CellCalls(getattr(model, "cells_start", None), is_text="append" in actions, has_null=model.initial() is None)


class CellWorkload(Workload):
    """Edge cases, and then reads and writes of unique values. A `cas` usually expects the value that its client read last."""

    write_actions = VALUE_ACTIONS | {"delete"}
    known_actions = write_actions.union(READS)

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self._read_action = "get" if "get" in model.actions else "read"
        self._first_key = SHARED_KEYS[0] if self._read_action == "get" else None
        self._seen: dict[tuple[int, Value], Value] = {}
        self._spare_keys = SPARE_KEYS if self._first_key else ()
        self._calls = calls_for(model, actions)

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        """Apply each kind of write twice, and then try zero, many keys and repeated values. No turn needs a result.

        Another client reads after each of the first writes, and makes the next. A `cas` is tried with each wrong value
        on a key that is unwritten, overwritten, deleted or zero.
        """
        key, actions = self._first_key, self.supported(*OVERWRITES, "cas", "append", "delete")
        yield Turn(0, partial(self._try_mismatches, key=key))
        for number, action in enumerate(actions * 2):
            yield Turn(number, partial(self._read, key=key))
            yield Turn(number, partial(self._write, action=action, key=key))
            if number < len(actions) and action in {"cas", "delete"}:
                yield Turn(number, partial(self._try_mismatches, key=key))
        for action in self.supported(*OVERWRITES, "cas")[:1]:
            if self._calls.value(0) != self._calls.initial:  # otherwise a read of it would have two sources
                yield Turn(0, partial(self._write_zero, action=action))
            if self._spare_keys:
                yield Turn(1, partial(self._write_many_keys, action=action))
            if self._spare_keys and self.may_repeat:
                yield Turn(2, partial(self._repeat_value, action=action, key=self._spare_keys[1]))
            if self._spare_keys and self.has_few_steps:
                yield Turn(2, partial(self._fill, action=action))

    def step(self, client: Client) -> None:
        action = self.draw_action(client, {"read": 3, "get": 3, "write": 3, "put": 3, "set": 3, "cas": 2})
        key = self._draw_key(client)
        if action in {self._read_action, "cas"}:
            self._read(client, key)
        if action == self._read_action:
            return
        if client.below(5) == 0 and action == "cas":
            client.perform(self._calls.mismatch(key, client.unique()))
            self._read(client, key)
        else:
            self._write(client, action, key)

    def closing(self, client: Client) -> None:
        self._read(client, self._first_key)
        for action in self.supported(*OVERWRITES, "append", "cas")[:1]:
            client.perform(self._write_call(client, action, self._first_key))

    def reads_of(self, write: Call) -> Sequence[Call]:
        return [Call(action, write.key) for action in self.supported(self._read_action)]

    def is_filler(self, call: Call) -> bool:
        return call.key in FILLER_KEYS

    def suits_short_program(self, call: Call) -> bool:
        """Leave out the filler keys if the model allows a hidden capacity."""
        return not (getattr(self.model, "is_lossy", False) and self.is_filler(call))

    def _draw_key(self, client: Client) -> Value:
        return None if self._first_key is None else draw_key(client)

    def _read(self, client: Client, key: Value) -> None:
        if self._read_action in self.actions:
            result = client.perform(Call(self._read_action, key)).result
            if not isinstance(result, Missing):
                self._seen[client.number, key] = result

    def _write(self, client: Client, action: str, key: Value, number: int | None = None) -> None:
        if action in self.actions:
            client.perform(self._write_call(client, action, key, number))
            self._read(client, key)

    def _write_call(self, client: Client, action: str, key: Value, number: int | None = None) -> Call:
        if number is None:
            number = client.unique() if action in VALUE_ACTIONS else 0
        return self._calls.call(action, key, number, self._seen.get((client.number, key), MISSING))

    def _try_mismatches(self, client: Client, key: Value) -> None:
        for _ in self._calls.wrong_values(key) if "cas" in self.actions else ():
            client.perform(self._calls.mismatch(key, client.unique()))
            self._read(client, key)

    def _write_zero(self, client: Client, action: str) -> None:
        key = self._spare_keys[-1] if self._spare_keys else self._first_key
        self._read(client, key)
        self._write(client, action, key, 0)
        self._try_mismatches(client, key)
        self._write(client, "cas", key)
        if self._spare_keys:  # on another key, so that the values of each stay unique
            self._write(client, "cas", self._spare_keys[-2], 0)

    def _write_many_keys(self, client: Client, action: str) -> None:
        """Write all spare keys, and delete one. A `cas` creates that one, both before and after."""
        self._write(client, "cas", self._spare_keys[0])
        for key in self._spare_keys:
            self._write(client, action, key)
        self._write(client, "delete", self._spare_keys[0])
        self._write(client, "cas", self._spare_keys[0])

    def _fill(self, client: Client, action: str) -> None:
        """Write the filler keys. A full store may evict the first or drop the last, so read those."""
        for key in FILLER_KEYS:
            client.perform(self._write_call(client, action, key))
        self._read(client, FILLER_KEYS[0])
        self._read(client, FILLER_KEYS[-1])

    def _repeat_value(self, client: Client, action: str, key: Value) -> None:
        """Write a value again after another value, after itself, after a delete and under a second key.

        The `cas` expects an equal copy of the stored value, which a comparison with `is` does not match.
        """
        repeated = UNSHARED_INTEGER_MIN + client.unique()
        for number in (repeated, client.unique(), repeated):
            self._write(client, action, key, number)
        for each in (action, "cas", "delete", action):
            self._seen[client.number, key] = self._calls.value(int(str(repeated)))
            self._write(client, each, key, repeated)
        self._write(client, action, self._spare_keys[2], repeated)
        self._read(client, key)


class CacheWorkload(CellWorkload):
    """Gets and puts on two more keys than an LRU cache holds."""

    known_actions = frozenset({"get", "put"})

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self.size = getattr(model, "cells_room", 0)
        filled = self.size if 0 < self.size <= FILLED_SIZE_MAX else 2
        self._keys = [*SHARED_KEYS, *(f"k{number}" for number in range(filled))]
        self._spare_keys = ()

    def opening(self, clients: int) -> Iterator[Turn]:
        yield Turn(0, partial(self._evict, refresh="get"))
        yield Turn(1, partial(self._evict, refresh="put"))
        yield from super().opening(clients)

    def suits_short_program(self, call: Call) -> bool:
        """Use only two keys if the model has no size, because it would reject any eviction."""
        return self.size > 0 or call.key in SHARED_KEYS

    def _evict(self, client: Client, refresh: str) -> None:
        """Fill the cache, use its oldest key again, add one more key, and see which one was evicted.

        That must be the second key. It is used most often and the last key only once, so an eviction by frequency
        or by insertion order chooses another.
        """
        *filling, extra, _ = self._keys
        read_counts = {filling[-1]: 0, self._keys[1]: 3}
        for key in filling:
            reads = [Call("get", key)] * read_counts.get(key, 1)
            self.perform_supported(client, Call("put", key, client.unique()), *reads)
        for action, key in ((refresh, filling[0]), ("put", extra), *(("get", key) for key in self._keys)):
            self.perform_supported(client, Call(action, key, client.unique() if action == "put" else None))

    def _draw_key(self, client: Client) -> Value:
        return client.choice(self._keys)


class TransactionWorkload(Workload):
    """Transactions that read, write, or read and then write each of up to three registers."""

    known_actions = write_actions = frozenset({"txn"})
    is_plannable = True

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        for number, kinds in enumerate(("r", "w", "rw", "wr", "rww", "r")):
            yield Turn(number, partial(self._transact, accesses=[(kind, key) for key in SHARED_KEYS for kind in kinds]))

    def step(self, client: Client) -> None:
        keys = dict.fromkeys(draw_key(client) for _ in range(1 + client.below(3)))
        self._transact(client, [(kind, key) for key in keys for kind in client.choice(("r", "w", "rw"))])

    def closing(self, client: Client) -> None:
        client.perform(Call("txn", None, (("r", SHARED_KEYS[0], None), ("w", SHARED_KEYS[0], client.unique()))))

    def reads_of(self, write: Call) -> Sequence[Call]:
        return [Call("txn", write.key, (("r", key, None),)) for kind, key, _ in steps_of(write) if kind in WRITES]

    def _transact(self, client: Client, accesses: Sequence[tuple[str, str]]) -> None:
        steps = tuple((kind, key, client.unique() if kind == "w" else None) for kind, key in accesses)
        client.perform(Call("txn", None, steps))
        if written := dict.fromkeys(key for kind, key in accesses if kind == "w"):
            client.perform(Call("txn", None, tuple(("r", key, None) for key in written)))
