"""How far validation has come, for progress reports and for the verdict after a timeout."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from .lines import Event
from .prepared import Entry, PreparedLog

REPORT_PERIOD: Final = 64
"""The number of updates between two reports."""


class Progress:
    """The furthest event that validation of the current run has tried.

    Attributes:
        events: The number of events accepted before it.
        activity: What is being done, other than following the log.
    """

    def __init__(self, on_progress: Callable[[str], None] | None = None) -> None:
        self.events, self.activity = 0, ""
        self._on_progress, self._updates = on_progress, 0
        self._entry: tuple[Event, PreparedLog, int] | None = None

    @property
    def entry(self) -> Entry | None:
        return None if self._entry is None else Entry(*self._entry)

    def reach(self, events: int, entry: tuple[Event, PreparedLog, int]) -> None:
        """Record that `entry` is tried after that many events."""
        self.events, self._entry = events, entry
        self._updates += 1
        if self._on_progress and (self._updates < REPORT_PERIOD or not self._updates % REPORT_PERIOD):
            self._report()

    def start(self, activity: str) -> None:
        """Record the start of another phase."""
        self.activity = activity
        self._report()

    def _report(self) -> None:
        if self._on_progress and self._entry:
            _, log, position = self._entry
            place = log.place(position)
            where = f" ({place})" if place and place.is_exact else ""
            self._on_progress(f"event {self.events + 1:,}{where}{self.activity and ', '}{self.activity}")
