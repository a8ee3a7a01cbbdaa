"""The sessions that the checkers of session guarantees see."""

from __future__ import annotations

from msgspec.structs import replace

from ...histories.history import History


def with_sessions_ending_at_timeouts(history: History) -> History:
    """Return the history with one session per process. A client that times out is replaced, and loses its state."""
    return History.of_events((replace(event, session=None) for event in history), header=history.header)
