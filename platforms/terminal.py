"""Output in encodings that lack upheld's symbols, such as the cp1252 of a pipe on Windows."""

from __future__ import annotations

import codecs
import io
import sys
from typing import Final, TextIO

if sys.platform == "win32":
    lazy from colorama import just_fix_windows_console

ASCII_SYMBOLS: Final = {
    "✓": "+", "✗": "x", "\N{MULTIPLICATION SIGN}": "x", "…": "~",
    "┌": "/", "│": "|", "└": "\\", "┏": "#", "┃": "#", "┗": "#", "┊": ":", "⋮": ":",
    "═": "=", "▶": ">", "░": ".", "▒": "*", "▓": "@",
    "→": "->", "←": "<-", "²": "^2", "§": "section ",
}  # fmt: skip
"""The replacement of each symbol. A symbol that may be followed by another column keeps its width."""

_ERROR_HANDLER: Final = "upheld-symbols"


def _replace_symbols(error: UnicodeError) -> tuple[str, int]:
    """Replace upheld's symbols, and escape other characters so that different values still look different."""
    assert isinstance(error, UnicodeEncodeError)
    text = error.object[error.start : error.end].translate(str.maketrans(ASCII_SYMBOLS))
    return text.encode("ascii", "backslashreplace").decode(), error.end


codecs.register_error(_ERROR_HANDLER, _replace_symbols)


def configure_streams() -> None:
    """Make standard output and standard error replace the characters that they cannot encode, and show colors."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors=_ERROR_HANDLER, newline="\n")  # redirected output is the same everywhere
    if sys.platform == "win32":
        just_fix_windows_console()  # the classic console would print escape sequences as text


def encodable(text: str, stream: TextIO | None = None) -> str:
    """Return `text` with replacements for the characters that `stream`, by default standard output, cannot encode."""
    encoding = getattr(stream or sys.stdout, "encoding", None) or "utf-8"
    return text.encode(encoding, _ERROR_HANDLER).decode(encoding)
