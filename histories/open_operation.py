"""The operation that a `Recorder.operation` block is recording, and the rules that determine its outcome."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from .columnar.matching import READS
from .errors import MalformedHistory, UsageError
from .event import MISSING, Kind, Missing, Process
from .values import Value, freeze


class OpenOperation:
    """An operation in progress, as yielded by `Recorder.operation`.

    Attributes:
        result: Assign the operation's result to this. None is recorded as `null`; MISSING means no result.
        node: The node that received the request. Assign the node that responded, if it differs.
        indeterminate: Whether an earlier attempt may have taken effect, or still may. If so, the outcome cannot be
            `fail`.
    """

    def __init__(
        self,
        definite: tuple[type[BaseException], ...],
        caller: Process,
        process: Process,
        action: str,
        key: Value,
        session: Process | None,
        node: str | None,
    ) -> None:
        self.result: Any = MISSING
        self.node = node
        self.indeterminate = False
        self.caller, self.process, self.action, self.key, self.session = caller, process, action, key, session
        self._definite = definite
        self._outcome: tuple[Kind, str | None] = (Kind.OK, None)

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """Wrap one attempt of a retried operation. An exception that is not definite makes the operation indeterminate."""
        try:
            yield
        except BaseException as error:
            self.indeterminate |= not isinstance(error, self._definite)
            raise

    def fail(self, why: str | None = None) -> None:
        """Mark the operation as having had no effect. Use this if the client returns errors instead of raising them."""
        self._outcome = Kind.FAIL, why

    def info(self, why: str | None = None) -> None:
        """Mark the operation as indeterminate: it may or may not have taken effect."""
        self._outcome = Kind.INFO, why

    def failure(self, error: BaseException) -> Kind:
        """Return the outcome if the operation ends with `error`. An indeterminate operation stays indeterminate."""
        return Kind.FAIL if isinstance(error, self._definite) and not self.indeterminate else Kind.INFO

    def ending(self) -> tuple[Kind, Value | Missing, Value]:
        """Return the kind, result and error of the completion, after the block has exited normally.

        Raises:
            UsageError: An ok read has no result, or the result is not a JSON value.
        """
        kind, why = self._outcome
        if kind is Kind.FAIL and self.indeterminate:
            kind = Kind.INFO
        if kind is not Kind.OK:
            return kind, MISSING, why
        if self.action in READS and isinstance(self.result, Missing):
            raise UsageError(f"this {self.action} has no result; assign operation.result (None if it found nothing)")
        return kind, freeze_for_recording(self.result), None


def describe_exception(error: BaseException) -> str:
    """Format an exception as one line of valid Unicode, with at most 500 characters."""
    text = " ".join(f"{type(error).__name__}: {error}".split()).rstrip(": ")
    return text[:500].encode(errors="replace").decode()


def freeze_for_recording(value: Any) -> Any:
    """Freeze `value` for recording. MISSING is returned unchanged.

    Raises:
        UsageError: It is not a JSON value.
    """
    if isinstance(value, Missing):
        return value
    try:
        return freeze(value)
    except MalformedHistory as problem:
        raise UsageError(f"cannot be recorded: {problem}") from problem
