"""The recording of a run, and its conversion to the events of a history."""

from __future__ import annotations

from asyncio import CancelledError
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any, Final

from ...histories.event import MISSING, Event, Kind, Process
from ...histories.values import Value
from .control.log import RunLog, Stall
from .control.stuck import Stuck
from .control.workers import Worker
from .plan import ThreadOperation
from .results import ADDRESS, Outcome

NEVER: Final = 1 << 62
"""The completion time of a call that did not end."""

FILL_MIN: Final = 8
"""The number of calls of one method, before the threads start, from which a report shows only the first and last."""


@dataclass(eq=False)
class CallRecord:
    """One operation as it was performed.

    Attributes:
        index: Its position in the plan.
        invoked, completed: Logical times.
        start_us, end_us: The clock at those times.
        readings: The times that it read from the clock.
        outcome: How it ended, or None if it blocked or was cancelled.
        result, value: The returned object, and its form in a history.
        error, where: The exception, and its location as a phrase that starts with a space.
        is_cancelled: Whether its task was cancelled during the call.
        is_interrupted: Whether it then raised CancelledError.
        is_entered: Whether it reached a switch point.
    """

    index: int
    operation: ThreadOperation
    invoked: int = 0
    completed: int = NEVER
    start_us: int = 0
    end_us: int = 0
    readings: list[int] = field(default_factory=list)
    outcome: Outcome | None = None
    result: Any = None
    value: Value = None
    error: BaseException | None = None
    where: str = ""
    is_cancelled: bool = False
    is_interrupted: bool = False
    is_entered: bool = False

    @property
    def worker(self) -> Worker:
        return worker_of(self.operation)

    @property
    def is_blocked(self) -> bool:
        return self.completed == NEVER

    @property
    def has_returned(self) -> bool:
        return self.outcome is not None and not self.outcome.is_raised

    def overlaps(self, stall: Stall) -> bool:
        return self.invoked < stall.at < self.completed

    def has_measured(self, stall: Stall) -> bool:
        return bool(self.readings) and self.readings[0] <= stall.start_us < self.readings[-1]


@dataclass(frozen=True)
class StressRun:
    """The recording of one run.

    Attributes:
        argument: The argument with which the object was created.
        calls: The operations, in the order of their invocations.
        log: The schedule.
        stuck: The position of each worker, if none could continue.
        noun: `thread` or `task`.
        uses_clock: Whether the object read the clock or set a timer.
        calls_clock: Whether it called a function of `time` or `datetime` that reads the clock.
        is_computing: Whether the run ended at the step limit in a loop that may still end.
        broken_invariant: What the invariant did if it failed, which ends the run, or "".
    """

    argument: Value
    calls: Sequence[CallRecord]
    log: RunLog
    stuck: Sequence[Stuck]
    noun: str
    uses_clock: bool
    calls_clock: bool = False
    is_computing: bool = False
    broken_invariant: str = ""

    @property
    def has_overlap(self) -> bool:
        return any(later.invoked < earlier.completed for earlier, later in pairwise(self.calls))

    @property
    def may_have_timed_out(self) -> bool:
        """Whether a timer ended a wait of a task after a stall, or a stalled call ended as if one had."""
        if self.noun != "task":
            return False
        stalled = (call for call in self.calls if any(map(call.overlaps, self.log.stalls)))
        has_raised = any(isinstance(call.error, TimeoutError | CancelledError) for call in stalled)
        return has_raised or self.log.has_timeout_after_stall

    @property
    def folded(self) -> Sequence[CallRecord]:
        """The calls that only fill the object, which a report replaces by one line."""
        fill = []
        for call in self.calls:
            if not (call.operation.first and call.has_returned):
                break
            if call.operation.action != self.calls[0].operation.action:
                break
            fill.append(call)
        return fill[2:-1] if len(fill) >= FILL_MIN else []

    def describe_folded(self) -> str:
        return f"{len(self.folded):,} more calls of {self.calls[0].operation.action}"

    def describe_error(self, call: CallRecord) -> str:
        assert call.error is not None
        return f"{call.worker.name(self.noun)}: {call.operation.action} raises {format_error(call.error)}{call.where}"

    def events(self, completion: Callable[[CallRecord], dict[str, Any]], main: Process | None = None) -> list[Event]:
        """Return the history. After an indeterminate operation, its worker continues as a new process.

        Args:
            completion: Returns the kind, value and error of the completion of a call that was not cancelled.
            main: The process of the main worker, if it is not its number.
        """
        moments = {time: call for call in self.calls for time in (call.invoked, call.completed) if time != NEVER}
        stride = 1 + max((call.operation.thread for call in self.calls), default=0)
        numbers = list(range(stride))
        events: list[Event] = []
        fields: dict[str, Any]
        for time, call in sorted(moments.items()):
            operation = call.operation
            if time == call.invoked:
                fields = {"kind": Kind.INVOKE, "value": MISSING if operation.argument is None else operation.argument}
            else:
                fields = {"kind": Kind.INFO, "error": "cancelled"} if call.outcome is None else completion(call)
            process = numbers[operation.thread] if main is None or operation.is_concurrent else main
            events.append(
                Event(index=len(events), process=process, action=operation.action, key=operation.key, **fields)
            )
            numbers[operation.thread] += stride * (fields["kind"] is Kind.INFO)
        return events


def worker_of(operation: ThreadOperation) -> Worker:
    return Worker(operation.thread, not operation.is_concurrent)


def format_error(error: BaseException) -> str:
    """Format an exception, as in `IndexError: pop from an empty deque`."""
    try:
        message = ADDRESS.sub("", str(error)).encode(errors="backslashreplace").decode()
    except Exception:  # noqa: BLE001  # the user's `__str__` may raise anything
        message = ""
    return f"{type(error).__name__}: {message}".removesuffix(": ")
