"""Quoting and splitting of commands for the shell of this machine.

On Linux and macOS these are the rules of `shlex`. On Windows a command is quoted so that cmd.exe and PowerShell pass
the same arguments. If no spelling suits both, it suits cmd.exe. That concerns a word with a backtick, with a backslash
before a double quote, or with both a special first character and a `$`, a pair of `%` or a final backslash. PowerShell
before 7.3 also drops double quotes inside a word.

Use `shlex` itself for a remote POSIX shell, and for text that is saved and read again.
"""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Iterable
from glob import glob
from typing import Final

_PLAIN: Final = r"[A-Za-z0-9_+=:./\\-]+"
"""Text that needs no quotes in cmd.exe or PowerShell."""

_WORD: Final = r"""(?s)'(?P<literal>[^']*)'(?!\S)|(?:\\[\\"]|"(?:\\[\\"]|[^"])*+"|[^\s"])++|(?P<unclosed>")"""
"""A word of a Windows command line, or a double quote that is not closed."""


def quote(word: str) -> str:
    """Return `word` as the user must type it to pass it as one argument."""
    return _quote_for_windows(word) if sys.platform == "win32" else shlex.quote(word)


def quote_path(path: str) -> str:
    """Quote a path as `quote` does, and keep a command from taking it for an option."""
    return quote(f"./{path}" if path.startswith("-") else path)


def join(words: Iterable[str]) -> str:
    """Return the command line that passes `words`."""
    return " ".join(map(quote, words))


def split(command: str) -> list[str]:
    """Return the words of a command line. Variables and wildcards are not expanded.

    Raises:
        ValueError: If a quotation is not closed.
    """
    return _split_for_windows(command) if sys.platform == "win32" else shlex.split(command)


def expand_home(word: str) -> str:
    """Expand a leading `~/` or its Windows form in an argument, if the shell leaves that to the program."""
    is_left = sys.platform == "win32" and word.startswith(("~/", "~\\"))
    return os.path.expanduser(word) if is_left else word  # noqa: PTH111  # keeps the rest of the word as it is


def expand_wildcards(word: str) -> list[str]:
    """Return the files that match `*` and `?` in an argument if the shell leaves that to the program, or the word."""
    is_left = sys.platform == "win32" and ("*" in word or "?" in word)
    matches = glob(word.replace("[", "[[]"), recursive=True) if is_left else []  # noqa: PTH207  # the pattern may be absolute
    return sorted(matches) or [word]


def _quote_for_windows(word: str) -> str:
    if re.fullmatch(_PLAIN, word):
        return word
    if "$" not in word and word.count("%") < 2 and not word.endswith("\\"):
        return _enclose(word)
    # Quotes do not stop the expansion of $name and %name%, but a quote before the name does. A backslash before a quote
    # is an escape only in cmd.exe, so it stays outside. PowerShell joins the pieces only if the first is not quoted.
    pieces = re.split(rf"(^{_PLAIN}(?<!\\)|\\*[$%]|\\+\Z)", word)
    pieces[::2] = map(_enclose, pieces[::2])
    first = 1 if pieces[0] == '""' else 0
    last = -1 if pieces[-1] == '""' else None
    return "".join(pieces[first:last])


def _enclose(text: str) -> str:
    """Put `text`, which does not end with a backslash, in double quotes."""
    return '"' + re.sub(r'(\\*)"', r'\1\1""', text) + '"'


def _split_for_windows(command: str) -> list[str]:
    """Split by the rules of Microsoft's C runtime. As in PowerShell, single quotes may also enclose a whole word."""
    words = []
    for match in re.finditer(_WORD, command):
        if match["unclosed"]:
            raise ValueError("No closing quotation")
        words.append(_unquote(match[0]) if match["literal"] is None else match["literal"])
    return words


def _unquote(word: str) -> str:
    text, is_quoted = "", False
    while match := re.search(r'(\\*)"', word):
        pairs, is_escaped = divmod(len(match[1]), 2)
        text += word[: match.start()] + "\\" * pairs
        word = word[match.end() :]
        if is_escaped:
            text += '"'
        elif is_quoted and word.startswith('"'):
            text, word = text + '"', word[1:]
        else:
            is_quoted = not is_quoted
    return text + word
