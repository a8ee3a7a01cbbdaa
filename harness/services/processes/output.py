"""Records what a machine has printed, line by line, and quotes it in errors."""

from __future__ import annotations

import os
from collections.abc import Sequence
from errno import EACCES
from itertools import takewhile
from pathlib import Path
from textwrap import TextWrapper
from typing import Final

import click

from ....histories.text import ERROR_WORDS, escape
from ....histories.trace import OUTPUT, Trace
from ....impl.node import SECOND
from ...simulator.kernel import Kernel
from ..machine import OUTPUT_SUFFIX
from ..observed import PrintedLine
from ..runtime.core.errors import FIXED_FOLDER, scrub
from .start_watch import StartWatch

LINE_MAX: Final = 1_000
LINES_MAX: Final = 20_000
"""The characters of a line, and the lines of one process, that a trace keeps."""

READ_BYTES_MAX: Final = 1 << 22

QUOTED_LINES: Final = 15

MESSAGE_WIDTH: Final = 72
"""With the name of the command before it, the first line fits in 80 columns."""


def quote_first_process(trace: Trace, node: str) -> list[str]:
    """Return a heading and an excerpt of what a node printed before its first restart."""
    notes = (note for note in trace.of_kind(OUTPUT, "restart") if note.node == node)
    lines = [str(note.facts[0]) for note in takewhile(lambda note: note.kind == OUTPUT, notes)]
    return quote_lines(node, lines)


def quote_lines(node: str, printed: Sequence[str]) -> list[str]:
    """Return a heading and an excerpt of these lines of a node.

    A long stack dump may follow the cause, so the excerpt has the lines from the first error on, and the last ones.
    """
    lines = list(printed)
    if not lines:
        return [f"{node} printed nothing"]
    if len(lines) > 2 * QUOTED_LINES:
        earlier = lines[:-QUOTED_LINES]
        start = next((index for index, line in enumerate(earlier) if ERROR_WORDS.search(line)), 0)
        if start + QUOTED_LINES < len(earlier):
            lines[start + QUOTED_LINES : len(earlier)] = ["..."]
        if start:
            lines[:start] = ["..."]
    return [f"{node} printed:", *(f"    {line.expandtabs(4)}" for line in lines)]


def format_failure(sentences: Sequence[str], output: Sequence[str], advice: str) -> str:
    """Return an error for a narrow terminal. The lines of a node's output stay as they are."""
    if any(os.strerror(EACCES) in line for line in (*sentences, *output)):
        advice = f"A machine may change only the files in its own folders, so use relative paths. {advice}"
    wrapper = TextWrapper(MESSAGE_WIDTH, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)
    *lines, last = (wrapper.fill(escape(each)) for each in (*sentences, advice))
    return "\n".join([*lines, *map(escape, output), last])


def format_for_trace(line: str) -> str:
    """Return a printed line as a trace keeps it."""
    text = scrub(line)
    return text[:LINE_MAX] + "…" * (len(text) > LINE_MAX)


class OutputRecorder:
    """Records the output of one process, whose machine has `folder`.

    A full trace gets it within limits. `observed` gets all of it, because a verdict may depend on any line. `watch`
    gets it too.
    """

    def __init__(
        self, kernel: Kernel, folder: Path, observed: list[PrintedLine] | None = None, watch: StartWatch | None = None
    ) -> None:
        self._kernel, self._folder = kernel, folder
        self._observed = observed
        self._watch = watch
        self._path = folder.parent.with_suffix(OUTPUT_SUFFIX)
        self._path.touch()
        self._unfinished, self._lines = b"", 0
        self._written_ns = self._line_begun_ns = 0

    def collect(self, *, is_last: bool = False) -> None:
        """Record the new lines at the current time, and empty the file. The process must not be running."""
        if size := self._path.stat().st_size:
            is_limited = self._observed is None
            self._written_ns = self._kernel.now
            with self._path.open("rb") as file:
                data = self._unfinished + file.read(READ_BYTES_MAX if is_limited else size)
            os.truncate(self._path, 0)
            if is_limited and size > READ_BYTES_MAX:
                data += f"\n({size - READ_BYTES_MAX:,} bytes of output were not recorded)\n".encode()
            *lines, rest = data.split(b"\n")
            if lines or not self._unfinished:
                self._line_begun_ns = self._kernel.now
            self._unfinished = rest[: 8 * LINE_MAX] if is_limited else rest
            for line in lines:
                self._record(line)
        if is_last and self._unfinished:
            self._record(self._unfinished)
            self._unfinished = b""

    def read_unfinished(self, begun_ns: int) -> PrintedLine | None:
        if self._observed is None or not self._unfinished or self._line_begun_ns > begun_ns:
            return None
        return PrintedLine(self._written_ns / SECOND, self._folder.name, self._decode(self._unfinished))

    def _record(self, line: bytes) -> None:
        self._lines += 1
        name = self._folder.name
        if self._observed is not None:
            self._observed.append(PrintedLine(self._kernel.now / SECOND, name, self._decode(line)))
        if self._watch:
            self._watch.add_line(name, scrub(self._decode(line)))
        if not self._kernel.full:
            return
        if self._lines <= LINES_MAX:
            self._kernel.transport(name, OUTPUT, format_for_trace(self._decode(line)))
        elif self._lines == LINES_MAX + 1:
            self._kernel.transport(name, OUTPUT, f"(output after {LINES_MAX:,} lines was not recorded)")

    def _decode(self, line: bytes) -> str:
        text = click.unstyle(line.decode(errors="backslashreplace")).rstrip()
        return FIXED_FOLDER.sub("", text).replace(str(self._folder), f"/{self._folder.name}")
