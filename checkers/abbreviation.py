"""Abbreviation of long values in explanations, so that the elements in question stay visible."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice, pairwise
from typing import Any, Final

from ..histories.text import escape
from ..histories.values import to_json

WIDTH_MAX: Final = 60
"""The default length in characters up to which a value is printed in full."""

FOCUS_MAX: Final = 4
"""The maximum number of elements in question that an abbreviated value shows."""

FOCUS_CANDIDATES_MAX: Final = 24
"""The maximum number of values that are looked for in a long value."""

DEPTH_MAX: Final = 6
"""A value that is nested more deeply is abbreviated as text."""

_SCALAR: Final = r'"(?:[^"\\]|\\.)*"|(?<![\w.])-?\d+(?:\.\d+)?(?!\w)'


def scalars_in(text: str) -> list[str]:
    """Return the JSON strings and numbers that occur in a sentence or in JSON text."""
    return re.findall(_SCALAR, text)


def abbreviate(value: Any, focus: Sequence[str] = (), *, width_max: int = WIDTH_MAX) -> str:
    """Return `value` as JSON, with `...` in place of the uninteresting parts if it is longer than `width_max`.

    Args:
        value: The value.
        focus: The elements in question as JSON text, most important first. If a sorted list lacks one of them, the
            neighbors of the gap are shown.
        width_max: The length up to which the value is printed in full.
    """
    text = to_json(value)
    if len(text) <= width_max:
        return escape(text)
    short = _shorten(value, [*dict.fromkeys(focus)][:FOCUS_CANDIDATES_MAX], width_max, DEPTH_MAX)
    short += f" ({len(value):,} elements)" if isinstance(value, tuple) and ",...," in short else ""
    return escape(min(text, short, key=len))


def _shorten(value: Any, focus: Sequence[str], width_max: int, depth: int) -> str:
    text = to_json(value)
    if len(text) <= width_max:
        return text
    if not isinstance(value, tuple | Mapping) or not depth:
        return _shorten_text(text, [each.strip('"') for each in focus], width_max)
    items = [*value.items()] if isinstance(value, Mapping) else value
    chosen = sorted({0, len(items) - 1, *islice(_positions_in_question(items, focus), FOCUS_MAX)})
    pieces = []
    for previous, position in pairwise((-1, *chosen)):
        pieces += ["..."] if position > previous + 1 else []
        if isinstance(value, Mapping):
            pieces.append(":".join(_shorten(each, focus, width_max, depth - 1) for each in items[position]))
        else:
            pieces.append(_shorten(items[position], focus, width_max, depth - 1))
    return f"{{{','.join(pieces)}}}" if isinstance(value, Mapping) else f"[{','.join(pieces)}]"


def _positions_in_question(items: Sequence[Any], focus: Sequence[str]) -> Iterable[int]:
    """Yield the positions of the first two items that contain each element of `focus`, or else those around its gap."""
    texts = [*map(to_json, items)] if focus else []
    is_sorted = all(type(each) is int for each in items) and all(a <= b for a, b in pairwise(items))
    for wanted in focus:
        found = (at for at, text in enumerate(texts) if wanted in text and wanted in (text, *scalars_in(text)))
        positions = [*islice(found, 2)]
        if not positions and is_sorted and re.fullmatch(r"-?\d{1,30}", wanted):
            gap = bisect_left(items, int(wanted))
            positions = [gap - 1, gap] if 0 < gap < len(items) else []
        yield from positions


def _shorten_text(text: str, focus: Sequence[str], width_max: int) -> str:
    """Keep the start of `text`, its end, and the surroundings of the first two pieces of `focus` that it contains."""
    edge, margin = width_max // 3, 8
    found = ((text.rfind(each), len(each)) for each in focus if 1 < len(each) <= width_max and each in text)
    windows = sorted([(0, edge), *((at - margin, at + size + margin) for at, size in islice(found, 2))])
    short, done = "", 0
    for begin, end in (*windows, (len(text) - edge, len(text))):
        short += f" ... {text[begin:end]}" if begin > done + margin else text[done:end]
        done = max(done, end)
    return short
