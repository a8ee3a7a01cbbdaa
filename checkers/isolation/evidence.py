"""The count for the rule in `checkers/evidence.py`, on the arrays that the isolation checker has already built."""

from __future__ import annotations

import numpy as np

from ..evidence import EvidenceResult
from .table import OK, Column, Table


def count_table_evidence(table: Table, *, has_real_time: bool) -> EvidenceResult:
    is_ok = (table.outcome == OK)[table.owner]
    reads, writes = np.flatnonzero(table.is_read & is_ok), np.flatnonzero(table.is_write & is_ok)
    reader, writer = table.owner[reads], table.owner[writes]
    read_key, write_key = table.key[reads], table.key[writes]

    def largest(values: Column) -> Column:
        """Return for each key the largest value among its reads, or -1."""
        by_key = np.full(table.key.max(initial=0) + 1, -1, dtype=values.dtype)
        np.maximum.at(by_key, read_key, values)
        return by_key

    def largest_other(values: Column) -> Column:
        """Return for each write the largest value among the readers of its key, other than the writer's own."""
        of_reads = values[reader]
        first = largest(of_reads)
        second = largest(np.where(of_reads == first[read_key], -1, of_reads))
        return np.where(first[write_key] == values[writer], second[write_key], first[write_key])

    is_seen = largest_other(table.ended) >= table.began[writer]
    if not has_real_time:
        is_seen |= largest_other(table.session) >= 0
    result = EvidenceResult(len(writes), int(is_seen.sum()), has_results=bool(len(reads)))
    if not result.has_few_seen:
        return result
    return result._replace(seen=int((is_seen | np.isin(writes, table.sources, kind="table")).sum()))
