"""Ends a test early without losing what it has found. Every world uses it in the same way.

    with RunControl(time_limit_s=60) as control:
        with control.stoppable():
            failure = search()
            control.announce_failure(...)
            for failure in shrink(failure): ...
        with control.saving(store):
            save(failure)
        report(failure)

An interrupt or the time limit only ends the `stoppable` block, and an unwritable store only the `saving` block. The
interrupt or the error is raised when the outer block ends, after the result has been reported. After a `stoppable` block,
a signal handler can use `defer_interrupt`, so that saving and reporting are not cut short either.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path
from time import monotonic
from types import TracebackType
from typing import Final, Literal, Self

from ..histories.errors import UpheldError, UsageError
from ..platforms import shell
from .ownership import display_path
from .time_limits import RETRY_S, Stop, TimeUp, time_limit

STOP_REASONS: Final = {"time-limit": "the time limit was reached", "interrupt": "the test was interrupted"}
NOTHING_TO_SHRINK: Final = "the saved plan does not fail with the current code, so there is nothing to shrink"

_CURRENT: Final[ContextVar[RunControl | None]] = ContextVar("control", default=None)


class PreparationStopped(Stop):
    """Ends a build at the time limit. It passes through the loading of the user's code, and becomes `NotStarted`."""


class NotStarted(UpheldError):
    """The time limit was reached before the test began, so its verdict is undecided."""


@dataclass(kw_only=True)
class RunControl:
    """The time limit of a whole test, and the record of why it stopped.

    Attributes:
        time_limit_s: The wall time for the whole test, including shrinking, or None.
        notify: Called with each message that the user should see immediately.
        show_progress: Called with a text that replaces the one on the progress line.
        stopped_by: What ended the test early, or None.
        store_error: Why a run could not be saved, or "".
    """

    time_limit_s: float | None = None
    notify: Callable[[str], None] = lambda _: None
    show_progress: Callable[[str], None] = lambda _: None
    started_s: float = field(default_factory=monotonic)
    stopped_by: Literal["time-limit", "interrupt"] | None = None
    store_error: str = ""
    _phase: Literal["starting", "testing", "reporting"] = field(default="starting", init=False, repr=False)
    _outer: RunControl | None = field(default=None, init=False, repr=False)

    def __enter__(self) -> Self:
        self._outer = _CURRENT.get()
        _CURRENT.set(self)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        _CURRENT.set(self._outer)
        if isinstance(error, PreparationStopped):
            self.stopped_by = "time-limit"
            raise NotStarted(str(error)) from None
        if self.stopped_by == "interrupt" and kind is not KeyboardInterrupt:
            if self.store_error:
                self.notify(self.store_error)
            raise KeyboardInterrupt
        if self.store_error and error is None:
            raise UsageError(self.store_error)

    @property
    def remaining_s(self) -> float | None:
        """The time until the limit, or None if there is none."""
        return None if self.time_limit_s is None else max(self.started_s + self.time_limit_s - monotonic(), 0)

    @staticmethod
    def preparation_limit_s() -> float | None:
        """Return the time left for a build that precedes the current test, or None. Later, `stoppable` ends a build."""
        control = _CURRENT.get()
        if control is None or control._phase != "starting":  # noqa: SLF001  # of this class
            return None
        return control.remaining_s

    @staticmethod
    def notify_current(message: str) -> None:
        """Pass a message to `notify` of the current test, if there is one."""
        if control := _CURRENT.get():
            control.notify(message)

    @property
    def reason(self) -> str:
        """Why the test stopped early, as the reason of an undecided verdict, or ""."""
        return STOP_REASONS.get(self.stopped_by or "", "")

    def should_stop(self) -> bool:
        """Return whether no more work may start. Call it only if there is more work, because it records the stop."""
        if self.stopped_by is None and self.remaining_s == 0:
            self.stopped_by = "time-limit"
        return self.stopped_by is not None

    def defer_interrupt(self) -> bool:
        """Return whether an interrupt may wait, because it is the first and arrives after a `stoppable` block.

        From the first block on, it is recorded either way, since the code under test may catch the exception.
        """
        may_wait = self._phase == "reporting" and self.stopped_by != "interrupt"
        if self._phase != "starting":
            self.stopped_by = "interrupt"
        return may_wait

    @contextmanager
    def stoppable(self, *, enforces_limit: bool = True) -> Iterator[None]:
        """End the block at an interrupt or at the time limit, and record which.

        Args:
            enforces_limit: Whether to interrupt the block at the limit, or at once if the test has already stopped. It
                is interrupted once, so that its cleanup can finish. Pass False for a block that checks `should_stop`
                often enough, or that concludes a stopped test.
        """
        was_interrupted = self.stopped_by == "interrupt"
        try:
            self._phase, remaining_s = "testing", 0 if self.stopped_by else self.remaining_s
            limit_s = remaining_s if enforces_limit else None
            with time_limit(None if limit_s is None else max(limit_s, RETRY_S), repeat_s=0):
                yield
        except TimeUp:
            self.stopped_by = self.stopped_by or "time-limit"
        except KeyboardInterrupt:
            self.stopped_by = "interrupt"
        except UpheldError:
            if was_interrupted or self.stopped_by != "interrupt":
                raise  # otherwise the code under test has caught the interrupt, which explains the error
        finally:
            self._phase = "reporting"

    @contextmanager
    def after_failure(
        self, has_failed: Callable[[], bool] = lambda: True, *, enforces_limit: bool = True
    ) -> Iterator[None]:
        """Like `stoppable`, but once the test `has_failed`, an error only ends the block, so the failure is reported."""
        try:
            with self.stoppable(enforces_limit=enforces_limit):
                yield
        except UpheldError as error:
            if not has_failed():
                raise
            self.notify(f"stopped after the failure: {error}")

    @contextmanager
    def saving(self, store: Path) -> Iterator[None]:
        """End the block if it cannot write to the store, and record why."""
        try:
            yield
        except OSError as error:
            problem = f"{display_path(error.filename)}: {error.strerror}" if error.filename else error.strerror or error
            self.store_error = f"cannot save the run in {store}: {problem}; pass another --store"

    def announce_failure(
        self, subject: str, run: int | str, summary: str, folder: Path | None = None, *, is_shrinking: bool = True
    ) -> None:
        """Report that `subject` was refuted in a run, counted from 1 or described, and whether shrinking starts now."""
        which = run if isinstance(run, str) else f"run {run:,}"
        message = f"{subject} was refuted in {which}: {summary.rstrip(':.')}"
        if is_shrinking:
            message += ". Shrinking"
        if folder:
            message += f"; the run is saved in {display_path(folder)}"
        self.notify(message)

    def suggest_shrinking(self, folder: Path) -> None:
        """Report that the failure in `folder` may not be minimal, with the command that continues to shrink it."""
        self.notify(f"shrinking stopped early; to continue: {shell.join(['upheld', 'shrink', display_path(folder)])}")


def controlling(control: RunControl | None, limit_s: float | None = None) -> AbstractContextManager[RunControl]:
    """Return a context with the caller's control, or else with a new one. `limit_s` shortens its time limit."""
    active = control or RunControl()
    active.time_limit_s = min((each for each in (active.time_limit_s, limit_s) if each is not None), default=None)
    return nullcontext(active) if control else active
