"""The texts of an account: the commands of its nodes, its shortened entries, and the code that they cite."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import zip_longest
from math import ceil
from typing import Final

from ...harness.services.exchanges import postgres, sql
from ...harness.services.exchanges.pairing import SQLITE
from ...harness.services.source_lines import SourceLine
from ...histories.masking import redact
from ...histories.text import escape
from ..text import truncate
from .entry import Entry

BRIEF_TEXT_MAX: Final = 110
BRIEF_OUTPUT_MAX: Final = 160
TIME_STAMP: Final = re.compile(
    r"(?:\d{4}[-/]\d\d[-/]\d\d[T ]|\d\d? [A-Z][a-z]{2} \d{4} )\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)? ?"
)

ROW_WIDTH: Final = 86
"""The width that is left for the place and the text of an entry on a screen of 100 columns."""

PLACE_MAX: Final = 28
"""A longer place, such as a link between two long names, gets a line of its own and does not narrow all texts."""

REQUEST_MAX: Final = 76
REPLY_MAX: Final = 40
WORD_MAX: Final = 28
LONG_ID: Final = re.compile(r"\b([\da-f]{8})[\da-f-]{16,}\b")

CODE_LINES_MIN: Final = 7
"""If the entries cite fewer lines, their callers are quoted too."""


def group_commands(account: Iterable[Entry]) -> dict[str, str]:
    """Return each different command, by the names of the nodes that run it."""
    nodes: dict[str, dict[str, None]] = defaultdict(dict)
    for entry in account:
        if entry.kind == "command":
            nodes[" ".join(entry.text.split())][entry.machine] = None
    return {" ".join(names): command for command, names in nodes.items()}


def list_events(account: Iterable[Entry]) -> list[Entry]:
    """Return the entries that get a row: all but the commands, and the traffic that an exchange describes."""
    return [entry for entry in account if entry.kind != "command" and not entry.is_decoded]


def shorten(entry: Entry) -> str:
    """Return the text of an entry for a brief account. A log line loses its time stamp, since the entry has a time."""
    if entry.kind == "output":
        return truncate(escape(TIME_STAMP.sub("", entry.text, count=1).removeprefix("[] ")), BRIEF_OUTPUT_MAX)
    if entry.kind != "exchange":
        return truncate(escape(entry.text), BRIEF_TEXT_MAX)
    request = sql.abbreviate(entry.request) if entry.protocol in {postgres.NAME, SQLITE} else entry.request
    return elide(request, REQUEST_MAX) + f" -> {elide(entry.reply, REPLY_MAX)}" * bool(entry.reply)


def elide(text: str, width: int) -> str:
    """Shorten the IDs and long words of a text, and then its middle. Conditions and arguments are at the end."""
    text = LONG_ID.sub(r"\1…", escape(redact(text)))  # a part of a secret could not be recognized
    if len(text) > width:
        text = " ".join(truncate(word, WORD_MAX) for word in text.split(" "))
    tail = width // 3
    return text if len(text) <= width else truncate(text, width - tail) + text[-tail:]


def count_lines(entry: Entry, place_width: int) -> int:
    """Estimate the lines that an entry takes in a brief account."""
    parts = filter(None, [entry.location, shorten(entry), entry.remark and f"({entry.remark})"])
    margin = "| " if entry.kind == "output" else ""
    return ceil(len("  ".join(parts)) / (ROW_WIDTH - min(place_width, PLACE_MAX) - len(margin)))


def list_quoted(entry: Entry) -> list[SourceLine]:
    """Return the lines that an entry cites, and that of the library which they called."""
    return [*entry.cited_lines, *(line for line in entry.lines[:1] if line.is_library)]


def quote_code(entries: Sequence[Entry]) -> list[SourceLine]:
    """Return the lines that the entries cite and, if there is room, others of their stacks. They are sorted by place."""
    lines = {line for entry in entries for line in list_quoted(entry)}
    stacks = [entry.lines for entry in sorted(entries, key=lambda entry: not entry.is_traceback)]
    for level in zip_longest(*stacks):
        for line in level:
            if line and line.function != "<module>" and len(lines) < CODE_LINES_MIN:
                lines.add(line)
    return sorted({line.place: line for line in sorted(lines)}.values(), key=lambda line: (line.is_library, line))
