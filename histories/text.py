"""Formats counts and untrusted text for messages, and splits lists of names."""

import re
from collections.abc import Iterable, Sequence
from typing import Final

ERROR_WORDS: Final = re.compile(r"fatal|panic|error|exception", re.IGNORECASE)
"""The words by which a line of a program's output reports an error."""


def join_all(names: Sequence[str]) -> str:
    """Join one or more names as `a`, `a and b` or `a, b and c`."""
    *first, last = names
    return f"{', '.join(first)} and {last}" if first else last


def as_names(names: str | Iterable[str]) -> tuple[str, ...]:
    """Return the names in a text that separates them with commas, or in several such texts."""
    text = names if isinstance(names, str) else ",".join(names)
    return tuple(filter(None, map(str.strip, text.split(","))))


def counted(number: int, singular: str, plural: str = "") -> str:
    """Format a count with its noun: `1 run`, `2,000 runs`."""
    return f"{number:,} {singular if number == 1 else plural or singular + 's'}"


def escape(text: str) -> str:
    """Escape control characters and other invisible ones, so that a user's text cannot control a terminal."""
    if text.isprintable():
        return text
    return "".join(letter if letter.isprintable() else letter.encode("unicode_escape").decode() for letter in text)


def escape_lines(text: str) -> str:
    """Like `escape`, but keep line breaks, and turn tabs into spaces."""
    return "\n".join(escape(line.expandtabs().removesuffix("\r")) for line in text.split("\n"))
