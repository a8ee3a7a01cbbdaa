"""Building blocks of all reports: verdict signs, number formats, and text that is safe to print to a terminal.

rich is imported lazily, because output to a file or a pipe does not need it.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

lazy from rich.cells import cell_len, set_cell_size
lazy from rich.console import Console, ConsoleOptions, RenderableType
lazy from rich.text import Text

from ..histories.masking import redact
from ..histories.text import escape
from ..platforms.terminal import encodable

SIGNS: Final = {"upheld": "✓", "refuted": "✗", "undecided": "?"}
STYLES: Final = {"upheld": "green", "refuted": "bold red", "undecided": "yellow"}

WITNESS: Final = "This run is a witness: it shows what the claim says can happen."

TEXT_MIN: Final = 20
"""Minimum width at which lines are wrapped."""

LABEL: Final = r"^ +(?:T\d+(?: {2,}| -\w+-> T\d+: )|(?:main |own )?(?:thread|task|callback)(?: \d+)? {2,})?"
"""The start of an indented line, to the right of which the line wraps."""

WORD_WIDTH: Final = len("? undecided")
"""The width of a verdict in a table."""


def verdict_part(outcome: str) -> tuple[str, str]:
    """Return a verdict's sign and word, such as `✓ upheld`, and its style."""
    return f"{SIGNS[outcome]} {outcome}".ljust(WORD_WIDTH), STYLES[outcome]


def verdict_word(outcome: str) -> Text:
    """Return a verdict's sign and word as styled rich text."""
    return Text(*verdict_part(outcome))


def quote_claim(statement: str, outcome: str = "refuted") -> str:
    """Return the statement of a claim after its verdict. Alone, it would read as a fact."""
    return f'{outcome.capitalize()} claim: "{statement}"'


def subject(system: str, variant: str, mutants: Iterable[str]) -> str:
    """Name a system for use in a sentence: `raft-kv with mutant votes-twice`."""
    names = list(mutants)
    suffix = f" with mutant{'s' * (len(names) > 1)} {' and '.join(names)}" if names else ""
    return (system if variant == "reference" else f"{system} {variant}") + suffix


def format_counts(counts: Mapping[str, int]) -> str:
    """Format counts sorted by name, each after a multiplication sign."""
    return ", ".join(f"{name} \N{MULTIPLICATION SIGN}{counts[name]:,}" for name in sorted(counts))


def whole_ms(time_ns: int) -> str:
    """Format a time in whole milliseconds: `1,250 ms`."""
    return f"{time_ns / 1_000_000:,.0f} ms"


def tally(outcomes: Iterable[str]) -> str:
    """Count verdicts, omitting zeros: `3 upheld, 1 refuted`."""
    counts = Counter(outcomes)
    return ", ".join(f"{counts[outcome]:,} {outcome}" for outcome in SIGNS if counts[outcome]) or "no verdict"


def cell_text(text: str) -> str:
    """Return a user's text as it will be printed, so that its width in a column is known."""
    return encodable(escape(text))


def truncate(text: str, width_max: int) -> str:
    """Truncate text to `width_max` columns of a terminal, ending with an ellipsis."""
    if width_of(text) > width_max:
        text = redact(text)  # a part of a secret could not be recognized
    if width_of(text) <= width_max:
        return text
    return set_cell_size(text, width_max - 1) + "…"


def width_of(text: str) -> int:
    """Return the number of columns that text takes in a terminal. A Chinese character takes two."""
    if text.isascii():
        return len(text)
    return cell_len(text)


def pad(text: str, width: int) -> str:
    """Append spaces to text until it takes `width` columns."""
    return text + " " * (width - width_of(text))


class Prose(ABC):
    """Lines of text that need rich only for styling and wrapping."""

    @abstractmethod
    def unbroken(self) -> Iterator[str]:
        """Yield the lines without styles or wrapping."""

    @abstractmethod
    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[RenderableType]:
        """Yield the styled and wrapped lines."""


class StyledLine(Prose):
    """A line of styled parts. With `is_whole`, it is never wrapped."""

    def __init__(self, *parts: tuple[str, str], is_whole: bool = False) -> None:
        self.parts, self.is_whole = parts, is_whole
        self.plain = "".join(text for text, _ in parts)

    def unbroken(self) -> Iterator[str]:
        yield self.plain

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        yield Text.assemble(*self.parts, no_wrap=self.is_whole or None, overflow="ignore" if self.is_whole else None)


class Passage(Prose):
    """Several blocks of text, one below the other."""

    def __init__(self, *parts: Prose) -> None:
        self.parts = parts

    def unbroken(self) -> Iterator[str]:
        return (line for part in self.parts for line in part.unbroken())

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Prose]:
        return iter(self.parts)


@dataclass(frozen=True)
class Indented(Prose):
    """Lines indented by `by` spaces plus their own leading spaces. Wrapped lines keep their indentation.

    A line about a transaction, dependency or thread wraps to the right of its label, such as `T1` or `T1 -rw-> T2:`.
    """

    lines: Sequence[str]
    style: str = ""
    by: int = 4

    def unbroken(self) -> Iterator[str]:
        return (" " * self.by + escape(line) for line in self.lines)

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        for line in self.lines:
            text = re.sub(LABEL, "", line)
            indent = " " * self.by + line[: len(line) - len(text)]
            for part in Text(escape(text)).wrap(console, max(options.max_width - len(indent), TEXT_MIN)) or [Text()]:
                yield Text(indent, style=self.style).append_text(part)
                indent = " " * len(indent)


@dataclass(frozen=True)
class Headed(Prose):
    """A line in two parts. The second moves to its own line if both do not fit."""

    head: StyledLine | Text  # `dataclass` resolves the first name, which must not be lazy
    rest: str
    style: str = ""

    def unbroken(self) -> Iterator[str]:
        yield f"{self.head.plain}  {escape(self.rest)}"

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[RenderableType]:
        head = self.head.parts if isinstance(self.head, StyledLine) else [self.head]
        line = Text.assemble(*head, "  ", (escape(self.rest), self.style))
        if not self.rest or line.cell_len <= options.max_width:
            yield line
        else:
            yield from (self.head, Indented([self.rest], self.style))


def unwrapped(line: str, style: str = "") -> StyledLine:
    """Return a line that is never wrapped, for paths and text to be copied."""
    return StyledLine((escape(line), style), is_whole=True)


def command_line(command: str) -> StyledLine:
    """Return a command on its own line, ready to be copied."""
    return unwrapped(f"    {command}", "cyan")


def indented(lines: Sequence[str], style: str = "") -> Indented:
    """Return the lines indented by four spaces."""
    return Indented([piece for line in lines for piece in line.split("\n")], style)
