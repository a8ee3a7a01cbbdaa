"""Validation of the quiescence that a history declares.

Phases are events of the process "phases", in the order `heal`, `quiet`, `final`. Verdicts on the final state require
all three. No faults are injected after `heal`, no updates are invoked after `quiet`, and reads after `final` are final.
A permanent crash (`forsake`) does not count as a fault after the heal, and that node needs no final read.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Final

from ...histories.event import Event, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ..runs.notes import milliseconds
from ..runs.timeline import Timeline
from ..verdict import RunChecker, Undecided, Verdict

DECLARED: Final = ("heal", "quiet", "final")
"""The phases that a history must declare, in this order, before convergence can be checked."""


class Quiescence:
    """The positions of a history's phases, as line indices or timestamps according to the header's order."""

    def __init__(self, history: History) -> None:
        self._timeline = Timeline(Evidence(history))
        self._by_time = history.header.order == "time"
        phases = self._timeline.phases.items()
        self._phase_positions = {phase: self._place(event.index, event.time) for phase, event in phases}

    @property
    def places(self) -> tuple[int, int, int]:
        """The positions of heal, quiet and final, which must all be declared."""
        heal, quiet, final = (self._phase_positions[phase] for phase in DECLARED)
        return heal, quiet, final

    def _place(self, index: int, time: int | None) -> int:
        return time if self._by_time and time is not None else index

    def _began(self, operation: Operation) -> int:
        return self._place(operation.invocation, operation.invoked_ns)

    def is_final(self, operation: Operation) -> bool:
        """Return whether the operation was invoked in the final phase."""
        return "final" in self._phase_positions and self._began(operation) > self._phase_positions["final"]

    def why_not_quiescent(self, updates: Sequence[Operation]) -> str:
        """Return why the system was not quiescent during the final reads, or "" if it was."""
        missing = [phase for phase in DECLARED if phase not in self._phase_positions]
        if missing:
            return f"quiescence is not declared: there is no phase {missing[0]!r}"
        heal, quiet, final = self.places
        if not heal <= quiet <= final:
            return "quiescence is not declared: the phases heal, quiet and final are out of order"
        fault = next((event for event in self._timeline.events if self._is_fault_after(event, heal)), None)
        if fault is not None:
            return f"the declared quiescence does not hold: {fault.action} at event {fault.index} comes after the heal"
        late_update = next((each for each in updates if self._is_late_update(each, quiet, final)), None)
        if late_update is not None:
            return f"the declared quiescence does not hold: {late_update} had not completed when the quiet or final phase began"
        return ""

    def _is_fault_after(self, event: Event, heal: int) -> bool:
        is_fault = event.process == "nemesis" and not event.action.startswith("undo-") and event.action != "forsake"
        return is_fault and self._place(event.index, event.time) > heal

    def _is_late_update(self, update: Operation, quiet: int, final: int) -> bool:
        """Return whether an update was invoked after `quiet` or was still pending at `final`."""
        ended = None if update.completion is None else self._place(update.completion, update.completed_ns)
        return self._began(update) > quiet or ended is None or ended > final

    def why_final_state_unknown(self, reads: Sequence[Operation], updates: Sequence[Operation]) -> str:
        """Return why some replica's final state is unknown (a failed or missing final read), or "" if all are known."""
        finals = [read for read in reads if self.is_final(read)]
        unsuccessful = next((read for read in finals if read.outcome is not Kind.OK), None)
        if unsuccessful is not None:
            return f"{unsuccessful}: a final read did not succeed"
        exempt_or_read = {read.node for read in finals} | self._timeline.permanently_crashed
        unread = next(
            (each for each in (*updates, *reads) if each.node is not None and each.node not in exempt_or_read), None
        )
        return "" if unread is None else f"{unread.node} was not read in the final phase"


@dataclass(frozen=True, kw_only=True)
class AfterSettling:
    """Runs a checker of final reads only if the replicas had `rest_ns` to converge; otherwise returns Undecided.

    The time runs from the heal or the last update's completion, whichever is later, to the final phase.

    Attributes:
        checker: The checker of final reads.
        rest_ns: The bound within which replicas must converge.
        updates: The actions that change state.
    """

    checker: RunChecker
    rest_ns: int
    updates: Collection[str]

    def __call__(self, evidence: Evidence, /) -> Verdict:
        history = evidence.history
        timeline = Timeline(evidence)
        heal, final = timeline.heal_ns, timeline.begin_ns("final")
        if heal is None or final is None:
            return Undecided("quiescence is not declared: the phases heal and final are missing or have no timestamps")
        ends = [each.completed_ns for each in history.operations if each.action in self.updates and each.completed_ns]
        quiet_ns = final - max(heal, *ends, 0)
        if quiet_ns < self.rest_ns:
            return Undecided(
                f"replicas had only {milliseconds(quiet_ns)} to converge; the bound is {milliseconds(self.rest_ns)}"
            )
        return self.checker(evidence)
