"""Chooses the entries of an account that are most likely to explain a failure."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from ...histories.text import counted
from .account import Entry

ENTRIES_MAX: Final = 24
REPEATS_MAX: Final = 8
"""Entries that occur more often than this, apart from their numbers, are routine, as heartbeats are."""

CRASHES_MAX: Final = 8
"""The number of injected crashes that rank with the counterexample, so that no other fault displaces them."""

BACKGROUND_MAX: Final = 4
"""If a run has more logs and binary traffic than a brief account can hold, it shows this many of those entries."""


def _is_log_or_binary(entry: Entry) -> bool:
    """Return whether an entry is output, or traffic that cannot be read."""
    return entry.kind in {"output", "framing"} or entry.is_setup or bool(entry.binary_size)


def _shape(entry: Entry) -> tuple[str, int | str]:
    """Return what is equal in the repetitions of a message. For binary data, that is its size."""
    return entry.kind, entry.binary_size or re.sub(r"\d+", "0", entry.text)


def select_entries(account: Sequence[Entry]) -> list[Entry]:
    """Return up to `ENTRIES_MAX` entries from before the end of the counterexample, in order."""
    marked = [index for index, entry in enumerate(account) if entry.is_marked]
    entries = account[: marked[-1] + 1] if marked else account
    repeats = Counter(map(_shape, entries))
    anchors = marked[-ENTRIES_MAX:] or [len(entries)]
    injected = [index for index, entry in enumerate(entries) if entry.is_crash and not entry.is_exit]
    crashes = sorted(injected, key=lambda index: min(abs(index - anchor) for anchor in anchors))[:CRASHES_MAX]
    is_calling: dict[str, bool] = {}
    is_routine: dict[str, bool] = {}
    seen: set[object] = set()
    ranked = []
    for index, entry in enumerate(entries):
        if entry.kind == "operation":
            is_calling[entry.machine] = entry.is_marked and entry.is_invocation
        is_involved = is_calling.get(entry.machine) or is_calling.get(entry.to)
        if entry.kind != "framing":  # a split is as routine as the data before it
            is_routine[entry.place] = repeats[_shape(entry)] > REPEATS_MAX
        if entry.is_marked or index in crashes:
            rank = 0
        elif entry.kind in {"fault", "lifecycle"}:
            is_crash_loop = entry.kind == "lifecycle" and is_routine[entry.place]  # it must not hide its cause
            rank = 2 if is_crash_loop else 1
        elif entry.is_setup and not entry.losses:
            continue
        elif is_involved:
            rank = 3 if entry.kind == "framing" else 2
        elif entry.kind == "operation" or not is_routine.get(entry.place):
            rank = 2 if entry.losses else 3
        elif (key := (entry.machine, entry.to, entry.losses[:1])) not in seen and entry.losses:
            seen.add(key)
            rank = 4
        else:
            continue
        ranked.append((rank, min(abs(index - anchor) for anchor in anchors), -index))
    chosen = [-index for *_, index in sorted(ranked)]
    background = [index for index in chosen if _is_log_or_binary(entries[index])]
    omitted = set(background[BACKGROUND_MAX:] if len(background) > ENTRIES_MAX else ())
    chosen = [index for index in chosen if index not in omitted]
    return [entries[index] for index in sorted(chosen[:ENTRIES_MAX])]


def fold_background(account: Sequence[Entry]) -> Iterator[Entry]:
    """Yield the account with one entry for each long stretch of logs and binary traffic, followed by its last log line.

    What a node prints as it ends by itself, such as a traceback, is kept whole.
    """
    exits = {(each.machine, each.time_ns) for each in account if each.is_exit}

    def is_foldable(entry: Entry) -> bool:
        return entry.kind == "folded" or (_is_log_or_binary(entry) and (entry.machine, entry.time_ns) not in exits)

    for folds, consecutive in groupby(account, is_foldable):
        entries = list(consecutive)
        if not folds or len(entries) <= REPEATS_MAX:
            yield from entries
            continue
        lines = [each for each in entries if each.kind == "output"]
        parts = [counted(len(lines), "line") + " of output"] if lines else []
        if len(lines) < len(entries):
            parts.append("binary or repeated traffic")
        yield Entry(time_ns=entries[0].time_ns, kind="folded", text=f"... {' and '.join(parts)} (--time lists all)")
        yield from lines[-1:]


def fold_repeats(account: Sequence[Entry]) -> Iterator[Entry]:
    """Yield the account with one entry for each stretch of traffic that only repeats, as heartbeats do.

    A service's state is unknown, so the text must be the same, with no operation, fault or restart since then.
    """
    seen: Counter[object] = Counter()

    def is_repeat(entry: Entry) -> bool:
        if entry.kind in {"operation", "fault", "lifecycle"}:
            seen.clear()
        key = entry.machine, entry.to, entry.text, entry.losses
        seen[key] += 1
        return entry.kind in {"connection", "data"} and seen[key] > 1

    for repeats, consecutive in groupby(account, is_repeat):
        entries = list(consecutive)
        if repeats and len(entries) > REPEATS_MAX:
            text = f"... {len(entries):,} repeats of the traffic above (--time lists them)"
            yield Entry(time_ns=entries[0].time_ns, kind="folded", text=text)
        else:
            yield from entries
