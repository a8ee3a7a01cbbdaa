"""Vectorized fast path that infers reads-from for single reads and writes, if each read matches exactly one write."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
import numpy.typing as npt

from ...histories.columnar.columns import ABSENT, CODES, Codes, Table, renumber_codes
from ...histories.event import Kind, Missing
from ...histories.history import History
from ...histories.values import Value, same
from .relation import INITIAL, NEVER, READS, WRITES, Numbers, Outside, ReadsFrom, null_restores_initial

DELETES: Final = frozenset({"delete"})


def infer_from_columns(history: History, outside: Outside) -> ReadsFrom | None:
    """Return the reads-from relation, or None if the history needs the general algorithm.

    The general algorithm is needed for actions other than read, write and delete, and for reads that do not match
    exactly one write.
    """
    columns, pairing = history.columns, history.pairing
    begins, ends = pairing.invocation, pairing.completion
    is_read, is_write, is_delete = (columns.has_action(named)[begins] for named in (READS, WRITES, DELETES))
    if not np.all(is_read | is_write | is_delete):
        return None
    values = columns.values
    null = next((code for code, value in enumerate(values) if value is None), len(values))
    initial = history.header.initial
    start = null if isinstance(initial, Missing) else _code_of(initial, values)
    uninformative = null if history.header.nil_read == "unknown" else ABSENT
    kind = np.where(ends == ABSENT, CODES[Kind.INFO], columns.kind[ends])
    is_ok = kind == CODES[Kind.OK]
    key = columns.key[begins]
    result = np.where(ends == ABSENT, ABSENT, columns.value[ends])
    writers = np.flatnonzero(~is_read & (kind != CODES[Kind.FAIL]))
    readers = np.flatnonzero(is_read & is_ok & (result != uninformative))
    argument = columns.value[begins[writers]]
    leaves_null = is_delete[writers] | (argument == ABSENT) | (argument == null)
    written = np.where(leaves_null, start if null_restores_initial(history) else null, argument).astype(np.int64)
    seen = result[readers].astype(np.int64)
    is_initial = (seen == start) & (outside == "nothing")
    times, write = match_writes((key[readers], seen), (key[writers], written))
    if not np.all(times + is_initial == 1):
        return None
    source = np.append(writers, INITIAL)[write]
    counts = is_ok.copy()
    counts[source[~is_initial]] = True
    writers = writers[counts[writers]]
    return build_reads_from(history, counts, is_ok, (writers, key[writers]), (readers, key[readers], source), values)


def match_writes(reads: tuple[Codes, Numbers], writes: tuple[Codes, Numbers]) -> tuple[Numbers, Numbers]:
    """Return, for each read, the number of matching writes and the index of one of them (or -1).

    Both arguments are (keys, values). O(n) if no value is written twice, and O(n log n) otherwise.
    """
    (asked, seen), (key, written) = reads, writes
    size = max(int(codes.max(initial=-1)) for codes in (seen, written)) + 1
    times = np.bincount(written, minlength=size)
    if times.max(initial=0) > 1:  # a value identifies its write only together with the key
        cells = np.concatenate((key, asked)) * np.int64(size) + np.concatenate((written, seen))
        cell = np.unique(cells, return_inverse=True)[1]
        written, seen = cell[: len(key)], cell[len(key) :]
        times = np.bincount(written, minlength=len(cell))
    place = np.full(len(times), -1)
    place[written] = np.arange(len(written))
    found = place[seen]
    is_it = (found >= 0) & (np.append(key, ABSENT)[found] == asked)
    return np.where(is_it, times[seen], 0), np.where(is_it, found, -1)


def _code_of(value: Value, values: Sequence[Value]) -> int:
    """Return the code of a value among the distinct `values`, or an unused code if it is absent."""
    return next((code for code, each in enumerate(values) if same(each, value)), len(values) + 1)


def build_reads_from(
    history: History,
    counts: npt.NDArray[np.bool_],
    is_ok: npt.NDArray[np.bool_],
    writes: tuple[Codes, Codes],
    reads: tuple[Codes, Codes, Codes],
    key_names: Sequence[Value],
) -> ReadsFrom:
    """Build a `ReadsFrom` with renumbered transactions, sessions and keys. Keys are given as indices of `key_names`."""
    (writers, written), (readers, asked, source) = writes, reads
    columns, pairing = history.columns, history.pairing
    inside = np.flatnonzero(counts)
    place = np.cumsum(counts) - 1
    begins = pairing.invocation[inside]
    # Negative codes distinguish processes from sessions and are still valid indices.
    process = columns.process[begins] - len(columns.processes)
    names, session = renumber_codes(np.where(columns.session[begins] == ABSENT, process, columns.session[begins]))
    sessions = Table()
    merged = np.array(
        [sessions.code(columns.processes[each] if each < 0 else columns.sessions[each]) for each in names.tolist()],
        dtype=np.int64,
    )
    session = merged[session]
    keys, key = renumber_codes(np.concatenate((written, asked)))
    is_definite = is_ok[inside]
    return ReadsFrom(
        history=history,
        numbers=inside,
        sessions=sessions.values,
        session=session,
        is_definite=is_definite,
        began=pairing.began[inside],
        ended=np.where(is_definite, pairing.ended[inside], NEVER),
        keys=[None if each == ABSENT else key_names[each] for each in keys.tolist()],
        writes=np.stack((place[writers], key[: len(writers)]), axis=1),
        reads=np.stack(
            (place[readers], key[len(writers) :], np.where(source == INITIAL, INITIAL, place[source])), axis=1
        ),
    )
