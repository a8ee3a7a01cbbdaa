"""One run of a program: a new object, its threads, and the history of what they saw."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from ...histories.errors import UsageError
from ...histories.event import MISSING, Event, Kind, Missing
from ...histories.values import Value
from ...specs.model import Call
from ..guards.garbage import collector_paused
from .plan import Switch, ThreadOperation
from .points import Place, within
from .scheduler import Scheduler
from .subject import Subject
from .thread import Stuck, Thread


@dataclass(frozen=True)
class Raised:
    """An exception that an operation came to.

    Attributes:
        asked: the operation.
        error: the exception.
        where: in which line of the user.
    """

    asked: ThreadOperation
    error: BaseException
    where: str

    def __str__(self) -> str:
        return f"thread {self.asked.thread}: {self.asked.action} raises {described(self.error)}{self.where}"


@dataclass
class StressRun:
    """What came of a run.

    Attributes:
        events: what the threads saw.
        switches, places: who stopped where, as the scheduler has it.
        stuck: where threads were when none of them could go on.
        raised: what went wrong in an operation that does not go wrong when nobody else is there, with its place.
        refused: the first exception that is nothing new; "" where there was none.
        entered: actions in which threads could be switched.
        away: where a thread waited for something that nobody sees.
    """

    events: list[Event] = field(default_factory=list)
    switches: list[Switch] = field(default_factory=list)
    places: list[Place | None] = field(default_factory=list)
    stuck: list[Stuck] = field(default_factory=list)
    raised: list[Raised] = field(default_factory=list)
    refused: str = ""
    entered: set[str] = field(default_factory=set)
    away: str = ""


def execute(subject: Subject, program: Sequence[ThreadOperation], scheduler: Scheduler) -> StressRun:
    """Run a program on a new object; locks have to be `disguised`.

    Raises:
        UsageError: an operation answers what cannot stand in a history.
    """
    run = _Run(subject, scheduler)
    with collector_paused():
        try:
            run.crowd([run.make])
            for is_last in (False, True):
                turns = [(at, asked) for at, asked in enumerate(program) if asked.last is is_last]
                if turns and not scheduler.stuck:
                    count = 1 + max(asked.thread for _, asked in turns)
                    run.crowd([run.body([turn for turn in turns if turn[1].thread == each]) for each in range(count)])
        finally:
            scheduler.close()
    found = run.found
    found.switches, found.places = scheduler.switches, scheduler.places
    found.stuck, found.away = scheduler.stuck, scheduler.away
    return found


class _Run:
    def __init__(self, subject: Subject, scheduler: Scheduler) -> None:
        self.subject, self.scheduler, self.found = subject, scheduler, StressRun()
        self._thing: object = None
        self._problem: BaseException | None = None

    def crowd(self, bodies: Sequence[Callable[[Thread], None]]) -> None:
        """Let all threads do what they have to do."""
        self.scheduler.run(bodies)
        if self._problem is not None:
            raise self._problem

    def make(self, _thread: Thread) -> None:
        """Make the object, under control, since it may start threads of its own."""
        try:
            self._thing = self.subject.make()
        except BaseException as problem:  # noqa: BLE001  # raised where the run was asked for
            self._end_if_over(problem)
            self._problem = problem

    def body(self, turns: Sequence[tuple[int, ThreadOperation]]) -> Callable[[Thread], None]:
        """What one thread does."""

        def body(thread: Thread) -> None:
            for at, asked in turns:
                thread.begin(at)
                if not self._perform(thread, asked):
                    return

        return body

    def _perform(self, thread: Thread, asked: ThreadOperation) -> bool:
        """Perform and record one operation; False when its thread must not go on."""
        call = Call(asked.action, asked.key, asked.argument)
        self._record(asked, Kind.INVOKE, value=MISSING if asked.argument is None else asked.argument)
        try:
            try:
                with thread.watched():
                    result = self.subject.perform(self._thing, call)
            finally:
                if thread.step > 1:  # the first one lies before the operation
                    self.found.entered.add(asked.action)
            answer = self.subject.answer(asked.action, result)
        except UsageError as problem:
            self._problem = problem
            return False
        except BaseException as error:  # noqa: BLE001  # the object's; it is part of what its clients see
            self._end_if_over(error)
            return self._raised(asked, error)
        self._record(asked, Kind.OK, value=answer)
        return True

    def _end_if_over(self, error: BaseException) -> None:
        """When the run is over, this is how its threads end, and nothing that the object did."""
        if self.scheduler.is_closed:
            raise error

    def _raised(self, asked: ThreadOperation, error: BaseException) -> bool:
        place = self.scheduler.points.raised(error)
        raised = Raised(asked, error, f" {within(place)}" if place else "")
        if type(error) in self.subject.refusals.get(asked.action, ()):
            finds = self.subject.finds_nothing(asked.action)
            name = type(error).__name__
            self._record(asked, Kind.OK if finds else Kind.FAIL, value=None if finds else MISSING, error=name)
            self.found.refused = self.found.refused or str(raised)
            return True
        self._record(asked, Kind.INFO, error=described(error))
        self.found.raised.append(raised)
        return False

    def _record(
        self, asked: ThreadOperation, kind: Kind, *, value: Value | Missing = MISSING, error: str | None = None
    ) -> None:
        self.found.events.append(
            Event(
                index=len(self.found.events),
                process=asked.thread,
                kind=kind,
                action=asked.action,
                key=asked.key,
                value=value,
                error=error,
            )
        )


def described(error: BaseException) -> str:
    """`IndexError: pop from an empty deque`."""
    return f"{type(error).__name__}: {error}".removesuffix(": ")
