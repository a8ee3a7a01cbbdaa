"""Formats in which every line stands for itself: read many lines at once where they are plain, and one by one where not."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Final, TypeAlias

from ..errors import MalformedHistory
from ..sources import Source, lines_of
from .codec import Draft
from .last_line import TORN, TornWord, cut_word
from .native_lines import NativeLines

Parse: TypeAlias = Callable[[bytes, int, Draft], None]
AtOnce: TypeAlias = Callable[[Sequence[bytes], int, Draft], bool]
OneByOne: TypeAlias = Callable[[Sequence[bytes], int, Draft], None]

_FEW: Final = 64
"""So many lines are read one by one where one of them is not plain."""
_CLOSED: Final = re.compile(rb"[\])}]\s*$")


def read_lines(
    source: Source,
    draft: Draft,
    parse: Parse,
    at_once: AtOnce = lambda *_: False,
    *,
    natively: NativeLines | None = None,
    closed: bool = True,
) -> None:
    """Read a format in which every line stands for itself; blank lines say nothing.

    Args:
        source: the lines.
        draft: takes the events.
        parse: adds what a line says, which has that number.
        at_once: adds what many lines say, of which the first has that number, or nothing where one asks for a closer look.
        natively: how the native core reads them, before anybody else is asked.
        closed: whether one sees from an event that it is whole. Otherwise the last one of a file that has no last end of
            line may be what there is of a longer one (`last_line`).

    Raises:
        MalformedHistory: a line is broken, and the draft is not lenient.
    """

    def one_by_one(lines: Sequence[bytes], first: int, draft: Draft) -> None:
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


def read_parts(lines: Sequence[bytes], first: int, draft: Draft, at_once: AtOnce, one_by_one: OneByOne) -> None:
    """Read plain lines at once; one that is not plain lets only those around it be read one by one."""
    if not lines or at_once(lines, first, draft):
        return
    if len(lines) <= _FEW:
        one_by_one(lines, first, draft)
        return
    half = len(lines) // 2
    read_parts(lines[:half], first, draft, at_once, one_by_one)
    read_parts(lines[half:], first + half, draft, at_once, one_by_one)


def _read_line(line: bytes, number: int, draft: Draft, parse: Parse) -> None:
    try:
        parse(line, number, draft)
    except MalformedHistory as problem:
        draft.leave_out(problem.located(line=number))


def _read_last(line: bytes, number: int, draft: Draft, parse: Parse, *, closed: bool) -> None:
    """Read a line that has no end: there may have been more of it."""
    try:
        cut = None if closed else _cut(line, number, draft, parse)
        if cut is None:
            parse(line, number, draft)
            return
        if draft.lenient and cut.whole:
            parse(line.rstrip().removesuffix(cut.word.encode()) + cut.whole.encode(), number, draft)
            draft.notes.append(cut.told())
            return
    except MalformedHistory as problem:
        is_torn = not (_CLOSED.search(line) and _is_balanced(line))
        draft.leave_out(_torn(problem, number) if is_torn else problem.located(line=number))
        return
    told = f"the last line is torn, or lacks its end: {cut.word} may be a part of a longer word"
    draft.leave_out(MalformedHistory(told, line=number, hint=TORN))


def _cut(line: bytes, number: int, draft: Draft, parse: Parse) -> TornWord | None:
    """The word at the end of a line without an end that may be a part of a longer one."""
    alone = Draft(draft.limits)
    parse(line, number, alone)
    if not len(alone):
        return None
    event = alone.told().event(0)
    return cut_word(line.decode(errors="replace"), event, draft)


def _is_balanced(line: bytes) -> bool:
    """Whether each bracket is closed."""
    return all(line.count(opening) == line.count(closing) for opening, closing in (b"{}", b"[]", b"()"))


def _torn(problem: MalformedHistory, line: int) -> MalformedHistory:
    """The last line has no end: whoever wrote it was probably stopped in the middle."""
    return MalformedHistory(
        f"the last line is torn: {problem.problem}",
        line=line,
        field=problem.field,
        hint="Its writer was probably stopped in the middle; --lenient leaves it out",
    )
