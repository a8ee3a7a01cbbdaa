"""A log after the mapping's `read`, which can still tell the file and line of each event."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator
from operator import length_hint
from typing import Any, NamedTuple

from ...histories.errors import MalformedHistory, UsageError
from .errors import PASSED_ON, definition_of, located_error
from .lines import Event, Lines, Place
from .provenance import Read, count_consumed, find_failure, find_origin


class PreparedLog(Iterator[Event]):
    """The events that are validated.

    Args:
        events: The events of `lines`, as `read` is to receive them.
        lines: Their origin, or None if it is unknown.
        read: The mapping's method of that name, if it has one.

    Attributes:
        entries: The events so far, if `keep_events` was called.
        unread: The first line that `read` left unread when it ended, or None.
    """

    def __init__(self, events: Iterable[Event], lines: Lines | None = None, read: Read | None = None) -> None:
        self.lines, self._read, self._takes_list = lines, read, isinstance(events, list)
        self.entries: list[Entry] = []
        self.unread: Place | None = None
        self._lines_left = 0
        self._consumed = array("q")  # the lines read before each event; negative if the event is the last of them
        if lines is None or read is None:
            self._events = iter(events)
            return
        self._input = _WatchedList(events) if self._takes_list else events
        try:
            prepared = read(self._input)
        except Exception as error:  # noqa: BLE001  # the user's code may raise anything
            raise blame_line(error, self._read_again, lines)  # noqa: B904  # the cause is set
        if not isinstance(prepared, Iterable):
            problem = UsageError(f"{definition_of(read)}read returned {prepared!r}; it must return or yield events")
            raise located_error(problem, lines.path)
        self._events = self._counted(prepared, lines)

    def __iter__(self) -> Iterator[Event]:  # noqa: PYI034  # a loop is faster without `__next__`
        return self._events

    def __next__(self) -> Event:
        return next(self._events)

    def keep_events(self) -> None:
        """Collect the events in `entries` as they are read. None may have been read yet."""

        def kept(events: Iterator[Event]) -> Iterator[Event]:
            for position, event in enumerate(events):
                self.entries.append(Entry(event, self, position))
                yield event

        self._events = kept(self._events)

    @property
    def lines_dropped(self) -> int:
        """The number of lines so far, less the number of events that `read` made of them."""
        return (
            max(len(self.lines.numbers) - self._lines_left - len(self._consumed), 0) if self.lines and self._read else 0
        )

    def place(self, index: int, event: Event | None = None) -> Place | None:
        """Return the place of the event at `index`, or None if it is unknown.

        If `event` is given, `read` may be called again to find the exact place, so validation must be over.
        """
        if self.lines is None or not self.lines.numbers:
            return None
        if self._read is None:
            return self.lines.place(index)
        consumed = self._consumed[index]
        if consumed < 0 or event is None:
            return self.lines.place(abs(consumed) - 1, is_exact=consumed < 0)
        if self._takes_list and (needed := count_consumed(self._read, self.lines, index, event)):
            return find_origin(self._read, self.lines, needed, index, event)
        return find_origin(self._read_again, self.lines, consumed, index, event)

    def _read_again(self, events: Iterable[Event]) -> Iterable[Event]:
        assert self._read is not None
        return self._read(list(events) if self._takes_list else events)

    def _counted(self, events: Iterable[Event], lines: Lines) -> Iterator[Event]:
        record, numbers = self._consumed.append, lines.numbers
        try:
            for event in events:
                record(-len(numbers) if event is lines.last else len(numbers))
                yield event
        except Exception as error:  # noqa: BLE001  # the user's code may raise anything
            raise blame_line(error, self._read_again, lines)  # noqa: B904  # the cause is set
        if isinstance(self._input, _WatchedList):
            left = min(self._input.count_unread(), len(numbers))
            self.unread, self._lines_left = lines.place(-left) if left else None, left
        else:
            self.unread = lines.next_place()


class _WatchedList(list[Event]):
    """A list that can tell how far it was iterated."""

    def __init__(self, events: Iterable[Event]) -> None:
        super().__init__(events)
        self._iterators: list[Iterator[Event]] = []
        self._is_indexed = False

    def __iter__(self) -> Iterator[Event]:
        self._iterators.append(super().__iter__())
        return self._iterators[-1]

    def __getitem__(self, index: Any) -> Any:
        self._is_indexed = True
        return super().__getitem__(index)

    def count_unread(self) -> int:
        """Return the number of elements that no iteration reached, or 0 if they may have been read in another way."""
        return 0 if self._is_indexed else min(map(length_hint, self._iterators), default=0)


class Entry(NamedTuple):
    """An event with its log and its index in that log."""

    event: Event
    log: PreparedLog
    position: int

    def place(self) -> Place | None:
        """Return the file and line of the event. Validation must be over; see `PreparedLog.place`."""
        return self.log.place(self.position, self.event)


def as_prepared(events: Iterable[Event]) -> PreparedLog:
    """Return `events` as a prepared log, which has no places unless it already was one or comes from a file."""
    if isinstance(events, PreparedLog):
        return events
    return PreparedLog(events, events if isinstance(events, Lines) else None)


def blame_line(error: Exception, read: Read, lines: Lines) -> Exception:
    """Return the error to raise because `read`, a function of a whole log, raised `error`."""
    if isinstance(error, PASSED_ON) or (isinstance(error, MalformedHistory) and error.path):
        return error
    index = find_failure(read, lines, error)
    if index is None:
        return located_error(error, lines.place(-1, is_exact=False) if lines.numbers else lines.path)
    return located_error(error, lines.place(index), next(lines.read_again(index, index + 1)))
