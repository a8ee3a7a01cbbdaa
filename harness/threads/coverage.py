"""What the runs of an object rest on when none of them failed, and whether that proves anything."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ...checkers.verdict import Undecided, Upheld
from ...histories.event import Kind, Missing
from ...specs.model import acknowledgements, model_name
from .subject import Subject
from .testbed import JudgedRun


@dataclass
class Coverage:
    """What was seen in runs of an object.

    Attributes:
        subject: the object.
        runs, operations: how many there were.
        switches: how often a thread was switched inside of the object.
        done: actions that succeeded.
        entered: actions in which a thread could be switched.
        is_answered: something was answered that could have been wrong.
        error: the first one with which an operation refused.
        away: where a thread waited for something that nobody sees.
        doubt: why the first run that nobody could judge was not judged.
        open: how many there were of these.
        hanging: in how many of them threads waited for something that nobody sees, until nobody waited for them.
    """

    subject: Subject
    runs: int = 0
    operations: int = 0
    switches: int = 0
    done: set[str] = field(default_factory=set)
    entered: set[str] = field(default_factory=set)
    is_answered: bool = False
    error: str = ""
    away: str = ""
    doubt: str = ""
    open: int = 0
    hanging: int = 0

    def add(self, seen: JudgedRun) -> None:
        """Take a run that did not fail into account."""
        execution = seen.execution
        self.runs += 1
        self.operations += len(seen.plan.operations)
        self.switches += sum(place is not None for place in execution.places)
        self.entered |= execution.entered
        for event in execution.events:
            if event.kind is Kind.OK and event.error is None:
                self.done.add(event.action)
                self.is_answered = self.is_answered or not (isinstance(event.value, Missing) or event.value is None)
        self.error = self.error or execution.refused
        self.away = self.away or execution.away
        if isinstance(seen.verdict, Undecided):
            self.open += 1
            self.hanging += bool(execution.stuck)
            self.doubt = self.doubt or seen.verdict.reason

    def verdict(self, *, threads: int, more: str = "Make more runs: --runs 1000") -> Upheld | Undecided:
        """Upheld where something could have gone wrong. That no schedule fails is not said; how many were tried is.

        Args:
            threads: how many used the object.
            more: what to do where none of them was switched inside of it; "" where that proves something even so.
        """
        nothing = "" if self.hanging else self._nothing(threads, more)
        told: dict[str, Any] = {
            "checker": "stress",
            "model": model_name(self.subject.model),
            "method": "switching threads",
            "operations": self.operations,
            "evidence": {"runs": self.runs, "switches": self.switches},
        }
        if nothing or self.hanging or (self.open and self.open == self.runs):
            return Undecided(
                f"nothing was proven: {nothing}" if nothing else self.doubt, is_vacuous=bool(nothing), **told
            )
        return Upheld(notes=tuple(self._notes()), **told)

    def _nothing(self, threads: int, more: str) -> str:
        """Why these runs prove nothing, and what to do; "" where they prove something."""
        name, told = self.subject.name, acknowledgements(self.subject.model)
        first = f"; the first error: {self.error}" if self.error else ""
        if not self.runs:
            return "no run was made. Say how many: --runs 1000"
        if not self.done:
            return f"no operation of {name} succeeded{first}. Make one that works, or translate with --invoke"
        if not self.is_answered:
            asked = " or ".join(action for action in self.subject.actions if action not in told)
            return f"{name} never answered anything that could be wrong{first}. Name what tells what it holds: --call {asked}=METHOD"
        if not self.done.intersection(told) and told.keys() & set(self.subject.actions):
            changes = " or ".join(action for action in self.subject.actions if action in told)
            return f"nothing ever changed {name}: no {changes} succeeded{first}. Make one that works, or translate with --invoke"
        if not more:
            return ""
        if threads == 1:
            return "one thread used the object alone. Let more of them share it: --threads 3"
        if not self.entered:
            return (
                f"no thread can be switched inside of {name}: what it does is written in C, or touches nothing that threads "
                "share. Put your own code to the test that uses it"
            )
        if not self.switches:
            return f"no thread was switched inside of {name}. {more}"
        return ""

    def _notes(self) -> list[str]:
        notes = []
        outside = sorted((self.done & self.subject.in_c) - self.entered)
        if outside:
            notes.append(
                f"no thread can be switched inside of {' and '.join(outside)}: what {self.subject.name} does there is written in C"
            )
        if self.away:
            notes.append(f"not all runs were controlled: a thread waited for what nobody can see, {self.away}")
        if self.open:
            notes.append(f"{self.open} of {self.runs} runs could not be judged: {self.doubt}")
        return notes
