"""A progress line on standard error for slow commands."""

from __future__ import annotations

import sys
from collections.abc import Callable
from threading import Event, Thread
from time import monotonic
from types import TracebackType
from typing import Final, Self
lazy from shutil import get_terminal_size

from ..histories.masking import redact

INITIAL_DELAY_S: Final = 2.0
"""Delay before the first progress line; faster commands print none."""

PERIOD_S: Final = {True: 0.5, False: 15.0}
"""Interval between updates, by whether standard error is a terminal."""


class ProgressLine:
    """Shows progress after two seconds: one updating line on a terminal, or periodic lines in a log.

    Assign the message to `text`. A background thread prints it, so a search in native code does not have to.

    If a debugger may share the terminal, pass `is_advancing`. The lines are then those of a log, and are printed only
    while it returns True.
    """

    def __init__(self, text: str, *, silent: bool = False, is_advancing: Callable[[], bool] | None = None) -> None:
        self.text = text
        self._is_advancing = is_advancing
        self._silent = silent
        self._started = monotonic()
        self._stopped = Event()
        self._has_printed = False
        self._thread = Thread(target=self._print_periodically, name="upheld-progress", daemon=True)

    def __enter__(self) -> Self:
        if not self._silent:
            self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._stopped.set()
        if not self._silent:
            self._thread.join()
        self.clear()

    def clear(self) -> None:
        """Erase the line from the terminal, so that other output can take its place."""
        if self._has_printed and sys.stderr.isatty():
            sys.stderr.write("\r\x1b[K")
            sys.stderr.flush()

    def _print_periodically(self) -> None:
        terminal = sys.stderr.isatty() and self._is_advancing is None
        wait = INITIAL_DELAY_S
        while not self._stopped.wait(wait):
            if self._is_advancing and not self._is_advancing():
                continue
            wait = PERIOD_S[terminal]
            line = f"{redact(self.text)} ... {monotonic() - self._started:.0f} s"
            sys.stderr.write(f"\r\x1b[K{line[: get_terminal_size().columns - 1]}" if terminal else f"{line}\n")
            sys.stderr.flush()
            self._has_printed = True
