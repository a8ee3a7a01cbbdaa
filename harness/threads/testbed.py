"""One object under test: it is used alone, then by threads; what fails is made small, and shown again."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Undecided
from ...histories.errors import UsageError
from ...histories.event import Event, Kind, Missing
from .execution import Raised, StressRun, described, execute
from .plan import Script, StressPlan, Switch, ThreadOperation, rehearsals, script_of, thread_name
from .points import Points
from .scheduler import Scheduler
from .shrink import minimal
from .subject import Subject
from .surroundings import Surroundings
from .verdicts import check

MISTAKES: Final = (TypeError, AttributeError, NameError, ImportError, NotImplementedError)
"""Exceptions that are no answer of an object."""

REPLAYS: Final = 3
"""So often a plan is run to see a failure again."""


class JudgedRun(NamedTuple):
    """A run, and what is wrong with it.

    Attributes:
        plan: with all switches, and where they were.
        execution: what happened.
        verdict: what is wrong with it; None: nothing.
    """

    plan: StressPlan
    execution: StressRun
    verdict: Refuted | Undecided | None


@dataclass(frozen=True, kw_only=True)
class Testbed:
    """All that a run needs.

    Attributes:
        subject: the object.
        points: where its threads may be switched.
        blank: the plan of a run in which nothing happens.
        surroundings: what outlives a run.
    """

    subject: Subject
    points: Points
    blank: StressPlan
    surroundings: Surroundings

    def run(self, operations: Sequence[ThreadOperation], script: Script, *, is_usual: bool = False) -> JudgedRun:
        """Run these operations, and check what the threads saw; `is_usual` as for a scheduler."""
        execution = self._execute(operations, script, is_usual=is_usual)
        verdict = check(execution, self.subject.model, self.wait_alone)
        plan = replace(self.blank, operations=tuple(operations), switches=tuple(execution.switches))
        return JudgedRun(plan, execution, verdict)

    def _execute(self, operations: Sequence[ThreadOperation], script: Script, *, is_usual: bool = False) -> StressRun:
        self.surroundings.restore()
        return execute(self.subject, operations, Scheduler(script, self.points, is_usual=is_usual))

    def wait_alone(self, held: Sequence[Event], waiting: Sequence[Event]) -> bool:
        """Whether an object in which one thread alone has put some elements lets others wait, too."""
        program = [_again(event, thread=0) for event in held]
        program += [_again(event, thread=at, last=True) for at, event in enumerate(waiting)]
        execution = self._execute(program, lambda *_: None)
        return len(execution.stuck) == len(waiting)

    def rehearse(self) -> JudgedRun:
        """Let one thread use the object alone, and learn by which exceptions it refuses; what fails even so, if anything.

        Raises:
            UsageError: an operation cannot be performed at all, and others can.
        """
        first, *others = rehearsals(self.subject)
        seen = self._rehearsed(first)
        if isinstance(seen.verdict, Refuted):
            return seen
        if isinstance(self._rehearsed(first).verdict, Refuted):
            raise UsageError(
                f"a new {self.subject.name} is not new: it begins with what was done to the one before. Let what makes it "
                "clear what they share, such as a file or a database"
            )
        for program in others:
            seen = self._rehearsed(program)
            if isinstance(seen.verdict, Refuted):
                break
        return seen

    def _rehearsed(self, program: Sequence[ThreadOperation]) -> JudgedRun:
        mistakes: list[Raised] = []
        while True:
            seen = self.run(program, lambda _operation, _step, _threads: None)
            self.subject.working.update(
                event.action for event in seen.execution.events if event.kind is Kind.OK and event.error is None
            )
            raised = next(iter(seen.execution.raised), None)
            if raised is not None and isinstance(raised.error, Exception):
                mistakes += [raised] if isinstance(raised.error, MISTAKES) else []
                self.subject.refusals.setdefault(raised.asked.action, []).append(type(raised.error))
                continue
            wrong = raised or next(iter(mistakes), None)
            if wrong is None or (raised is None and not self.subject.working):
                return seen
            raise UsageError(
                f"{wrong.asked.action} does not work, even when one thread uses the object alone: "
                f"{described(wrong.error)}{wrong.where}. Name another method with --call, or translate with --invoke"
            ) from wrong.error

    def shrink(self, seen: JudgedRun) -> JudgedRun:
        """The same failure, made small; as it was, with a note, where its schedule does not show it again."""
        assert isinstance(seen.verdict, Refuted), "there is no failure to shrink"
        kind, is_usual = seen.verdict.anomaly.kind, self.is_usual(seen)

        def again(plan: StressPlan) -> JudgedRun:
            return self.run(plan.operations, script_of(plan.switches), is_usual=is_usual)

        def fails(plan: StressPlan) -> bool:
            verdict = again(plan).verdict
            return isinstance(verdict, Refuted) and verdict.anomaly.kind == kind

        small = minimal(seen.plan, fails, self.survey)
        for _ in range(REPLAYS):
            shown = again(small)
            if isinstance(shown.verdict, Refuted) and shown.verdict.anomaly.kind == kind:
                return shown
        note = "its schedule does not show it again: what the object does depends on more than on who runs when"
        return noted(seen, note)

    def survey(self, plan: StressPlan) -> list[tuple[int, int]]:
        """Where threads could be switched, by operation and step, when nobody switches them."""
        found: list[tuple[int, int]] = []
        self.run(plan.operations, lambda operation, step, _threads: found.append((operation, step)))
        return found

    def is_usual(self, seen: JudgedRun) -> bool:
        """Whether this interpreter may switch threads by itself wherever they were switched."""
        return all(place is None or self.points.at(place).is_usual for place in seen.execution.places)

    def told(self, seen: JudgedRun) -> JudgedRun:
        """The same, with who ran when at the end of its story."""
        if not isinstance(seen.verdict, Refuted):
            return seen
        stops = zip(seen.plan.switches, seen.execution.places, strict=True)
        switches = tuple(replace(switch, before=self.points.words(place) if place else "") for switch, place in stops)
        anomaly = seen.verdict.anomaly
        anomaly = dataclasses.replace(anomaly, story=(*anomaly.story, *_schedule(seen.plan.operations, switches)))
        verdict = dataclasses.replace(seen.verdict, anomaly=anomaly)
        return seen._replace(plan=replace(seen.plan, switches=switches, anomaly=anomaly.kind), verdict=verdict)


def _again(event: Event, *, thread: int, last: bool = False) -> ThreadOperation:
    """What an invocation asked for, for another run."""
    return ThreadOperation(
        thread, event.action, event.key, None if isinstance(event.value, Missing) else event.value, last
    )


def noted(seen: JudgedRun, note: str) -> JudgedRun:
    """The same failure, with something that a reader should know."""
    assert isinstance(seen.verdict, Refuted), "there is no failure to tell about"
    return seen._replace(verdict=dataclasses.replace(seen.verdict, notes=(*seen.verdict.notes, note)))


def _schedule(operations: Sequence[ThreadOperation], switches: Sequence[Switch]) -> list[str]:
    """Who stopped where, in order."""
    if len({asked.thread for asked in operations}) == 1:
        return []
    if not switches:
        return ["One thread runs at a time, thread 0 first, each until it has to wait or is done."]
    lines = ["One thread runs at a time, thread 0 first, each until it has to wait or is done, except here:"]
    for switch in switches:
        asked = operations[switch.operation] if switch.operation >= 0 else None
        who = thread_name(switch.operation if asked is None else asked.thread)
        does = f"in {asked.action} " if asked else ""
        where = f"{does}at {switch.before}" if switch.before or asked is None else f"before it begins {asked.action}"
        lines.append(f"  {who} stops {where}; {thread_name(switch.to)} runs")
    return lines
