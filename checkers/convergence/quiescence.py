"""Validation of the quiescence that a history declares, by phases or by marking reads as final.

Phases are events of the process "phases", in the order `heal`, `quiet`, `final`. Verdicts on the final state require
all three. No faults are injected after `heal`, no updates are invoked after `quiet`, and reads after `final` are final.
A permanent crash (`forsake`) does not count as a fault after the heal, and that node needs no final read.

A history without a final phase is quiescent during its marked reads. What they do not cover is reported in the
verdict's coverage (see `uncovered.py`).
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from dataclasses import dataclass
from typing import Final

from ...histories.event import Event, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import identity
from ..grouping import by_key
from ..runs.notes import milliseconds
from ..runs.timeline import Timeline
from ..verdict import RunChecker, Undecided, Verdict
from .faults import position_of
from .final_reads import FinalReads

DECLARED: Final = ("heal", "quiet", "final")
"""The phases that a history must declare, in this order, before convergence can be checked."""


class Quiescence:
    """The positions of a history's phases, as line indices or timestamps according to the header's order.

    Attributes:
        final_reads: The final reads.
    """

    def __init__(self, history: History) -> None:
        self._timeline = Timeline(Evidence(history))
        self._history, self.final_reads = history, FinalReads(history)
        phases = self._timeline.phases.items()
        self._phase_positions = {phase: self._place(event.index, event.time) for phase, event in phases}

    @property
    def places(self) -> tuple[int, int, int]:
        """The positions of heal, quiet and final, which must all be declared."""
        heal, quiet, final = (self._phase_positions[phase] for phase in DECLARED)
        return heal, quiet, final

    def _place(self, index: int, time: int | None) -> int:
        return position_of(self._history, index, time)

    def _began(self, operation: Operation) -> int:
        return self._place(operation.invocation, operation.invoked_ns)

    @property
    def is_marked(self) -> bool:
        """Whether quiescence is declared by marked reads, and not by phases."""
        return not self.final_reads.has_phase and self.final_reads.has_marks

    def is_final(self, operation: Operation) -> bool:
        """Return whether a read is final."""
        return operation in self.final_reads

    def binds(self, read: Operation, final: Operation) -> bool:
        """Return whether `final` must reflect a late update that `read` returned. Final reads may differ in those."""
        return read.precedes(final) and not self.is_final(read)

    def successful_finals(self, reads: Sequence[Operation]) -> dict[Hashable, list[Operation]]:
        """Return the final reads that succeeded and carry information, by key."""
        is_null_informative = self._history.header.nil_read == "absent"
        finals = (each for each in reads if each.outcome is Kind.OK and self.is_final(each))
        return by_key(each for each in finals if each.result is not None or is_null_informative)

    def late_updates(self, reads: Sequence[Operation], updates: Sequence[Operation]) -> list[Operation]:
        """Return the updates that were still running, or not yet invoked, when the first final read of their key began."""
        finals = (each for each in reversed(reads) if each.outcome is Kind.OK and self.is_final(each))
        first = {identity(each.key): self._began(each) for each in finals}
        return [
            each
            for each in updates
            if each.outcome is not Kind.FAIL
            and (began := first.get(identity(each.key))) is not None
            and (each.completion is None or self._place(each.completion, each.completed_ns) > began)
        ]

    def why_not_quiescent(self, updates: Sequence[Operation]) -> str:
        """Return why the system was not quiescent during the final reads, or "" if it was."""
        if self.is_marked:
            return ""
        if not self._phase_positions:
            return f"there are no final reads: {self.final_reads.advice}"
        return self.why_phases_do_not_hold(updates)

    def why_phases_do_not_hold(self, updates: Sequence[Operation]) -> str:
        """Return why the phases do not declare a quiescence that holds, or "" if they do."""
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
        """Return why some replica's final state is unknown (a failed or missing final read), or "" if all are known.

        With marked reads, such replicas are reported in the coverage instead, where the user can accept them.
        """
        if self.is_marked:
            return ""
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
