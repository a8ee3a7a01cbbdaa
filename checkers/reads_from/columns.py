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
    is_read, is_write, is_delete = (columns.has_action(actions)[begins] for actions in (READS, WRITES, DELETES))
    if history.header.initial_by_key or not np.all(is_read | is_write | is_delete):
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
    writes_null = is_delete[writers] | (argument == ABSENT) | (argument == null)
    written = np.where(writes_null, start if null_restores_initial(history) else null, argument).astype(np.int64)
    seen = result[readers].astype(np.int64)
    is_initial = (seen == start) & (outside == "nothing")
    match_count, write = match_writes((key[readers], seen), (key[writers], written))
    if not np.all(match_count + is_initial == 1):
        return None
    source = np.append(writers, [INITIAL])[write]
    took_effect = is_ok.copy()
    took_effect[source[~is_initial]] = True
    writers = writers[took_effect[writers]]
    return build_reads_from(
        history, took_effect, is_ok, (writers, key[writers]), (readers, key[readers], source), values
    )


def match_writes(reads: tuple[Codes, Numbers], writes: tuple[Codes, Numbers]) -> tuple[Numbers, Numbers]:
    """Return, for each read, the number of matching writes and the index of one of them (or -1).

    Both arguments are (keys, values). O(n) if no value is written twice, and O(n log n) otherwise.
    """
    (read_key, seen), (key, written) = reads, writes
    size = max(int(codes.max(initial=-1)) for codes in (seen, written)) + 1
    match_count = np.bincount(written, minlength=size)
    if match_count.max(initial=0) > 1:  # a value identifies its write only together with the key
        pair_codes = np.concatenate((key, read_key)) * np.int64(size) + np.concatenate((written, seen))
        pair = np.unique(pair_codes, return_inverse=True)[1]
        written, seen = pair[: len(key)], pair[len(key) :]
        match_count = np.bincount(written, minlength=len(pair))
    write_of_value = np.full(len(match_count), -1)
    write_of_value[written] = np.arange(len(written))
    write = write_of_value[seen]
    is_match = (write >= 0) & (np.append(key, [ABSENT])[write] == read_key)
    return np.where(is_match, match_count[seen], 0), np.where(is_match, write, -1)


def _code_of(value: Value, values: Sequence[Value]) -> int:
    """Return the code of a value among the distinct `values`, or an unused code if it is absent."""
    return next((code for code, each in enumerate(values) if same(each, value)), len(values) + 1)


def build_reads_from(
    history: History,
    took_effect: npt.NDArray[np.bool_],
    is_ok: npt.NDArray[np.bool_],
    writes: tuple[Codes, Codes],
    reads: tuple[Codes, Codes, Codes],
    key_names: Sequence[Value],
) -> ReadsFrom:
    """Build a `ReadsFrom` with renumbered transactions, sessions and keys. Keys are given as indices of `key_names`."""
    (writers, written), (readers, read_key, source) = writes, reads
    columns, pairing = history.columns, history.pairing
    effective = np.flatnonzero(took_effect)
    row_of = np.cumsum(took_effect) - 1
    begins = pairing.invocation[effective]
    # Negative codes distinguish processes from sessions and are still valid indices.
    process = columns.process[begins] - len(columns.processes)
    names, session = renumber_codes(np.where(columns.session[begins] == ABSENT, process, columns.session[begins]))
    sessions = Table()
    merged = np.array(
        [sessions.code(columns.processes[each] if each < 0 else columns.sessions[each]) for each in names.tolist()],
        dtype=np.int64,
    )
    session = merged[session]
    keys, key = renumber_codes(np.concatenate((written, read_key)))
    is_definite = is_ok[effective]
    return ReadsFrom(
        history=history,
        numbers=effective,
        sessions=sessions.values,
        session=session,
        is_definite=is_definite,
        began=pairing.began[effective],
        ended=np.where(is_definite, pairing.ended[effective], NEVER),
        keys=[None if each == ABSENT else key_names[each] for each in keys.tolist()],
        writes=np.stack((row_of[writers], key[: len(writers)]), axis=1),
        reads=np.stack(
            (row_of[readers], key[len(writers) :], np.where(source == INITIAL, INITIAL, row_of[source])), axis=1
        ),
    )
