"""The reading loop for formats with one event per line: plain lines are parsed in bulk, and others one at a time."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Final, TypeAlias

from ...errors import MalformedHistory
from ...io.sources import Source, lines_of
from ..codec import PartialHistory
from .native_lines import NativeLines
from .truncation import TRUNCATION_HINT, TruncatedWord, find_truncated_word

Parse: TypeAlias = Callable[[bytes, int, PartialHistory], None]
BulkParser: TypeAlias = Callable[[Sequence[bytes], int, PartialHistory], bool]
LineParser: TypeAlias = Callable[[Sequence[bytes], int, PartialHistory], None]

_SLOW_PATH_LINES_MAX: Final = 64
"""A batch of at most this many lines is parsed line by line if the fast path rejects it; a larger one is split."""
_CLOSED: Final = re.compile(rb"[\])}]\s*$")


def read_lines(
    source: Source,
    draft: PartialHistory,
    parse: Parse,
    at_once: BulkParser = lambda *_: False,
    *,
    natively: NativeLines | None = None,
    closed: bool = True,
) -> None:
    """Read a format with one event per line. Blank lines are ignored.

    Args:
        source: The lines.
        draft: Receives the events.
        parse: Adds the event on one line, given the line and its number.
        at_once: The Python fast path. Given lines and the first one's number, it adds all of them or returns False.
        natively: The Rust fast path, which is tried first.
        closed: Whether an event's syntax shows that it is complete. If not, a last line without a newline is checked
            for truncation (see `truncation`).

    Raises:
        MalformedHistory: A line is malformed and reading is not lenient.
    """

    def one_by_one(lines: Sequence[bytes], first: int, draft: PartialHistory) -> None:
        for number, line in enumerate(lines, first):
            if line and not line.isspace():
                _read_line(line, number, draft, parse)

    for first, block in source.blocks():
        end = block.rfind(b"\n") + 1
        text, last = block[:end], block[end:].rstrip(b"\r")
        for number, left in natively.read(text, first, draft) if natively else [(first, text)]:
            read_parts(lines_of(left) if left else (), number, draft, at_once, one_by_one)
        if last.strip():
            _read_last(last, source.number, draft, parse, closed=closed)


def read_parts(
    lines: Sequence[bytes], first: int, draft: PartialHistory, at_once: BulkParser, one_by_one: LineParser
) -> None:
    """Parse `lines` in bulk, bisecting so that only the neighborhood of an unusual line takes the slow path."""
    if not lines or at_once(lines, first, draft):
        return
    if len(lines) <= _SLOW_PATH_LINES_MAX:
        one_by_one(lines, first, draft)
        return
    half = len(lines) // 2
    read_parts(lines[:half], first, draft, at_once, one_by_one)
    read_parts(lines[half:], first + half, draft, at_once, one_by_one)


def _read_line(line: bytes, number: int, draft: PartialHistory, parse: Parse) -> None:
    try:
        parse(line, number, draft)
    except MalformedHistory as problem:
        draft.skip_or_raise(problem.located(line=number))


def _read_last(line: bytes, number: int, draft: PartialHistory, parse: Parse, *, closed: bool) -> None:
    """Parse a last line that has no newline and may be truncated."""
    try:
        cut = None if closed else _find_truncation(line, number, draft, parse)
        if cut is None:
            parse(line, number, draft)
            return
        if draft.lenient and cut.completion:
            parse(line.rstrip().removesuffix(cut.word.encode()) + cut.completion.encode(), number, draft)
            draft.notes.append(cut.note())
            return
    except MalformedHistory as problem:
        is_truncated = not (_CLOSED.search(line) and _is_balanced(line))
        draft.skip_or_raise(_truncation_error(problem, number) if is_truncated else problem.located(line=number))
        return
    message = f"the last line has no newline and may be truncated: {cut.word} may be the start of a longer word"
    draft.skip_or_raise(MalformedHistory(message, line=number, hint=TRUNCATION_HINT))


def _find_truncation(line: bytes, number: int, draft: PartialHistory, parse: Parse) -> TruncatedWord | None:
    """Return the last word of `line` if it may be truncated."""
    alone = PartialHistory(draft.limits)
    parse(line, number, alone)
    if not len(alone):
        return None
    event = alone.finish().event(0)
    return find_truncated_word(line.decode(errors="replace"), event, draft)


def _is_balanced(line: bytes) -> bool:
    return all(line.count(opening) == line.count(closing) for opening, closing in (b"{}", b"[]", b"()"))


def _truncation_error(problem: MalformedHistory, line: int) -> MalformedHistory:
    """Return `problem` reworded as the error for a truncated last line."""
    return MalformedHistory(
        f"the last line is truncated: {problem.problem}",
        line=line,
        field=problem.field,
        hint="The writer was probably interrupted; pass --lenient to skip the line",
    )
