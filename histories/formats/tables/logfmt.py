"""Log lines of `name=value` pairs (logfmt). Each line that describes an operation or event is a table row.

    time=2026-03-01T10:00:00.200Z level=INFO msg=done client=A op=put key=x value=1 start=100 end=200

Other text on a line is ignored, as are other lines, unless they are parts of rows.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from itertools import chain
from typing import Final

import msgspec

from ...errors import MalformedHistory
from ...io.sources import Source
from ..codec import OTHER_LOG_LINES, PartialHistory
from ..line_based.fields import damaged_line_error, decode_lines, spaced_line_error, unspace
from ..line_based.truncation import TRUNCATION_HINT, find_truncated_cell
from ..parsing.cells import format_cell
from ..parsing.headings import TIME_ROLES, Headings
from .record_table import RecordTable
from .records import identifying_names, is_row, may_be_row

NAME = "logfmt"

_PAIR: Final = re.compile(r"""(?:^|(?<=[\s,;|\[(]))([A-Za-z_][\w.-]*)=("(?:[^"\\]|\\.)*"|[^\s"]*)""")
_WORD: Final = re.compile(r"""(?:[^\s"]|"(?:[^"\\]|\\.)*+"?)++""")
_VARIABLE: Final = re.compile(r"(?<![\w.:+-])[A-Za-z_.:+-]*+\d[\w.:+-]*")
"""A word with a digit, such as a time or an id."""
_OPERATION_ROLES: Final = frozenset({"process", "action", "start", "key", "value", "result"})
_VARYING_ROLES: Final = TIME_ROLES | {"process", "action", "duration", "session", "node"}
_OPTIONAL_ROLES: Final = frozenset({"key", "value", "expected", "result", "error"})
_EXAMPLES_MAX: Final = 100
"""The number of rows with the same fields that other lines are compared with."""
_DETECTION_LINES_MAX: Final = 1000
"""The number of lines searched for the first operation."""


def recognize(head: bytes) -> bool:
    """Return whether one of the first lines has all the fields of an operation or event."""
    return b"=" in head and any(
        is_row(_pairs(line))
        for line in head.decode(errors="replace").split("\n", _DETECTION_LINES_MAX)[:_DETECTION_LINES_MAX]
    )


def has_named_column(head: bytes, requested: Mapping[str, str]) -> bool:
    """Return whether one of the user's column names occurs as `name=` in `head`."""
    return any(f"{name}=".encode() in head for name in requested.values())


def read(source: Source, draft: PartialHistory) -> None:
    """Add the operations or events to `draft`.

    Raises:
        MalformedHistory: A field is missing, or a value is invalid and reading is not lenient.
    """
    records = RecordTable(draft, is_text=True)
    requested = {*draft.columns.values()}
    layouts: dict[tuple[str, ...], list[str]] = {}
    others = draft.spill_buffer()
    for first, lines in source.batches():
        skipped = []
        for number, line in enumerate(decode_lines(lines, first).split("\n"), first):
            pairs = _pairs(line)
            if number == source.number and not source.complete and _may_be_cut(line, pairs, layouts):
                draft.skip_or_raise(MalformedHistory("the last line is truncated", line=number, hint=TRUNCATION_HINT))
            elif requested & pairs.keys() or may_be_row(pairs):
                if _has_two_rows(line, pairs) or _ends_in_name(line, pairs, layouts):
                    draft.skip_or_raise(damaged_line_error(number))
                    continue
                if len(examples := layouts.setdefault(_layout(pairs), [])) < _EXAMPLES_MAX:
                    examples.append(line)
                records.add(number, pairs)
            elif may_be_row(_pairs(unspace(line))):
                draft.skip_or_raise(spaced_line_error(number))
            elif line.strip():
                skipped.append((number, line if pairs else ""))
        others.put(skipped)
    shapes = _RowShapes(chain.from_iterable(layouts.values()), records.headings)
    for number, line in chain.from_iterable(others):
        if shapes.is_fragment(line):
            draft.skip_or_raise(damaged_line_error(number))
        else:
            draft.tally.add(OTHER_LOG_LINES, number)
    if not source.complete and records.lines[-1:] == [source.number]:
        _check_last_line(records, draft)
    records.end()


def _may_be_cut(line: str, pairs: Mapping[str, str], layouts: Collection[tuple[str, ...]]) -> bool:
    """Return whether a line begins like a row, and ends within a value or unlike the rows with these `layouts`."""
    layout = _layout(pairs)
    is_short = line.endswith("=") or any(len(layout) < len(each) for each in layouts)
    ends_early = is_short and all(layout[-1:] != each[-1:] for each in layouts)
    return bool(identifying_names(tuple(pairs))) and (ends_early or line.count('"') % 2 == 1)


def _layout(pairs: Mapping[str, str]) -> tuple[str, ...]:
    return tuple(name if value else f"{name}=" for name, value in pairs.items())


class _RowShapes:
    """Recognizes what is left of a row that has lost its beginning or its end.

    The shape of a line is what the logging call that wrote it always prints: its level, its message and the names of its
    fields. Lines from other calls have other shapes, even if they mention a client and an action.
    """

    def __init__(self, rows: Iterable[str], headings: Headings) -> None:
        self._names, self._roles = headings.names, {headings.names[at]: role for role, at in headings.indices.items()}
        self._shapes = {self._shape(_WORD.findall(row)) for row in rows}

    def is_fragment(self, line: str) -> bool:
        words = _WORD.findall(line.rstrip().rstrip(".…"))
        roles = [self._role(word) for word in words]
        if _OPERATION_ROLES.isdisjoint(roles):
            return False
        is_in_name = any(name.startswith(words[-1]) for name in self._names)
        beginning, ending = self._shape(words[:-1] if is_in_name else words), self._shape(words[1:])
        has_result = not {"result", "value"}.isdisjoint(roles) and len(_OPERATION_ROLES.intersection(roles)) > 1
        if has_result and ending and any(each.endswith(ending) for each in self._shapes):
            return True
        # A shape omits optional fields, so it takes more than a level and a client to tell that they are a row's.
        may_be_beginning = _OPTIONAL_ROLES.isdisjoint(roles) or "action" in roles or (has_result and "process" in roles)
        return may_be_beginning and any(each.startswith(beginning) for each in self._shapes)

    def _role(self, word: str) -> str | None:
        name, is_pair, _ = word.partition("=")
        return (self._roles.get(name) or (name if name in _OPTIONAL_ROLES else None)) if is_pair else None

    def _shape(self, words: Iterable[str]) -> str:
        parts = []
        for word in words:
            role = self._role(word)
            if role in _VARYING_ROLES:
                parts.append(f"{role}=")
            elif role not in _OPTIONAL_ROLES:
                parts.append(_VARIABLE.sub("0", word))
        return " ".join(parts)


def _ends_in_name(line: str, pairs: Mapping[str, str], layouts: Collection[tuple[str, ...]]) -> bool:
    """Return whether a row ends within the name of the field that comes next in an earlier row."""
    last = line.rpartition(" ")[2]
    if not last.isidentifier():
        return False
    layout, size = _layout(pairs), len(pairs)
    return any(len(each) > size and each[:size] == layout and each[size].startswith(last) for each in layouts)


def _has_two_rows(line: str, pairs: Mapping[str, str]) -> bool:
    """Return whether a line repeats the fields of a row with other values, as after a lost newline."""
    if line.count("=") <= len(pairs):
        return False
    found = _PAIR.findall(line)
    repeated = {name for name, count in Counter(name for name, _ in found).items() if count > 1}
    is_identifying = not repeated.isdisjoint(identifying_names(tuple(pairs)))
    return len(repeated) > 1 and is_identifying and len({*found}) > len(pairs)


def _check_last_line(records: RecordTable, draft: PartialHistory) -> None:
    """Complete, skip or reject a last line without a newline if its last value may be truncated."""
    headings = records.headings
    name = [*records.rows[-1]][-1]
    role = next((role for role, place in headings.indices.items() if headings.names[place] == name), None)
    truncated = find_truncated_cell(
        role, records.columns(headings, records.rows), lambda: records.earlier_batches(headings)
    )
    if truncated is not None and truncated.completion and draft.lenient:
        records.rows[-1][name] = truncated.completion
        draft.notes.append(truncated.note())
    elif truncated is not None:
        records.rows.pop()
        draft.skip_or_raise(
            MalformedHistory("the last line is truncated", line=records.lines.pop(), hint=TRUNCATION_HINT)
        )


def _pairs(line: str) -> dict[str, str]:
    """Return the line's values by name, as table cells."""
    return {name: format_cell(_unquote(value)) if value[:1] == '"' else value for name, value in _PAIR.findall(line)}


def _unquote(text: str) -> str:
    try:
        return msgspec.json.decode(text, type=str)
    except (msgspec.DecodeError, ValueError):
        return text[1:-1]
