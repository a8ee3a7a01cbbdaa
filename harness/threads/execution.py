"""Runs one program: creates a new object, runs its threads, and records the history."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from ...histories.errors import UsageError
from ...histories.event import MISSING, Event, Kind, Missing
from ...histories.values import Value
from ...specs.model import Call
from ..guards.garbage import collector_paused
from .control.points import Place, format_place
from .control.scheduler import Scheduler
from .control.thread import Stuck, Thread
from .modeled.subject import Subject
from .plan import Switch, ThreadOperation


@dataclass(frozen=True)
class Raised:
    """An exception raised by an operation.

    Attributes:
        operation: The operation.
        error: The exception.
        where: The location in the user's code.
    """

    operation: ThreadOperation
    error: BaseException
    where: str

    def __str__(self) -> str:
        return f"thread {self.operation.thread}: {self.operation.action} raises {format_error(self.error)}{self.where}"


@dataclass
class StressRun:
    """The recording of one run.

    Attributes:
        events: The history.
        switches, places: The thread switches and their locations.
        stuck: The position of each thread, if none could continue.
        raised: The exceptions that the operations do not raise in a single thread.
        first_expected_error: The first expected exception, or "".
        entered: The actions that reached a switch point.
        external_block: Where a thread blocked outside the scheduler's control.
    """

    events: list[Event] = field(default_factory=list)
    switches: list[Switch] = field(default_factory=list)
    places: list[Place | None] = field(default_factory=list)
    stuck: list[Stuck] = field(default_factory=list)
    raised: list[Raised] = field(default_factory=list)
    first_expected_error: str = ""
    entered: set[str] = field(default_factory=set)
    external_block: str = ""


def execute(subject: Subject, program: Sequence[ThreadOperation], scheduler: Scheduler) -> StressRun:
    """Run a program on a new object. The locks must be patched (`locks.patch_modules`).

    Raises:
        UsageError: An operation returned a value that a history cannot hold.
    """
    run = _Run(subject, scheduler)
    with collector_paused():
        try:
            run.run_threads([run.make])
            for is_last in (False, True):
                indexed_operations = [
                    (at, operation) for at, operation in enumerate(program) if operation.last is is_last
                ]
                if indexed_operations and not scheduler.stuck:
                    count = 1 + max(operation.thread for _, operation in indexed_operations)
                    run.run_threads(
                        [
                            run.body([entry for entry in indexed_operations if entry[1].thread == each])
                            for each in range(count)
                        ]
                    )
        finally:
            scheduler.close()
    result = run.result
    result.switches, result.places = scheduler.switches, scheduler.places
    result.stuck, result.external_block = scheduler.stuck, scheduler.external_block
    return result


class _Run:
    def __init__(self, subject: Subject, scheduler: Scheduler) -> None:
        self.subject, self.scheduler, self.result = subject, scheduler, StressRun()
        self._instance: object = None
        self._problem: BaseException | None = None

    def run_threads(self, bodies: Sequence[Callable[[Thread], None]]) -> None:
        self.scheduler.run(bodies)
        if self._problem is not None:
            raise self._problem

    def make(self, _thread: Thread) -> None:
        """Create the object under the scheduler, because it may start its own threads."""
        try:
            self._instance = self.subject.make()
        except BaseException as problem:  # noqa: BLE001  # re-raised in the main thread
            self._reraise_if_closed(problem)
            self._problem = problem

    def body(self, indexed_operations: Sequence[tuple[int, ThreadOperation]]) -> Callable[[Thread], None]:
        """Return the function that performs one thread's operations."""

        def body(thread: Thread) -> None:
            for at, operation in indexed_operations:
                thread.begin(at)
                if not self._perform(thread, operation):
                    return

        return body

    def _perform(self, thread: Thread, operation: ThreadOperation) -> bool:
        """Perform and record one operation. Return False if the thread must stop."""
        call = Call(operation.action, operation.key, operation.argument)
        self._record(operation, Kind.INVOKE, value=MISSING if operation.argument is None else operation.argument)
        try:
            try:
                with thread.watched():
                    result = self.subject.perform(self._instance, call)
            finally:
                if thread.step > 1:  # the first switch point precedes the operation
                    self.result.entered.add(operation.action)
            value = self.subject.to_value(operation.action, result)
        except UsageError as problem:
            self._problem = problem
            return False
        except BaseException as error:  # noqa: BLE001  # raised by the object, so it is part of the history
            self._reraise_if_closed(error)
            return self._record_exception(operation, error)
        self._record(operation, Kind.OK, value=value)
        return True

    def _reraise_if_closed(self, error: BaseException) -> None:
        """Re-raise `error` if the run is over: it then comes from stopping the thread, not from the object."""
        if self.scheduler.is_closed:
            raise error

    def _record_exception(self, operation: ThreadOperation, error: BaseException) -> bool:
        place = self.scheduler.points.raised(error)
        raised = Raised(operation, error, f" {format_place(place)}" if place else "")
        is_definite = isinstance(error, self.subject.definite)
        if is_definite or type(error) in self.subject.expected_errors.get(operation.action, ()):
            is_empty_result = not is_definite and self.subject.finds_nothing(operation.action)
            name = type(error).__name__
            self._record(
                operation,
                Kind.OK if is_empty_result else Kind.FAIL,
                value=None if is_empty_result else MISSING,
                error=name,
            )
            self.result.first_expected_error = self.result.first_expected_error or str(raised)
            return True
        self._record(operation, Kind.INFO, error=format_error(error))
        self.result.raised.append(raised)
        return False

    def _record(
        self, operation: ThreadOperation, kind: Kind, *, value: Value | Missing = MISSING, error: str | None = None
    ) -> None:
        self.result.events.append(
            Event(
                index=len(self.result.events),
                process=operation.thread,
                kind=kind,
                action=operation.action,
                key=operation.key,
                value=value,
                error=error,
            )
        )


def format_error(error: BaseException) -> str:
    """Format an exception, as in `IndexError: pop from an empty deque`."""
    return f"{type(error).__name__}: {error}".removesuffix(": ")
