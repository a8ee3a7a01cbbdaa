"""The default workload of `upheld sql`: lists, queries over rows that come and go, and rollbacks.

Rows that change once cannot show lost updates, and lists cannot show phantoms, so phases of each alternate.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import count
from typing import Any, Final

from ...histories.header import key_name
from ...histories.queries import LOCKING_QUERY, QUERY
from ...histories.values import Map, Value
from ...specs.model import Call
from ...specs.objects import ListAppend
from ...specs.objects.multi_register import Step
from ...specs.workloads import Attempt, Client, Turn
from ...specs.workloads.isolation import LIVE_KEYS, IsolationWorkload
from .rows import CHANGES, INITIAL_VALUE, REMOVALS, change_of, group_of, keys_of, matches_initially

MIXED: Final = "mixed"

PHASE_TRANSACTIONS: Final = 50
ROLLBACK_ONE_IN: Final = 12
LOCKING_ONE_IN: Final = 5
BY_KEY_ONE_IN: Final = 4
FILLED_GROUPS_MAX: Final = 5000
"""Bounds the time before the first transaction. Later groups start empty, and get only inserts."""

SHAPES: Final = ("qq", "qqq", "qc", "qc", "cq", "qcq", "c", "cc", "cw", "rqr")
"""Transactions on rows: q queries, c changes a row, and r and w read a list and append to one."""


def filled_groups(transactions: int) -> range:
    """Return the groups to fill before a run. It uses up one in about 15 transactions."""
    return range(1, min(transactions // 10 + 10, FILLED_GROUPS_MAX) + 1)


class MixedWorkload(IsolationWorkload):
    """All clients query and change one group of rows, until each of its rows has had its change.

    Attributes:
        rollbacks: The transactions that must end in a rollback. Each has a unique write.
    """

    def __init__(self, filled: range, *, can_lock: bool) -> None:
        super().__init__(ListAppend(), ListAppend.actions)
        self.rollbacks: set[Value] = set()
        self._filled, self._can_lock = filled, can_lock
        self._group, self._unchanged = 1, [*keys_of(1)]
        self._numbers = count()

    def initial_values(self) -> Map:
        keys = (key for group in self._filled for key in keys_of(group) if matches_initially(key))
        return Map(dict.fromkeys(map(key_name, keys), INITIAL_VALUE))

    def opening(self, clients: int) -> Iterator[Turn]:
        """Commit each kind of change, and then roll each back."""
        yield from super().opening(clients)
        for rolls_back in (False, True):
            for number in range(len(CHANGES)):
                yield Turn(number, partial(self._perform, shape="cwq" if number % 2 else "cq", rolls_back=rolls_back))

    def step(self, client: Client) -> None:
        with self._lock:
            phase = next(self._numbers) // PHASE_TRANSACTIONS
        if not client.below(ROLLBACK_ONE_IN):
            self._perform(client, client.choice(("cq", "cwq") if phase % 2 else ("wr", "wwr")), rolls_back=True)
        elif phase % 2:
            self._perform(client, client.choice(SHAPES))
        else:
            super().step(client)

    def may_have_written(self, attempt: Attempt) -> bool:
        """Include failed transactions, so that the final reads show whether they were undone."""
        return bool(self.reads_of(attempt.call))

    def reads_of(self, write: Call) -> Sequence[Call]:
        steps: Any = write.argument
        reads = [Call("txn", None, (("r", key, None),)) for kind, key, _ in steps if kind == "append"]
        return reads + [_final_queries(group_of(key)) for kind, key, _ in steps if kind == "w"]

    def _perform(self, client: Client, shape: str, *, rolls_back: bool = False) -> None:
        steps: list[Step] = []
        with self._lock:
            keys = keys_of(self._group)
            for letter in shape:
                if letter == "q":
                    steps.append(self._draw_query(client, keys))
                elif letter == "c":
                    steps.append(self._draw_change(client))
                else:
                    steps.append(self._draw_step(client, letter, client.below(LIVE_KEYS)))
            if rolls_back:
                self.rollbacks.add(tuple(steps))
        client.perform(Call("txn", None, tuple(steps)))

    def _draw_query(self, client: Client, keys: tuple[int, ...]) -> Step:
        name = LOCKING_QUERY if self._can_lock and not client.below(LOCKING_ONE_IN) else QUERY
        return name, keys if client.below(BY_KEY_ONE_IN) else client.choice(_halves(keys)), None

    def _draw_change(self, client: Client) -> Step:
        key = self._unchanged.pop(client.below(len(self._unchanged)))
        if not self._unchanged:
            self._group += 1
            is_filled = self._group in self._filled
            self._unchanged = [each for each in keys_of(self._group) if is_filled or change_of(each) == "insert"]
        return "w", key, None if change_of(key) in REMOVALS else client.unique()


def _final_queries(group: int) -> Call:
    """Read a group through both indexes."""
    keys = keys_of(group)
    return Call("txn", None, tuple((QUERY, part, None) for part in (keys, *_halves(keys))))


def _halves(keys: tuple[int, ...]) -> Sequence[tuple[int, ...]]:
    return keys[: len(keys) // 2], keys[len(keys) // 2 :]
