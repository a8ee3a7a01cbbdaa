"""Prints an account, whole or in brief."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from rich.cells import cell_len
from rich.console import Console, ConsoleOptions, RenderableType
from rich.text import Text

from ...histories.text import counted, escape
from ..text import TEXT_MIN, truncate
from .account import Entry
from .brief import compute_limit, select_entries

BRIEF_TEXT_MAX: Final = 110
BRIEF_OUTPUT_MAX: Final = 160
TIME_STAMP: Final = re.compile(
    r"(?:\d{4}[-/]\d\d[-/]\d\d[T ]|\d\d? [A-Z][a-z]{2} \d{4} )\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)? ?"
)
WHOLE_MARGIN: Final = 16
"""`upheld show` prints an account whole if it would otherwise save no more than so many lines."""

TOPICS: Final = {
    "operation": "operation",
    "fault": "fault event",
    "lifecycle": "fault event",
    "output": "output line",
    "data": "network event",
}
STYLES: Final = {"operation": "bold", "fault": "yellow", "lifecycle": "yellow", "output": "cyan", "connection": "dim"}


@dataclass(frozen=True)
class AccountText:
    """Entries in three columns. Text wraps within its column, and a `*` marks the counterexample."""

    entries: Sequence[Entry]
    is_brief: bool = False

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        time_width = max((len(each.time) for each in self.entries), default=0)
        place_width = max((len(each.place) for each in self.entries), default=0)
        for entry in self.entries:
            label = escape(f"{'*' if entry.is_marked else ' '} {entry.time:>{time_width}} {entry.place:{place_width}} ")
            margin = "| " * (entry.kind == "output")
            width = max(options.max_width - len(label + margin), TEXT_MIN)
            text = _shorten(entry) if self.is_brief else escape(entry.text)
            lines = list(Text(text, STYLES.get(entry.kind, "")).wrap(console, width))
            if entry.remark:
                remark = Text(escape(f"({entry.remark})"), "yellow" if entry.losses else "dim")
                if cell_len(f"{lines[-1]} {remark}") <= width:
                    lines[-1] = Text.assemble(lines[-1], " ", remark)
                else:
                    lines += remark.wrap(console, width)
            for line in lines:
                line.rstrip()
                yield Text.assemble(label, margin, line)
                label = " " * len(label)


def _shorten(entry: Entry) -> str:
    """Return the text of an entry for a brief account. A log line loses its time stamp, since the entry has a time."""
    if entry.kind == "output":
        return truncate(escape(TIME_STAMP.sub("", entry.text, count=1)), BRIEF_OUTPUT_MAX)
    return truncate(escape(entry.text), BRIEF_TEXT_MAX)


def render_brief(account: Sequence[Entry]) -> list[RenderableType]:
    """Render the main entries of an account under a heading, or nothing if it is empty."""
    entries = select_entries(account)
    heading = f"events ({len(entries)} of {len(account):,}; `upheld show --all` lists all; * marks the counterexample):"
    return [Text(heading), AccountText(entries, is_brief=True)] if entries else []


def render_account(account: Sequence[Entry], *, has_details: bool) -> list[RenderableType]:
    """Render an account for `upheld show`: all of a short one, or else its main entries and a count of the others."""
    if len(account) <= compute_limit(has_details=has_details) + WHOLE_MARGIN:
        return [AccountText(account)]
    entries = select_entries(account, has_details=has_details)
    options = "--all lists every event, and --time FROM..TO those of an interval"
    if not has_details:
        options += "; --details lists more, and --timeline draws the operations"
    return [
        Text(f"events ({len(entries)} of {len(account):,}; * marks the counterexample):"),
        AccountText(entries, is_brief=not has_details),
        Text(_format_omissions(account, entries), "dim"),
        Text(options, "dim"),
    ]


def _format_omissions(account: Sequence[Entry], shown: Sequence[Entry]) -> str:
    """Return a line that counts the entries that are neither shown nor folded into one that is."""
    totals = _count_topics(account)
    omitted = totals - _count_topics(shown)
    counts = [counted(omitted[topic], topic) for topic in dict.fromkeys(TOPICS.values()) if omitted[topic]]
    text = f"left out: {', '.join(counts) or 'only repeats and the starts of operations'}"
    if totals[TOPICS["data"]] and not totals[TOPICS["output"]]:
        text += "; there was no output"
    return text


def _count_topics(entries: Sequence[Entry]) -> Counter[str]:
    counts: Counter[str] = Counter()
    for entry in entries:
        if not entry.is_invocation:
            counts[TOPICS.get(entry.kind, TOPICS["data"])] += entry.count
    return counts
