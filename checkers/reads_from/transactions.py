"""Vectorized fast path that infers reads-from for transactions, if each read matches exactly one write."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain
from operator import itemgetter
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, CODES
from ...histories.event import Kind, Missing
from ...histories.history import History
from ...histories.values import PLAIN, Value
from .columns import build_reads_from, match_writes
from .relation import INITIAL, Numbers, Outside, ReadsFrom

_IS_WRITE: Final = {"r": False, ":r": False, "w": True, ":w": True}


def infer_from_transactions(history: History, outside: Outside) -> ReadsFrom | None:
    """Return the reads-from relation in O(n log n), or None if the history needs the general algorithm.

    The general algorithm is needed for keys or values other than numbers, strings and null, for internally inconsistent
    transactions, and for reads that do not match exactly one final write.
    """
    columns, pairing = history.columns, history.pairing
    if history.header.nil_read == "unknown" or [columns.actions[each] for each in _invoked_actions(history)] != ["txn"]:
        return None
    if history.header.initial_by_key:
        return None
    begins, ends = pairing.invocation, pairing.completion
    kind = np.where(ends == ABSENT, CODES[Kind.INFO], columns.kind[ends])
    is_ok = kind == CODES[Kind.OK]
    has_result = is_ok & (columns.value[ends] != ABSENT)
    not_failed = np.flatnonzero(kind != CODES[Kind.FAIL])
    code = np.where(has_result, columns.value[ends], columns.value[begins])[not_failed]
    initial = history.header.initial
    steps = _Steps.of(columns.values, code, None if isinstance(initial, Missing) else initial)
    if steps is None:
        return None
    steps = steps.take(np.flatnonzero(steps.is_write | has_result[not_failed][steps.transaction]))
    external = steps.external_steps()
    if external is None:
        return None
    first, final, reads = external
    is_initial = (steps.value[reads] == steps.initial) & (outside == "nothing")
    writes = np.flatnonzero(steps.is_write)
    match_count, matched_write = match_writes(
        (steps.key[reads], steps.value[reads]), (steps.key[writes], steps.value[writes])
    )
    if not np.all(match_count + is_initial == 1):
        return None
    write = writes[matched_write[~is_initial]]
    reader, writer = steps.transaction[reads], steps.transaction[write]
    is_final = np.zeros(len(steps.key), dtype=np.bool_)
    is_final[final] = True
    if not np.all(is_final[write]) or np.any(writer == reader[~is_initial]):
        return None
    source = np.full(len(reads), INITIAL)
    source[~is_initial] = not_failed[writer]
    took_effect = is_ok.copy()
    took_effect[not_failed[writer]] = True
    first = first[took_effect[not_failed[steps.transaction[first]]]]
    return build_reads_from(
        history,
        took_effect,
        is_ok,
        (not_failed[steps.transaction[first]], steps.key[first]),
        (not_failed[reader], steps.key[reads], source),
        steps.keys,
    )


def _invoked_actions(history: History) -> list[int]:
    """Return the codes of the invoked actions."""
    columns = history.columns
    return np.flatnonzero(np.bincount(columns.action[history.pairing.invocation])).tolist()


@dataclass(frozen=True, eq=False)
class _Steps:
    """The reads and writes of all transactions, in order, as columns.

    Attributes:
        transaction: The transaction of each step.
        key: The key code of each step.
        value: The value code of each step.
        keys: The key for each key code.
        initial: The code of the initial value.
    """

    transaction: Numbers
    is_write: npt.NDArray[np.bool_]
    key: Numbers
    value: Numbers
    keys: Sequence[Value]
    initial: int

    @classmethod
    def of(cls, values: Sequence[Value], codes: npt.NDArray[np.int32], initial: Value) -> _Steps | None:
        """Decode the transactions with these value codes, or return None if one is unsuitable for the fast path."""
        transactions: list[Any] = [values[code] for code in codes.tolist()]
        if ABSENT in codes or not {*map(type, transactions)} <= {tuple}:
            return None
        steps = list(chain.from_iterable(transactions))
        if not {*map(type, steps)} <= {tuple} or not {*map(len, steps)} <= {3}:
            return None
        kinds, keys, step_value = (itemgetter(at) for at in range(3))
        types = {type(initial), *map(type, map(keys, steps)), *map(type, map(step_value, steps))}
        if not types <= PLAIN or not {*map(kinds, steps)} <= _IS_WRITE.keys():
            return None
        key_codes, value_codes = _intern(map(keys, steps)), _intern(chain([initial], map(step_value, steps)))
        return cls(
            transaction=np.repeat(np.arange(len(codes)), np.fromiter(map(len, transactions), np.int64, len(codes))),
            is_write=np.fromiter(map(_IS_WRITE.__getitem__, map(kinds, steps)), np.bool_, len(steps)),
            key=np.fromiter(map(key_codes.__getitem__, map(keys, steps)), np.int64, len(steps)),
            value=np.fromiter(map(value_codes.__getitem__, map(step_value, steps)), np.int64, len(steps)),
            keys=[*key_codes],
            initial=0,
        )

    def take(self, chosen: Numbers) -> _Steps:
        return _Steps(
            self.transaction[chosen],
            self.is_write[chosen],
            self.key[chosen],
            self.value[chosen],
            self.keys,
            self.initial,
        )

    def external_steps(self) -> tuple[Numbers, Numbers, Numbers] | None:
        """Return the indices of the first writes, final writes and external reads per transaction and key.

        An external read is a read of a key that the transaction has not written yet. Returns None if a transaction
        contradicts its own earlier write or read.
        """
        group = self.transaction * len(self.keys) + self.key
        by_group = np.argsort(group, kind="stable")
        row, is_write = np.arange(len(group)), self.is_write[by_group]
        is_new = np.append(True, np.diff(group[by_group]) != 0)[: len(group)]
        begin = np.maximum.accumulate(np.where(is_new, row, 0))
        latest = np.maximum.accumulate(np.where(is_write, row, -1))
        before = np.append([-1], latest)[: len(group)]
        has_before = before >= begin
        reads = np.flatnonzero(~is_write)
        value = self.value[by_group]
        if np.any(value[np.where(has_before, before, begin)[reads]] != value[reads]):
            return None
        is_last = np.append(is_new[1:], True)[: len(group)]
        first = by_group[is_write & ~has_before]
        final = by_group[latest[is_last & (latest >= begin)]]
        return np.sort(first), final, np.sort(by_group[~is_write & ~has_before])


def _intern(names: Any) -> dict[Value, int]:
    """Number the distinct names in order of first occurrence."""
    codes = dict.fromkeys(names, 0)
    for number, name in enumerate(codes):
        codes[name] = number
    return codes
