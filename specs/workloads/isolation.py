"""The workload for isolation levels: short random transactions on a few keys, as in Elle.

Source: Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations" (2020).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import permutations
from threading import Lock
from typing import Any, Final

from ..model import Call, Model
from ..objects.multi_register import READS, Step, steps_of
from .base import Client, Turn, Workload

STEPS_MAX: Final = 4
"""The largest number of micro-operations in a transaction."""

LIVE_KEYS: Final = 3
"""The number of keys that are in use at any time."""

WRITES_PER_KEY: Final = 16
"""The writes after which a new key replaces a key. This keeps lists short, and leaves the old key to the final reads."""

PHASE_TRANSACTIONS: Final = 100
"""The length of a phase. Write skew needs several concurrent transactions of one shape, which a uniform mix rarely has."""


class IsolationWorkload(Workload):
    """Transactions of reads and of writes or appends. Keys are integers from 0, and values are unique positive integers.

    All clients share the live keys, so that they keep conflicting even if some are much faster than others.
    """

    known_actions = write_actions = frozenset({"txn"})
    is_plannable = True
    clients_min = 2

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self._write_kind: str = getattr(model, "write_kind", "w")
        self._writes_by_slot = [0] * LIVE_KEYS
        self._started = 0
        self._lock = Lock()

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        for number, kinds in enumerate(("r", "w", "rw", "rwr", "rww", "r", "w", "w", "r")):
            yield Turn(number, partial(self._transact, accesses=[(kind, 0) for kind in kinds]))

    def step(self, client: Client) -> None:
        """Perform a random transaction. Phases of mixed transactions alternate with phases that provoke write skew."""
        with self._lock:
            phase = self._started // PHASE_TRANSACTIONS
            self._started += 1
        self._transact(client, _skewed_accesses(client) if phase % 2 else _mixed_accesses(client))

    def closing(self, client: Client) -> None:
        self._transact(client, [("r", 0), ("w", 0)])

    def reads_of(self, write: Call) -> Sequence[Call]:
        keys = [key for kind, key, _ in steps_of(write, self._write_kind) if kind not in READS]
        return [Call("txn", write.key, (("r", key, None),)) for key in keys]

    def _transact(self, client: Client, accesses: Sequence[tuple[str, int]]) -> None:
        """Perform a transaction. An access is "r" or "w", and the slot whose live key it uses."""
        with self._lock:
            steps = tuple(self._draw_step(client, kind, slot) for kind, slot in accesses)
        client.perform(Call("txn", None, steps))

    def _draw_step(self, client: Client, kind: str, slot: int) -> Step:
        """Return the step for an access. The caller holds the lock."""
        key = self._writes_by_slot[slot] // WRITES_PER_KEY * LIVE_KEYS + slot
        self._writes_by_slot[slot] += kind == "w"
        return (self._write_kind, key, client.unique()) if kind == "w" else ("r", key, None)


def _mixed_accesses(client: Client) -> list[tuple[str, int]]:
    """Return any accesses. Every second transaction reads before it writes, as lost updates need."""
    kinds = [client.choice("rw") for _ in range(1 + client.below(STEPS_MAX))]
    if client.below(2):
        kinds.sort()
    return [(kind, client.below(LIVE_KEYS)) for kind in kinds]


def _skewed_accesses(client: Client) -> list[tuple[str, int]]:
    """Return a write of one key and reads of all others, in random order."""
    slots, written = client.choice(list(permutations(range(LIVE_KEYS)))), client.below(LIVE_KEYS)
    return [("w" if slot == written else "r", slot) for slot in slots]
