"""What tables say about the end of an operation, in the words of clients: `OK`, `timeout`, `503`."""

from __future__ import annotations

from typing import Any, Final

from ..event import Kind

_BEGINS: Final = frozenset(
    {"invoke", "invoked", "invocation", "call", "called", "start", "started", "begin", "request", "send"}
)
_OK: Final = frozenset(
    {
        "ok", "okay", "success", "successful", "succeeded", "done", "complete", "completed", "return", "returned", "response",
        "reply", "end", "finish", "finished", "true", "yes", "acknowledged", "ack", "committed",
    }
)  # fmt: skip
_FAIL: Final = frozenset({"fail", "rejected", "refused", "denied"})
_UNKNOWN: Final = frozenset(
    {
        "info", "unknown", "timeout", "timed out", "timedout", "time out", "error", "failed", "failure", "false", "no", "pending",
        "indeterminate", "crashed", "cancelled", "canceled", "aborted", "unavailable", "deadline exceeded",
    }
)  # fmt: skip
"""Nobody knows whether it took effect; that is so of whatever merely went wrong."""
_UNANSWERED: Final = _FAIL | _UNKNOWN - {"false", "no", "unknown", "pending", "info"}


def kind_named(told: Any) -> Kind | None:
    """The kind of an event that calls itself so, or None."""
    word = _plain(told)
    return (
        Kind.INVOKE
        if word in _BEGINS
        else Kind.OK
        if word in _OK
        else outcome_named(told)
        if _is_outcome(word)
        else None
    )


def outcome_named(told: Any) -> Kind:
    """How an operation ended that has this status. What is no usual word may have been anything."""
    word = _plain(told)
    if word in _OK or (word.isdigit() and len(word) == 3 and word[0] == "2"):
        return Kind.OK
    return Kind.FAIL if word in _FAIL else Kind.INFO


def is_unanswered(told: Any) -> bool:
    """Whether this word, where a result is expected, says that there is none."""
    return isinstance(told, str) and _plain(told) in _UNANSWERED


def _is_outcome(word: str) -> bool:
    return word in _FAIL | _UNKNOWN


def _plain(told: Any) -> str:
    return str(told).strip().lower().replace("_", " ").replace("-", " ")
