"""The rows of an interleaving, which are plain text: folding and formatting them needs none of the user's code."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Final, Literal

import msgspec

from ....histories.text import counted

HEADING: Final = "Interleaving:"
PERIOD_MAX: Final = 60
REPETITIONS_MIN: Final = 4
"""A loop is folded if its body has at most `PERIOD_MAX` rows, and runs at least this often."""


class Row(msgspec.Struct, frozen=True):
    """One row of an interleaving.

    Attributes:
        actor: The thread, task or callback, or "" for a fold that covers several.
        kind: A `call` begins, has a `result`, runs a source `line` or comes to a `stop`. A `fold` replaces other rows.
        text: The source text of a line, and a description otherwise.
        place, function: The `file:line` and the function of a line.
        is_key: Whether the line is next to a switch or an exception, or changes data that is used near one.
    """

    actor: str
    kind: Literal["call", "result", "line", "stop", "fold"]
    text: str
    place: str = ""
    function: str = ""
    is_key: bool = False


def fold_loops(rows: Sequence[Row]) -> list[Row]:
    """Keep the first and the last iteration of each loop."""
    numbers: dict[Row, int] = {}
    keys = [numbers.setdefault(row, len(numbers)) for row in rows]
    folded, at = list[Row](), 0
    while at < len(rows):
        period, count = _find_loop(keys, at)
        folded += (body := rows[at : at + period])
        if count > 1:
            what = "line repeats" if period == 1 else f"{period} lines repeat"
            folded += [Row(body[-1].actor, "fold", f"the last {what} {count - 2:,} times"), *body]
        at += period * count
    return folded


def _find_loop(keys: Sequence[int], at: int) -> tuple[int, int]:
    """Return the length of the shortest body that repeats from `at`, and its number of iterations, or (1, 1)."""
    for period in range(1, min(PERIOD_MAX, (len(keys) - at) // REPETITIONS_MIN) + 1):
        if keys[at + period] == keys[at]:
            body, count = keys[at : at + period], 1
            while keys[at + count * period : at + (count + 1) * period] == body:
                count += 1
            if count >= REPETITIONS_MIN:
                return period, count
    return 1, 1


def fold_lines(rows: Sequence[Row], kept: Collection[int], libraries: Mapping[str, str]) -> list[Row]:
    """Fold the rows inside calls whose indices are not `kept`. A call that has none left is reduced to its result.

    `libraries` has the place of each line that is not the user's, with the name of its package or "".
    """
    folded: list[Row] = []

    def is_hidden(at: int) -> bool:
        return rows[at].kind not in {"call", "result"} and at not in kept

    for (actor, hidden), group in groupby(range(len(rows)), lambda at: (rows[at].actor, is_hidden(at))):
        indices = list(group)
        part = rows[indices[0] : indices[-1] + 1]
        around = [(rows[at].actor, rows[at].kind) for at in (indices[0] - 1, indices[-1] + 1) if 0 <= at < len(rows)]
        if not hidden:
            for row in part:
                if row.kind == "result" and folded and (folded[-1].actor, folded[-1].kind) == (actor, "call"):
                    folded.pop()
                folded.append(row)
        elif around == [(actor, "call"), (actor, "result")]:
            continue
        elif (places := {row.place for row in part if row.kind == "line"}) and places <= libraries.keys():
            names = ", ".join(sorted({libraries[place] for place in places} - {""}))
            folded.append(Row(actor, "fold", f"in {names or 'library code'}"))
        elif any(row.kind == "fold" for row in part):
            folded.append(Row(actor, "fold", "more lines, with a loop"))
        else:
            folded += part if len(part) == 1 else [Row(actor, "fold", counted(len(part), "line"))]
    return list(_merge_folds(folded))


def _merge_folds(rows: Sequence[Row]) -> Iterator[Row]:
    """Merge the folds of actors that spin in turn."""
    for is_fold, group in groupby(rows, lambda row: row.kind == "fold"):
        part = list(group)
        if is_fold and len(part) >= REPETITIONS_MIN:
            actors = " and ".join(sorted({row.actor for row in part}))
            part[1:] = [Row("", "fold", f"{actors} keep taking turns")]
        yield from part


def fold_middle(rows: Sequence[Row], rows_max: int) -> list[Row]:
    """Keep only the beginning and the end if there are too many rows."""
    if len(rows) <= rows_max + 1:
        return list(rows)
    tail = rows_max // 3
    return [*rows[: rows_max - tail], Row("", "fold", counted(len(rows) - rows_max, "more step")), *rows[-tail:]]


def format_rows(rows: Sequence[Row]) -> list[str]:
    """Return the heading and a line of text for each row. An actor is named when it starts to run."""
    actor_width = max((len(row.actor) for row in rows), default=0)
    place_width = max((len(row.place) for row in rows), default=0)
    lines = [HEADING] if rows else []
    for actor, turn in groupby(rows, lambda row: row.actor):
        for at, row in enumerate(turn):
            prefix = {"line": f"  {row.place:{place_width}}  ", "stop": "  -- ", "fold": "  ... "}.get(row.kind, "")
            lines.append(f"  {'' if at else actor:{actor_width}}  {prefix}{row.text}".rstrip())
    return lines
