"""The reading loop for formats with one event per line: plain lines are parsed in bulk, and others one at a time."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Final, TypeAlias

from ...errors import MalformedHistory
from ...io.sources import Source, lines_of
from ..codec import OTHER_LOG_LINES, PartialHistory
from ..log_lines import is_log_line
from .native_lines import NativeLines
lazy from ..embedded_events import extract_event
lazy from .truncation import TRUNCATION_HINT, TruncatedWord, find_truncated_word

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
    parse_bulk: BulkParser = lambda *_: False,
    *,
    native_lines: NativeLines | None = None,
    closed: bool = True,
    after_block: Callable[[int, bytes], None] = lambda *_: None,
) -> None:
    """Read a format with one event per line. Blank lines are ignored.

    Args:
        source: The lines.
        draft: Receives the events.
        parse: Adds the event on one line, given the line and its number.
        parse_bulk: The Python fast path. Given lines and the first one's number, it adds all of them or returns False.
        native_lines: The Rust fast path, which is tried first.
        closed: Whether an event's syntax shows that it is complete. If not, a last line without a newline is checked
            for truncation (see `truncation`).
        after_block: Called with the first line number and the text of each block that has been parsed.

    Raises:
        MalformedHistory: A line is malformed and reading is not lenient.
    """
    head = source.head() if closed and not source.is_rewritten else b""

    def parse_each(lines: Sequence[bytes], first: int, draft: PartialHistory) -> None:
        for number, line in enumerate(lines, first):
            if line and not line.isspace():
                try:
                    parse(line, number, draft)
                except MalformedHistory as problem:
                    if not (head and skip_other_output(line, number, draft, head)):
                        draft.skip_or_raise(problem.located(line=number))

    for first, block in source.blocks():
        end = block.rfind(b"\n") + 1
        text, last = block[:end], block[end:].rstrip(b"\r")
        for number, unparsed in native_lines.read(text, first, draft) if native_lines else [(first, text)]:
            read_bisecting(lines_of(unparsed) if unparsed else (), number, draft, parse_bulk, parse_each)
        after_block(first, text)
        is_text = head and last.strip() and b"{" not in last
        if last.strip() and not (is_text and skip_other_output(last, source.number, draft, head)):
            _read_last(last, source.number, draft, parse, closed=closed)


def read_bisecting(
    lines: Sequence[bytes], first: int, draft: PartialHistory, parse_bulk: BulkParser, parse_each: LineParser
) -> None:
    """Parse `lines` in bulk, bisecting so that only the neighborhood of an unusual line takes the slow path."""
    if not lines or parse_bulk(lines, first, draft):
        return
    if len(lines) <= _SLOW_PATH_LINES_MAX:
        parse_each(lines, first, draft)
        return
    half = len(lines) // 2
    read_bisecting(lines[:half], first, draft, parse_bulk, parse_each)
    read_bisecting(lines[half:], first + half, draft, parse_bulk, parse_each)


def skip_other_output(line: bytes, number: int, draft: PartialHistory, head: bytes) -> bool:
    """Skip a line among bare events if it has no event and the file is a log. Return whether it was skipped."""
    log, text = draft.log_lines, line.decode(errors="replace")
    if draft.record is not None or not extract_event(line + b"\n").isspace():
        return False
    if not log.is_log:
        first_lines = head.decode(errors="replace").split("\n")
        examples = [each for each in first_lines if extract_event(each.encode() + b"\n").strip()]
        if not examples or not any(map(is_log_line, (text, *first_lines))):
            return False
        log.is_log = True
        log.examples.update(examples)
    log.add(number, text, is_read=False)
    draft.tally.add(OTHER_LOG_LINES, number)
    return True


def _read_last(line: bytes, number: int, draft: PartialHistory, parse: Parse, *, closed: bool) -> None:
    """Parse a last line that has no newline and may be truncated."""
    try:
        truncated = None if closed else _find_truncation(line, number, draft, parse)
        if truncated is None:
            parse(line, number, draft)
            return
        if draft.lenient and truncated.completion:
            parse(line.rstrip().removesuffix(truncated.word.encode()) + truncated.completion.encode(), number, draft)
            draft.notes.append(truncated.note())
            return
    except MalformedHistory as problem:
        is_truncated = not (_CLOSED.search(line) and _is_balanced(line))
        draft.skip_or_raise(_truncation_error(problem, number, draft) if is_truncated else problem.located(line=number))
        return
    message = f"the last line has no newline and may be truncated: {truncated.word} may be the start of a longer word"
    draft.skip_or_raise(MalformedHistory(message, line=number, hint=TRUNCATION_HINT))


def _find_truncation(line: bytes, number: int, draft: PartialHistory, parse: Parse) -> TruncatedWord | None:
    """Return the last word of `line` if it may be truncated."""
    scratch = PartialHistory(draft.limits)
    parse(line, number, scratch)
    if not len(scratch):
        return None
    event = scratch.finish().event(0)
    return find_truncated_word(line.decode(errors="replace"), event, draft)


def _is_balanced(line: bytes) -> bool:
    return all(line.count(opening) == line.count(closing) for opening, closing in (b"{}", b"[]", b"()"))


def _truncation_error(problem: MalformedHistory, line: int, draft: PartialHistory) -> MalformedHistory:
    """Return `problem` reworded as the error for a truncated last line."""
    remedy = "pass --lenient to skip the line" if draft.record is None else "copy the file again"
    return MalformedHistory(
        f"the last line is truncated: {problem.problem}",
        line=line,
        field=problem.field,
        hint=f"The writer was probably interrupted; {remedy}",
    )
