"""The simulator's side of the debugger: tells the machines of a replay when to stop (see `runtime.tracing.debugger`)."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Final, NamedTuple, NoReturn

from ....histories.errors import UsageError
from ..channel import Entry


class DebuggerQuit(UsageError):
    """The user ended the run from the debugger."""

    def __init__(self, message: str = "the replay was ended in the debugger, so it has no verdict") -> None:
        super().__init__(message)


class Stop(NamedTuple):
    """Stop `machine` at its first line of the user's code from `since_ns`, or else when it waits from `until_ns`."""

    machine: str
    since_ns: int
    until_ns: int


@dataclass(kw_only=True)
class DebugSession:
    """Enables `breakpoint()` in runs with a full trace.

    Attributes:
        stop: The place to stop at. It becomes None when a machine has stopped there.
        is_post_mortem: Whether to stop at unhandled exceptions.
    """

    stop: Stop | None = None
    is_post_mortem: bool = False

    @contextmanager
    def active(self) -> Iterator[None]:
        token = SESSION.set(self)
        try:
            yield
        finally:
            SESSION.reset(token)

    def event_for(self, machine: str, now_ns: int, events: tuple[Entry, ...] = ()) -> Entry:
        """Return the event that accompanies the other `events` of a machine."""
        stop = self.stop if self.stop and self.stop.machine == machine else None
        is_due, is_overdue = (now_ns >= stop.since_ns, now_ns >= stop.until_ns) if stop else (False, False)
        is_overdue &= all(each[0] != "accept" for each in events)  # the request may follow at the same time
        return "debug", f"{machine} at {format_time(now_ns)}", is_due, is_overdue, self.is_post_mortem

    def on_stopped(self) -> None:
        self.stop = None

    def on_quit(self) -> NoReturn:
        raise DebuggerQuit


SESSION: Final[ContextVar[DebugSession | None]] = ContextVar("debug_session", default=None)


def format_time(time_ns: int) -> str:
    """Format a time as `1.250000s`. It is rounded down, so that a stop at that time does not miss the event."""
    return f"{time_ns // 10**9}.{time_ns // 1_000 % 10**6:06}s"
