"""A child process that answers each line with a line, and the log of its standard error."""

from __future__ import annotations

import os
import selectors
from io import FileIO
from tempfile import NamedTemporaryFile
from time import sleep
from typing import Final

from ...platforms.pipes import CHUNK_BYTES, create_selector
from ...platforms.watchdog import HangTimer
from .child import Child

GRACE_S: Final = 0.5
"""The time that a process has to exit once its input is closed."""

WAIT_MAX_S: Final = 0.1
"""The longest single wait for output. On Windows, Ctrl-C does not interrupt one."""

ANSWER_BYTES_MAX: Final = 1 << 26
STDERR_BYTES_MAX: Final = 1 << 16
STDERR_LINES_MAX: Final = 20


class Exited(Exception):
    """The process has closed its output. The argument describes its exit."""


class LineProcess(Child):
    """A child process that answers each line with a line."""

    def exchange(self, request: bytes, seconds: float) -> bytes | None:
        """Send `request`, and return the next line of output that is not blank, or None if it hangs for `seconds`."""
        self.write(request)
        if not (self.unsent or self._unread) and self._selector.select(min(seconds, WAIT_MAX_S)):
            chunk = self.output.read(CHUNK_BYTES) or b""
            if chunk.startswith(b"{") and chunk.find(b"\n") == len(chunk) - 1:  # the usual case: one whole line
                return chunk[:-1].removesuffix(b"\r")
            self._unread += chunk
        timer = HangTimer(self.pid)
        while True:
            line, newline, rest = self._unread.lstrip().partition(b"\n")
            if newline or len(line) > ANSWER_BYTES_MAX:
                self._unread = rest
                return bytes(line.removesuffix(b"\r"))
            while not self._receive():
                if timer.elapsed_s() >= seconds:
                    return None
            if timer.elapsed_s() >= seconds + GRACE_S:  # it writes nothing but blank lines
                return None

    def _receive(self) -> bool:
        """Wait for output, and return whether a line may be complete."""
        if self.unsent:
            with create_selector() as selector:
                selector.register(self.input, selectors.EVENT_WRITE)
                selector.select(0.001)
            self.write()
        if not self.wait(0 if self.unsent else WAIT_MAX_S):
            return False
        if (chunk := self.output.read(CHUNK_BYTES)) is None:
            return False
        if not chunk:
            raise Exited(self._describe_exit())
        self._unread += chunk
        return b"\n" in chunk or len(self._unread) > ANSWER_BYTES_MAX

    def surplus(self) -> bytes:
        """Return the output that has arrived and is not part of an answer."""
        self._unread += self.output.read(CHUNK_BYTES) or b""
        return bytes(self._unread.strip())

    def close_input(self) -> None:
        """Let the process read the end of its input, without the part that it has not accepted yet."""
        self.unsent.clear()
        self.input.close()

    def wait_for_exit(self, seconds: float) -> str | None:
        """Discard the output until the process exits. Return how it failed, "" if it did not, or None if it still runs."""
        assert self._process is not None
        timer = HangTimer(self.pid)
        while (status := self._process.poll()) is None:
            if timer.elapsed_s() >= seconds:
                return None
            if self.wait(0.01) and not self.output.read(CHUNK_BYTES):
                sleep(0.001)
        return self._describe_exit() if status else ""


class ErrorLog:
    """A temporary file for standard error, which can be read and emptied while the process writes to `writer`."""

    def __init__(self) -> None:
        def open_temporary(path: str, flags: int) -> int:
            return os.open(path, flags | getattr(os, "O_TEMPORARY", 0))  # Windows shares the file only with this flag

        with NamedTemporaryFile(prefix="upheld-") as file:
            self.writer = FileIO(file.name, "ab", opener=open_temporary)
            self._reader = FileIO(file.name, "rb", opener=open_temporary)

    @property
    def size(self) -> int:
        return self._reader.seek(0, os.SEEK_END)

    def read_tail(self, start: int) -> bytes:
        """Return the end of the file, from the offset `start` at the earliest."""
        self._reader.seek(max(self.size - STDERR_BYTES_MAX, start))
        return self._reader.read(STDERR_BYTES_MAX)

    def read_lines(self, start: int) -> list[str]:
        """Return a few indented lines from the offset `start` on."""
        tail = self.read_tail(start)
        lines = [f"  {line[:300]}" for line in tail.decode(errors="replace").splitlines() if line.strip()]
        if len(lines) > STDERR_LINES_MAX:  # a panic names its cause first, and a Python traceback last
            lines[STDERR_LINES_MAX // 2 : -STDERR_LINES_MAX // 2] = ["  ..."]
        return lines

    def clear(self) -> None:
        self.writer.seek(0)  # on Windows, the process does not append but shares this position
        self.writer.truncate(0)

    def close(self) -> None:
        self.writer.close()
        self._reader.close()


def quote_output(output: bytes) -> str:
    """Return the start of a program's output for a message."""
    return repr(output[:200].decode(errors="replace")) + "..." * (len(output) > 200)
