"""Explanations that list the adapter calls of a run, from which a failure can be reproduced without upheld."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Final

from ....checkers.crdt.black_box.explain import show
from ....checkers.verdict import Anomaly, Refuted, RunChecker, Verdict
from ....histories.coverage import CoverageEntry
from ....histories.evidence import Evidence
from ....histories.trace import Note, Trace
from ..exceptions import CAUGHT
from .profile import Profile
from .program import error_details
from .ties import describe_slowdown

STEP: Final = re.compile(r"<n\d+#\d+>")
"""The placeholder `Snapshot.step`."""

CALLS_MAX: Final = 60
"""The number of calls that are listed. Only a run that was not shrunk has more."""

CALL_WIDTH_MAX: Final = 44
"""The width up to which calls are padded, so that the values after them are aligned."""


@dataclass(frozen=True)
class WithCalls:
    """A checker whose explanations list the calls up to the anomaly, in place of their indented lines.

    Attributes:
        checker: The checker.
        profile: The adapter.
        advice: A last line for explanations, about an attribute that turns the claim off.
    """

    checker: RunChecker
    profile: Profile
    advice: str = ""

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the checker's verdict. Its coverage lists the library's exceptions, unless the anomaly is one."""
        verdict = self.checker(evidence)
        raised = map(_exception_entry, evidence.trace.of_kind("raised"))
        if not isinstance(verdict, Refuted):
            return replace(verdict, coverage=verdict.coverage.with_entries(raised))
        anomaly, notes = verdict.anomaly, notes_until(evidence.trace, verdict.anomaly)
        calls = _Calls(notes)
        headline, *rest = (calls.with_numbers(line) for line in anomaly.explanation if not line.startswith("  "))
        if anomaly.kind.startswith("exception-in-"):
            rest += error_details(self.profile.adapter)
        else:
            verdict = replace(verdict, coverage=verdict.coverage.with_entries(raised))
        lines = (headline, *calls.lines(), *rest, *describe_slowdown(evidence), *filter(None, [self.advice]))
        return replace(verdict, anomaly=Anomaly(anomaly.kind, lines, anomaly.operations, facts=anomaly.facts))


def _exception_entry(note: Note) -> CoverageEntry:
    name, reason = f"{note.fact('type')} in `{note.fact('method')}`", f"first at {note.node}: {note.fact('error')}"
    return CoverageEntry(kind="exception", name=name, treatment="interpreted", count=1, reason=reason, code=CAUGHT)


def notes_until(trace: Trace, anomaly: Anomaly) -> list[Note]:
    """Return the notes up to the anomaly's last note or operation, with the value of the step that it is in."""
    end_ns = max((operation.completed_ns or 0 for operation in anomaly.operations), default=-1)
    facts = set(map(id, anomaly.facts))
    last = max((at for at, note in enumerate(trace) if id(note) in facts or note.time <= end_ns), default=len(trace))
    return [*trace[: last + 1], *(note for note in trace[last + 1 : last + 2] if note.kind == "value")]


class _Calls:
    """The numbered steps of a run. Each has a node, its calls and their result.

    The creation of a replica is left out, unless it is the only kind of step or its id is not its node's number.
    """

    def __init__(self, notes: list[Note]) -> None:
        self._numbers: dict[str, int] = {}
        self._steps: list[list[str]] = []
        hides_creation = any(note.kind in {"edited", "raised"} for note in notes)
        is_hidden = False
        for note in notes:
            if note.kind == "called":
                if is_hidden := hides_creation and note.fact("call") == f"create({note.node.removeprefix('n')})":
                    continue
                self._steps.append([note.node, self.with_numbers(str(note.fact("call"))), ""])
                self._numbers[str(note.fact("step"))] = len(self._steps)
            elif note.kind == "value" and not is_hidden:
                self._steps[-1][2] = f"-> {show(note.fact('value'))}"
            elif note.kind == "raised":
                self._steps.append([note.node, self.with_numbers(str(note.fact("call"))), f"-> {note.fact('type')}"])

    def with_numbers(self, text: str) -> str:
        """Replace the placeholders for steps with their numbers."""
        return STEP.sub(lambda found: f"row {self._numbers[found[0]]}" if found[0] in self._numbers else "create", text)

    def lines(self) -> Iterator[str]:
        """Yield one line for each step."""
        omitted = max(0, len(self._steps) - CALLS_MAX)
        if omitted:
            yield f"  ({omitted} earlier row{' is' if omitted == 1 else 's are'} not shown)"
        width = min(CALL_WIDTH_MAX, max((len(call) for _, call, _ in self._steps), default=0))
        for number, (node, call, result) in enumerate(self._steps[omitted:], omitted + 1):
            yield f"  {number:>{len(str(len(self._steps)))}}. {node}  {call:<{width}}  {result}".rstrip()
