"""The terminal layout of recorded steps: a heading for each step, its details below, and source positions at the right."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final, NamedTuple

lazy from rich.console import Console, ConsoleOptions
lazy from rich.text import Text

from ..histories.steps import Change, Effect, Line, Raised, Step, StepRecord, find_subtree, format_tree
from ..histories.text import counted
from .compact_values import PARSED_WIDTH_MAX, compact, count_items
from .salient_fields import fit_value
from .step_text import format_change, format_compact_change, format_effect, format_outcome, format_step, format_time
from .text import TEXT_MIN, Prose, cell_text, pad, truncate, width_of

INDENT: Final = " " * 7
WIDTH_MAX: Final = 100
"""The width of shortened rows on a wide terminal, and in a file or pipe."""
CALLERS_MAX: Final = 2


class Row(NamedTuple):
    """One line of output.

    Attributes:
        text: The part that may be shortened.
        remark: A suffix that is never shortened.
        place: A source position, or "".
        aside: A remark that is left out if the text would have to be shortened.
        value: The recorded value with which the text ends, or "". If the row is too wide, it loses fields.
        addresses: The sender and receiver, if that value is a message.
    """

    text: str
    remark: str = ""
    place: str = ""
    style: str = ""
    aside: str = ""
    value: str = ""
    addresses: tuple[str, ...] = ()


@dataclass(frozen=True)
class StepRows(Prose):
    """Rows that are printed in full or, with `is_shortened`, cut to one line each.

    A shortened value keeps the fields with the `cited` strings and numbers, which are given as JSON.
    """

    rows: Sequence[Row]
    is_shortened: bool = False
    cited: Collection[str] = ()

    def unbroken(self) -> Iterator[str]:
        return ("".join(self._fit(row, WIDTH_MAX)) for row in self.rows)

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        for row in self.rows:
            text, place = self._fit(row, min(options.max_width, WIDTH_MAX))
            yield Text.assemble((text, row.style), (place, "cyan"), no_wrap=True, overflow="ignore")

    def _fit(self, row: Row, width: int) -> tuple[str, str]:
        remarks = "; ".join(filter(None, (row.aside, row.remark)))
        text, remark = cell_text(row.text), cell_text(remarks and f" ({remarks})")
        place = cell_text(row.place.rpartition("/")[2] if self.is_shortened else row.place)
        place = place and f"  {place}"
        if not self.is_shortened:
            return text + remark, place
        available = width - width_of(place)
        if row.aside and width_of(text + remark) > available:
            return self._fit(row._replace(aside=""), width)
        shortened = self._shorten(row, max(available - width_of(remark), TEXT_MIN)) + remark
        return pad(shortened, available if place else 0), place

    def _shorten(self, row: Row, width: int) -> str:
        text = cell_text(row.text)
        if row.value and width_of(text) > width:
            forms = (compact(row.value), compact(row.value, has_names=False), row.value)
            start = next((cell_text(row.text.removesuffix(each)) for each in forms if row.text.endswith(each)), text)
            if value := fit_value(row.value, width - width_of(start), cited=self.cited, addresses=row.addresses):
                return start + value
        return truncate(text, width)


def place_of(record: StepRecord, line: Line | None) -> str:
    return "" if line is None else record.location(line)


def place_with_callers(record: StepRecord, effect: Effect) -> str:
    """Return the position of an effect and of its callers, such as `raft.go:113 < 176 < vote.go:20`."""
    if effect.line is None:
        return ""
    places = [record.location(effect.line)]
    for line, caller in pairwise((effect.line, *effect.callers[:CALLERS_MAX])):
        is_same_file = record.functions[line.function].file == record.functions[caller.function].file
        places.append(str(caller.number) if is_same_file else record.location(caller))
    return " < ".join(places)


def heading_row(record: StepRecord, step: Step, *, is_compact: bool = False) -> Row:
    """Return the row with a step's number, time, node and input."""
    text = format_step(record, step, is_compact=is_compact)
    style = "bold" if step.is_call else "magenta"
    place = place_of(record, step.handler) if step.ran is None else ""  # few details of a Go node's call have a line
    row = Row(f"{step.number:>5}  {format_time(record, step.time)}  {text}", place=place, style=style)
    return _with_message(row, record, step.message)


