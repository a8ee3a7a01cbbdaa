"""Coverage of the runs of an object, which decides between upheld and undecided if no run failed."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ...checkers.verdict import Undecided, Upheld
from ...histories.event import Kind, Missing
from ...specs.model import Call, acknowledgements, is_pure, model_name
from .modeled.subject import Subject
from .testbed import CheckedRun


@dataclass
class Coverage:
    """Statistics over the runs of one object.

    Attributes:
        levels: The isolation levels that were checked, or None for linearizability.
        runs, operations: The totals.
        switches: The number of thread switches inside the object.
        succeeded: The actions that succeeded.
        entered: The actions that reached a switch point.
        has_result: Whether some operation returned a value that could have been wrong.
        has_commit: Whether a transaction that writes committed.
        error: The first expected exception.
        external_block: Where a thread blocked outside the scheduler's control.
        undecided_reason: The reason for the first undecided run.
        undecided: The number of undecided runs.
        hanging: The number of those in which threads stayed blocked outside the scheduler's control.
    """

    subject: Subject
    levels: str | None = None
    runs: int = 0
    operations: int = 0
    switches: int = 0
    succeeded: set[str] = field(default_factory=set)
    entered: set[str] = field(default_factory=set)
    has_result: bool = False
    has_commit: bool = False
    error: str = ""
    external_block: str = ""
    undecided_reason: str = ""
    undecided: int = 0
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
                self.succeeded.add(event.action)
                self.has_result = self.has_result or not (isinstance(event.value, Missing) or event.value is None)
                if self.levels and isinstance(event.value, tuple):
                    self.has_commit |= not is_pure(self.subject.model, Call(event.action, None, event.value), None)
        self.error = self.error or execution.first_expected_error
        self.external_block = self.external_block or execution.external_block
        if isinstance(checked.verdict, Undecided):
            self.undecided += 1
            self.hanging += bool(execution.stuck)
            self.undecided_reason = self.undecided_reason or checked.verdict.reason

    def verdict(self, *, threads: int, more: str = "Make more runs: --runs 1000") -> Upheld | Undecided:
        """Return upheld if the runs could have failed. The verdict counts the schedules tried; it is not a proof.

        Args:
            threads: The number of threads that used the object.
            more: The advice if no thread was switched inside the object, or "" if the runs count even then.
        """
        vacuous_reason = "" if self.undecided else self._why_vacuous(threads, more)
        fields: dict[str, Any] = {
            "checker": "stress",
            "model": model_name(self.subject.model),
            "consistency": self.levels or "",
            "method": "switching threads",
            "operations": self.operations,
            "evidence": {"runs": self.runs, "switches": self.switches},
        }
        if vacuous_reason:
            return Undecided(f"nothing was proven: {vacuous_reason}", is_vacuous=True, **fields)
        if self.undecided:  # they may be exactly the runs that fail
            notes = (f"{self.undecided} of {self.runs} runs could not be checked",)
            return Undecided(self.undecided_reason, notes=notes, **fields)
        return Upheld(notes=tuple(self._notes()), **fields)

    def _why_vacuous(self, threads: int, more: str) -> str:
        """Return the reason why these runs prove nothing, with advice, or ""."""
        name, writes = self.subject.name, acknowledgements(self.subject.model)
        error_suffix = f"; the first error: {self.error}" if self.error else ""
        if not self.runs:
            return "no run was made. Set the number of runs: --runs 1000"
        if not self.succeeded:
            return f"no operation of {name} succeeded{error_suffix}. Pass a factory for a working object, or adapt it with --invoke"
        if not self.has_result:
            reads = " or ".join(action for action in self.subject.actions if action not in writes)
            return f"{name} never returned a result that could be wrong{error_suffix}. Name a method that reads its state: --call {reads}=METHOD"
        if not self.succeeded.intersection(writes) and writes.keys() & set(self.subject.actions):
            changes = " or ".join(action for action in self.subject.actions if action in writes)
            return f"nothing ever changed {name}: no {changes} succeeded{error_suffix}. Pass a factory for a working object, or adapt it with --invoke"
        if self.levels and not self.has_commit:
            return f"no transaction that writes committed{error_suffix}. Pass a factory for a working object"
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
        in_c_only = sorted((self.succeeded & self.subject.in_c) - self.entered)
        if in_c_only:
            notes.append(
                f"no thread can be switched inside {' and '.join(in_c_only)}: that part of {self.subject.name} is written in C"
            )
        if self.external_block:
            notes.append(
                f"not all runs were controlled: a thread blocked outside the scheduler's control, {self.external_block}"
            )
        return notes
