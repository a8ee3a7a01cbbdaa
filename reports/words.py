"""The small pieces that all reports are made of: signs, numbers, and text that cannot disturb a terminal.

rich is imported by what it draws: a verdict that goes to a file or a pipe needs none of it.
"""
# ruff: noqa: PLC0415

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from rich.console import Console, ConsoleOptions, RenderableType
    from rich.text import Text

SIGNS: Final = {"upheld": "✓", "refuted": "✗", "undecided": "?"}
STYLES: Final = {"upheld": "green", "refuted": "bold red", "undecided": "yellow"}

TEXT_MIN: Final = 20
"""Lines are broken no earlier, however narrow a terminal is."""

WORD_WIDTH: Final = len("? undecided")
"""The room that a verdict takes in a table."""


def verdict_part(word: str) -> tuple[str, str]:
    """A verdict as sign and word, `✓ upheld`, with its style."""
    return f"{SIGNS[word]} {word}".ljust(WORD_WIDTH), STYLES[word]


def verdict_word(word: str) -> Text:
    """The same for rich."""
    from rich.text import Text

    return Text(*verdict_part(word))


def counted(number: int, one: str, many: str = "") -> str:
    """`1 run`, `2,000 runs`."""
    return f"{number:,} {one if number == 1 else many or one + 's'}"


def built(variant: str, mutants: Iterable[str]) -> str:
    """`reference+log-not-persisted`: a variant, and how it was broken."""
    return "+".join((variant, *mutants))


def subject(system: str, variant: str, mutants: Iterable[str]) -> str:
    """`raft-kv with votes-twice`: what was run, as a sentence names it."""
    broken = " and ".join(mutants)
    return " ".join([system, *([variant] if variant != "reference" else []), *([f"with {broken}"] if broken else [])])


def listed(counts: Mapping[str, int]) -> str:
    """`crash 3, partition 1`, in the order of the names."""
    return ", ".join(f"{name} {counts[name]:,}" for name in sorted(counts))


def whole_ms(time_ns: int) -> str:
    """`1,250 ms`."""
    return f"{time_ns / 1_000_000:,.0f} ms"


def tally(words: Iterable[str]) -> str:
    """`3 upheld, 1 refuted`, without what there is none of."""
    counts = Counter(words)
    return ", ".join(f"{counts[word]:,} {word}" for word in SIGNS if counts[word]) or "no verdict"


def plain(text: str) -> str:
    """The text with control characters spelt out, so that nothing in a history can steer the terminal."""
    return "".join(letter if letter.isprintable() else letter.encode("unicode_escape").decode() for letter in text)


def shortened(text: str, width_max: int) -> str:
    """The text, cut off where it is too long for its place."""
    return text if len(text) <= width_max else text[: width_max - 1] + "…"


class Prose(ABC):
    """Lines of text, which need rich only for styles and to be broken."""

    @abstractmethod
    def unbroken(self) -> Iterator[str]:
        """The lines without styles, however long they are."""

    @abstractmethod
    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[RenderableType]:
        """What rich prints."""


class StyledLine(Prose):
    """Texts with their styles, side by side; one that is whole is never broken."""

    def __init__(self, *parts: tuple[str, str], is_whole: bool = False) -> None:
        self.parts, self.is_whole = parts, is_whole
        self.plain = "".join(text for text, _ in parts)

    def unbroken(self) -> Iterator[str]:
        """The line without styles."""
        yield self.plain

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        from rich.text import Text

        yield Text.assemble(*self.parts, no_wrap=self.is_whole or None, overflow="ignore" if self.is_whole else None)


class Passage(Prose):
    """One below the other."""

    def __init__(self, *parts: Prose) -> None:
        self.parts = parts

    def unbroken(self) -> Iterator[str]:
        """The lines of all."""
        return (line for part in self.parts for line in part.unbroken())

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Prose]:
        return iter(self.parts)


@dataclass(frozen=True)
class Indented(Prose):
    """Lines that stand so many spaces in, and deeper where they begin with spaces; what is broken goes on below its begin."""

    lines: Sequence[str]
    style: str = ""
    by: int = 4

    def unbroken(self) -> Iterator[str]:
        """The lines without styles."""
        return (" " * self.by + plain(line) for line in self.lines)

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[Text]:
        """What rich prints."""
        from rich.text import Text

        for line in self.lines:
            said = line.lstrip(" ")
            indent = " " * (self.by + len(line) - len(said))
            for part in Text(plain(said)).wrap(console, max(options.max_width - len(indent), TEXT_MIN)) or [Text()]:
                yield Text(indent, style=self.style).append_text(part)


@dataclass(frozen=True)
class Headed(Prose):
    """A line whose second part stands below the first where there is no room for both."""

    head: Text | StyledLine
    rest: str
    style: str = ""

    def unbroken(self) -> Iterator[str]:
        """Both parts in a line."""
        yield f"{self.head.plain}  {plain(self.rest)}"

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> Iterator[RenderableType]:
        """What rich prints."""
        from rich.text import Text

        head = self.head.parts if isinstance(self.head, StyledLine) else [self.head]
        line = Text.assemble(*head, "  ", (plain(self.rest), self.style))
        if not self.rest or line.cell_len <= options.max_width:
            yield line
        else:
            yield from (self.head, Indented([self.rest], self.style))


def whole(line: str, style: str = "") -> StyledLine:
    """A line that is never broken, however long it is: it ends with a path, or is to be copied."""
    return StyledLine((plain(line), style), is_whole=True)


def to_type(command: str) -> StyledLine:
    """A command on a line of its own, to be copied."""
    return whole(f"    {command}", "cyan")


def indented(lines: Sequence[str], style: str = "") -> Indented:
    """The lines, four spaces in."""
    return Indented([piece for line in lines for piece in line.split("\n")], style)