def _with_message(row: Row, record: StepRecord, index: int | None) -> Row:
    """Return a row with the message at which its text ends, if there is one."""
    if index is None:
        return row
    message = record.messages[index]
    return row._replace(value=message.text, addresses=(message.sender, message.to))


def change_row(record: StepRecord, change: Change, *, is_compact: bool = False) -> Row:
    text = format_compact_change(change) if is_compact else format_change(change)
    place = place_of(record, change.line) + ("?" if change.is_line_guessed else "")
    return Row(INDENT + text, place=place, value=format_tree(change.new or "", PARSED_WIDTH_MAX))


def effect_row(record: StepRecord, effect: Effect, *, is_compact: bool = False) -> Row:
    text = format_effect(record, effect, is_compact=is_compact)
    delay, applied = "", effect.applied and record.step(effect.applied)
    if applied and not applied.is_call and (effect.kind in {"note", "set_timer"} or not is_compact):
        wait = "after a sync" if applied.kind == "synced" else "delayed"
        delay = f"{wait}, at {format_time(record, applied.time)}"
    row = Row(INDENT + text, format_outcome(record, effect), place_with_callers(record, effect), aside=delay)
    if effect.kind in {"store", "complete"}:
        return row._replace(value=effect.value)
    return _with_message(row, record, effect.message)


def exception_row(record: StepRecord, raised: Raised) -> Row:
    return Row(f"{INDENT}raises {raised.type}: {raised.message}", place=place_of(record, raised.line))


def detail_rows(record: StepRecord, step: Step) -> list[Row]:
    """Return a row for each further message, change of memory, effect and exception of a step."""
    others = (record.messages[index] for index in step.other_messages)
    rows = [Row(f"{INDENT}also receives from {each.sender}: {each.text}") for each in others]
    rows += [change_row(record, change) for change in step.changes if change.path]
    rows += [effect_row(record, effect) for effect in step.effects]
    rows += [exception_row(record, step.raised)] if step.raised else []
    return [*rows, *(row for _, row in loss_rows(record, step))] if step.kind == "crash" else rows


def loss_rows(record: StepRecord, crash: Step) -> Iterator[tuple[str, Row]]:
    """Yield the name and row of each unsynced key that a crash lost, and of each field that differs after the restart."""
    steps = [step for step in record.steps if step.node == crash.node]
    start = max((step.number for step in steps if step.kind == "restart" and step.number < crash.number), default=0)
    calls = [step for step in steps if start < step.number < crash.number]
    effects = ((call, each) for call in calls for each in call.effects if each.applied)
    writes = {each.name: (call, each.line) for call, each in effects if each.kind in {"store", "erase"}}
    for key in filter(crash.unsynced.__contains__, writes):
        call, line = writes[key]
        yield key, Row(f"{INDENT}{key} was not synced", f"written in step {call.number}", place_of(record, line))
    restart = next((step for step in steps if step.kind == "start" and step.number > crash.number), None)
    if restart and crash.changes and not restart.raised:
        before, after = crash.changes[0].old, restart.initial_memory()
        changes = {each.path[:1]: (call, each.line) for call in calls for each in call.changes if each.path}
        for path, (call, line) in changes.items():
            change = Change(path, find_subtree(before, path), find_subtree(after, path))
            if change.old != change.new and call.kind != "start":
                text = f"{INDENT}at restart, {_format_resized(change)}"
                yield change.name, Row(text, f"changed in step {call.number}", place_of(record, line))


def _format_resized(change: Change) -> str:
    """Return a change in compact form, or only the sizes if it changes the size of a collection."""
    old, new = (count_items(tree) for tree in (change.old, change.new))
    if old is None or new is None or old == new:
        return format_compact_change(change)
    return f"{change.name}: {counted(old, 'item')} -> {counted(new, 'item')}"
