"""Interpretation of the status and action words in tables, such as `OK`, `timeout`, `503` and `fetch`."""

from __future__ import annotations

from typing import Any, Final

from ...event import Kind

_INVOKE: Final = frozenset(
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
"""The statuses of an indeterminate operation. A generic error does not prove that the operation had no effect."""
_FAILURE_WORDS: Final = _FAIL | _UNKNOWN - {"false", "no", "unknown", "pending", "info"}

READ_ACTIONS: Final = frozenset({"read", "get", "r", "load", "fetch", "lookup", "query", "retrieve"})
"""The actions for which an empty result means that nothing was found."""


def parse_kind(status: Any) -> Kind | None:
    """Return the event kind that `status` names, or None."""
    word = _normalize(status)
    return (
        Kind.INVOKE
        if word in _INVOKE
        else Kind.OK
        if word in _OK
        else parse_outcome(status)
        if _is_outcome(word)
        else None
    )


def parse_outcome(status: Any) -> Kind:
    """Return the outcome that `status` names. An unknown word is indeterminate."""
    word = _normalize(status)
    if word in _OK or (word.isdigit() and len(word) == 3 and word[0] == "2"):
        return Kind.OK
    return Kind.FAIL if word in _FAIL else Kind.INFO


def is_failure_word(status: Any) -> bool:
    """Return whether `status`, found in a result column, means that there was no result."""
    return isinstance(status, str) and _normalize(status) in _FAILURE_WORDS


def _is_outcome(word: str) -> bool:
    return word in _FAIL | _UNKNOWN


def _normalize(status: Any) -> str:
    return str(status).strip().lower().replace("_", " ").replace("-", " ")
