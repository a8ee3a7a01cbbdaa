"""Coverage of the runs of an object, which decides between upheld and undecided if no run failed."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ...checkers.verdict import Undecided, Upheld
from ...histories.event import Kind, Missing
from ...specs.model import acknowledgements, model_name
from .subject import Subject
from .testbed import CheckedRun


@dataclass
class Coverage:
    """Statistics over the runs of one object.

    Attributes:
        runs, operations: The totals.
        switches: The number of thread switches inside the object.
        done: The actions that succeeded.
        entered: The actions that reached a switch point.
        has_result: Whether some operation returned a value that could have been wrong.
        error: The first expected exception.
        away: Where a thread blocked outside the scheduler's control.
        undecided_reason: The reason for the first undecided run.
        open: The number of undecided runs.
        hanging: The number of those in which threads stayed blocked outside the scheduler's control.
    """

    subject: Subject
    runs: int = 0
    operations: int = 0
    switches: int = 0
    done: set[str] = field(default_factory=set)
    entered: set[str] = field(default_factory=set)
    has_result: bool = False
    error: str = ""
    away: str = ""
    undecided_reason: str = ""
    open: int = 0
    hanging: int = 0

    def add(self, checked: CheckedRun) -> None:
        """Add a run that did not fail."""
        execution = checked.execution
        self.runs += 1
        self.operations += len(checked.plan.operations)
        self.switches += sum(place is not None for place in execution.places)
        self.entered |= execution.entered
        for event in execution.events:
            if event.kind is Kind.OK and event.error is None:
                self.done.add(event.action)
                self.has_result = self.has_result or not (isinstance(event.value, Missing) or event.value is None)
        self.error = self.error or execution.refused
        self.away = self.away or execution.away
        if isinstance(checked.verdict, Undecided):
            self.open += 1
            self.hanging += bool(execution.stuck)
            self.undecided_reason = self.undecided_reason or checked.verdict.reason

    def verdict(self, *, threads: int, more: str = "Make more runs: --runs 1000") -> Upheld | Undecided:
        """Return upheld if the runs could have failed. The verdict counts the schedules tried; it is not a proof.

        Args:
            threads: The number of threads that used the object.
            more: The advice if no thread was switched inside the object, or "" if the runs count even then.
        """
        vacuous_reason = "" if self.hanging else self._why_vacuous(threads, more)
        fields: dict[str, Any] = {
            "checker": "stress",
            "model": model_name(self.subject.model),
            "method": "switching threads",
            "operations": self.operations,
            "evidence": {"runs": self.runs, "switches": self.switches},
        }
        if vacuous_reason or self.hanging or (self.open and self.open == self.runs):
            return Undecided(
                f"nothing was proven: {vacuous_reason}" if vacuous_reason else self.undecided_reason,
                is_vacuous=bool(vacuous_reason),
                **fields,
            )
        return Upheld(notes=tuple(self._notes()), **fields)

    def _why_vacuous(self, threads: int, more: str) -> str:
        """Return the reason why these runs prove nothing, with advice, or ""."""
        name, writes = self.subject.name, acknowledgements(self.subject.model)
        first = f"; the first error: {self.error}" if self.error else ""
        if not self.runs:
            return "no run was made. Set the number of runs: --runs 1000"
        if not self.done:
            return f"no operation of {name} succeeded{first}. Pass a factory for a working object, or adapt it with --invoke"
        if not self.has_result:
            reads = " or ".join(action for action in self.subject.actions if action not in writes)
            return f"{name} never returned a result that could be wrong{first}. Name a method that reads its state: --call {reads}=METHOD"
        if not self.done.intersection(writes) and writes.keys() & set(self.subject.actions):
            changes = " or ".join(action for action in self.subject.actions if action in writes)
            return f"nothing ever changed {name}: no {changes} succeeded{first}. Pass a factory for a working object, or adapt it with --invoke"
        if not more:
            return ""
        if threads == 1:
            return "only one thread used the object. Use more threads: --threads 3"
        if not self.entered:
            return (
                f"no thread can be switched inside {name}: it is written in C or accesses no shared "
                "state. Test your own code that uses it"
            )
        if not self.switches:
            return f"no thread was switched inside {name}. {more}"
        return ""

    def _notes(self) -> list[str]:
        notes = []
        outside = sorted((self.done & self.subject.in_c) - self.entered)
        if outside:
            notes.append(
                f"no thread can be switched inside {' and '.join(outside)}: that part of {self.subject.name} is written in C"
            )
        if self.away:
            notes.append(f"not all runs were controlled: a thread blocked outside the scheduler's control, {self.away}")
        if self.open:
            notes.append(f"{self.open} of {self.runs} runs could not be checked: {self.undecided_reason}")
        return notes
