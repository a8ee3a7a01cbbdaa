"""Detection of session guarantees that hold vacuously.

A guarantee is vacuous in a history if it would hold whichever values the reads had returned, among the initial value
and the writes known to have taken effect. Only single operations are analyzed. No guarantee is reported as vacuous if a
transaction has several reads or several writes, nor is writes-follow-reads if an operation both reads and writes.
"""

from __future__ import annotations

from functools import cached_property
from typing import Any

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import narrow
from ..causality.order import Precedence
from ..reads_from.relation import Numbers, ReadsFrom
from .guarantees import Guarantees


class Vacuity:
    """Determines which guarantees a history could have violated. Transactions must be numbered in session order.

    - Read-your-writes can be violated if a session writes a key and then reads it.
    - Monotonic reads can be violated if a session reads a key twice and another transaction writes it.
    - Monotonic writes alone cannot be violated: a read sees only its source and that session's earlier writes.
    - Writes-follow-reads can be violated if the key graph has a cycle. It has an edge from one key to another if some
      session reads the first and then writes the second.
    """

    def __init__(self, relation: ReadsFrom) -> None:
        self.relation = relation

    def is_vacuous(self, wanted: Guarantees) -> bool:
        """Return whether `wanted` is a single guarantee that these reads could not have violated. O(n log n)."""
        if len(wanted.names) != 1 or self._has_multi_step_transaction:
            return False
        if wanted.read_your_writes:
            return not self._reads_own_write
        if wanted.monotonic_reads:
            return not self._reads_twice
        return wanted.monotonic_writes or not (self._reads_and_writes or self._keys_have_cycle)

    @cached_property
    def _has_multi_step_transaction(self) -> bool:
        return any(bool(np.any(np.bincount(table[:, 0]) > 1)) for table in (self.relation.reads, self.relation.writes))

    @cached_property
    def _reads_and_writes(self) -> bool:
        return bool(np.any(np.isin(self.relation.reads[:, 0], self.relation.writes[:, 0])))

    def _session_key_codes(self, table: Numbers) -> npt.NDArray[np.unsignedinteger[Any]]:
        """Encode the (session, key) of each row as one number."""
        return narrow(self.relation.session[table[:, 0]] * (len(self.relation.keys) + 1) + table[:, 1])

    def _first(self, table: Numbers) -> tuple[npt.NDArray[np.unsignedinteger[Any]], Numbers]:
        """Return the distinct (session, key) codes of completed transactions, and the first row of each."""
        rows = np.flatnonzero(self.relation.is_definite[table[:, 0]])
        distinct, first = np.unique(self._session_key_codes(table)[rows], return_index=True)
        return distinct, rows[first]

    @cached_property
    def _reads_own_write(self) -> bool:
        """Whether a session reads a key that it wrote earlier."""
        reads, writes = self.relation.reads, self.relation.writes
        written, first = self._first(writes)
        read, last = np.unique(self._session_key_codes(reads)[::-1], return_index=True)
        _, of_written, of_read = np.intersect1d(written, read, assume_unique=True, return_indices=True)
        return bool(np.any(writes[first[of_written], 0] < reads[::-1][last[of_read], 0]))

    @cached_property
    def _reads_twice(self) -> bool:
        """Whether two transactions of a session read a key that a third transaction writes."""
        relation, codes = self.relation, self._session_key_codes(self.relation.reads)
        order = np.argsort(codes, kind="stable")
        reader, key, _ = relation.reads[order].T
        writes_too = np.isin(reader, relation.writes[:, 0])
        is_new = np.diff(codes[order], prepend=-1) != 0
        begins = np.maximum.accumulate(np.where(is_new, np.arange(len(order)), 0))
        definite, read_only = (
            np.append([0], np.cumsum(chosen))
            for chosen in (relation.is_definite[reader], relation.is_definite[reader] & ~writes_too)
        )
        has_earlier, has_earlier_read_only = definite[:-1] > definite[begins], read_only[:-1] > read_only[begins]
        own_writes = writes_too + np.where(has_earlier_read_only, 0, 1)  # writes of the key by the two readers
        return bool(
            np.any(has_earlier & (own_writes < np.bincount(relation.writes[:, 1], minlength=len(relation.keys))[key]))
        )

    @cached_property
    def _keys_have_cycle(self) -> bool:
        """Whether the key graph has a cycle.

        Each session's first read of each key is an auxiliary node. It points to the session's next such node, and each
        write is reached from the last such node before it.
        """
        relation, keys = self.relation, len(self.relation.keys)
        reader, key = relation.reads[self._first(relation.reads)[1], :2].T
        order = np.lexsort((reader, relation.session[reader]))
        reader, key = reader[order], key[order]
        session, stride = relation.session[reader], len(relation)
        writer, written = relation.writes.T
        last = np.searchsorted(session * stride + reader, relation.session[writer] * stride + writer) - 1
        follows = np.append(session, [-1])[last] == relation.session[writer]
        node = keys + np.arange(len(reader))
        continues = np.flatnonzero(session[1:] == session[:-1])
        before = np.concatenate((key, node[continues], node[last[follows]]))
        after = np.concatenate((node, node[continues + 1], written[follows]))
        return Precedence(keys + len(node), [(before, after)]).is_cyclic
