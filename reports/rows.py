"""Tabular output: a table if it fits the terminal, and otherwise one entry per row with long cells below it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from rich.console import Console, ConsoleOptions, RenderableType
from rich.table import Table
from rich.text import Text

from ..histories.text import escape
from .text import Headed, Indented, cell_text, width_of

GAP: Final = 2
SHORT_CELL_MAX: Final = 36
"""Maximum width of a column that stays on the first line of an entry."""


@dataclass(frozen=True)
class Rows:
    """Rows with headings. Words are never split, however narrow the terminal is."""

    headings: Sequence[str]
    rows: Sequence[Sequence[str]]

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[RenderableType]:
        if sum(self._widths) + GAP * (len(self.headings) - 1) <= options.max_width:
            yield self._table()
        else:
            yield from (part for row in self.rows for part in self._entry(row))

    @cached_property
    def _widths(self) -> list[int]:
        return [max(map(width_of, column)) for column in zip(self.headings, *self.rows, strict=True)]

    def _table(self) -> Table:
        table = Table(box=None, pad_edge=False, padding=(0, GAP, 0, 0), header_style="bold")
        for heading in self.headings:
            table.add_column(heading, no_wrap=True)
        for row in self.rows:
            table.add_row(*(Text(cell_text(cell)) for cell in row))
        return table

    def _entry(self, row: Sequence[str]) -> Iterator[RenderableType]:
        """Yield the name and the short cells on one line, then the long cells. The first prose cell has no heading."""
        name, *cells = zip(self.headings, row, self._widths, strict=True)
        short = [_label_cell(heading, cell) for heading, cell, width in cells if cell and width <= SHORT_CELL_MAX]
        yield Headed(Text(escape(name[1]), "bold"), (" " * GAP).join(short))
        long = [(heading, cell) for heading, cell, width in cells if cell and width > SHORT_CELL_MAX]
        sentence = next((heading for heading, _ in long if self._is_prose(heading)), "")
        yield Indented([cell if heading == sentence else f"{heading}: {cell}" for heading, cell in long])

    def _is_prose(self, heading: str) -> bool:
        """Return whether a column contains sentences, as opposed to lists of names."""
        words = [word for row in self.rows for word in row[self.headings.index(heading)].split()]
        return 2 * sum(word.endswith(",") for word in words) < len(words)


def _label_cell(heading: str, cell: str) -> str:
    """Prefix a cell with its heading if it is meaningless alone."""
    if cell in {"yes", "no"}:
        return heading if cell == "yes" else f"not {heading}"
    return f"{heading} {cell}" if set(cell) <= set("0123456789, ") else cell
