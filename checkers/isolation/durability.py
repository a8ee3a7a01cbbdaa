"""Checks that the final reads show the committed writes, and no others.

Most levels allow a read to be arbitrarily stale, so a store that discards writes satisfies them. A header can therefore
name a session whose reads must be up to date at every level. Indeterminate transactions may or may not show in them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from ...histories.coverage import CoverageEntry
from ...histories.values import same
from ..coverage import unread_writes_entry
from ..reads_from.relation import NotApplicable
from .encoding import Encoding
from .reference.reads import ReadAnomaly
from .table import FAIL, OK, READ_LIST, UNWRITTEN, Table

FINAL_SESSION: Final = "final_session"
"""The field of the header."""


def find_durability_anomaly(encoding: Encoding) -> ReadAnomaly | None:
    """Return the first final read that lacks a committed write or shows a failed one.

    Raises:
        NotApplicable: The header names a final session, but the history cannot show what that session had to read.
    """
    history, table = encoding.history, encoding.table
    if FINAL_SESSION not in history.header.extra:
        return None
    if encoding.candidates or not history.header.has_real_time:
        raise NotApplicable(f"{FINAL_SESSION} in the header needs real-time order, and unique values for each key")
    committed: defaultdict[int, list[int]] = defaultdict(list)
    for write in _committed_writes(table):
        committed[table.key[write]].append(write)
    reads = _final_reads(encoding)
    return next((each for read in reads for each in _anomalies(table, read, committed[table.key[read]])), None)


def unchecked_commits(encoding: Encoding, *, is_complete: bool) -> Iterator[CoverageEntry]:
    """Yield an unchecked entry unless the final session, which the header must name, read after each committed write."""
    table = encoding.table
    last_read = {table.key[read]: table.began[table.owner[read]] for read in _final_reads(encoding) if is_complete}
    count = sum(
        int(last_read.get(table.key[write], -1) < table.ended[table.owner[write]]) for write in _committed_writes(table)
    )
    if count:
        cause = (
            "no final read followed" if is_complete else "final reads need a complete history with known initial values"
        )
        remedy = f"check the whole history, in which the {FINAL_SESSION} reads every written key at the end"
        yield unread_writes_entry(count, cause, remedy)


def _committed_writes(table: Table) -> list[int]:
    return [*(table.is_write & (table.outcome == OK)[table.owner]).nonzero()[0].tolist()]


def _final_reads(encoding: Encoding) -> Iterator[int]:
    history, table = encoding.history, encoding.table
    is_final = [same(each.session, history.header.extra[FINAL_SESSION]) for each in history.operations]
    return (read for read in table.is_read.nonzero()[0].tolist() if is_final[table.owner[read]])


def _anomalies(table: Table, read: int, committed: list[int]) -> Iterator[ReadAnomaly]:
    def precedes(earlier: int, later: int) -> bool:
        first, second = table.owner[earlier], table.owner[later]
        return earlier < later if first == second else bool(0 <= table.ended[first] < table.began[second])

    sources = dict.fromkeys(table.sources_of(read))
    if UNWRITTEN in sources:
        return  # every level forbids this already
    for source in sources:
        if table.outcome[table.owner[source]] == FAIL and precedes(source, read):
            yield ReadAnomaly("surviving-abort", read, (source,))
    for write in committed:
        if write in sources or not precedes(write, read):
            continue
        if table.kind[read] == READ_LIST:
            yield ReadAnomaly("lost-commit", read, (write,))
        elif all(precedes(source, write) for source in sources):
            yield ReadAnomaly("lost-commit", read, (write, *sources))
