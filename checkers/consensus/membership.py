"""Bounded liveness of membership changes and of transfers of leadership."""

from __future__ import annotations

from typing import ClassVar

from ...histories.event import BALANCER, GIVEN_UP, OPERATOR, Kind
from ...histories.evidence import Evidence
from ..runs.deadline import METHOD, BoundedLiveness
from ..runs.notes import milliseconds
from ..runs.timeline import Timeline
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict


class ChangesComplete(BoundedLiveness):
    """Checks that the operator's last request succeeds within the bound, from the heal or from its previous success.

    The operator requests one change at a time and repeats it until it succeeds, so the bound must allow for many attempts.
    """

    name: ClassVar[str] = "changes-complete"
    process: ClassVar[str] = OPERATOR

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted if a change is still pending after the deadline, or Undecided if the run ended before it."""
        timeline, events = Timeline(evidence), list(evidence.history.of(self.process))
        if (vacuous := self.check_preconditions(timeline)) is not None:
            return vacuous
        endings = [event for event in events if event.kind is Kind.OK or event.error == GIVEN_UP]
        if events[-1:] != endings[-1:]:
            deadline = self.deadline(evidence, max([timeline.heal_ns or 0, *(event.time or 0 for event in endings)]))
            return deadline.missing(f"a successful {events[-1].action} of {events[-1].value}")
        if successes := sum(event.kind is Kind.OK for event in endings):
            return Upheld(checker=self.name, method=METHOD, operations=successes)
        return Undecided("nothing to check: no change was requested", is_vacuous=True, checker=self.name)


class TransfersComplete(ChangesComplete):
    """Checks the same for the balancer, which insists on a transfer after the heal only if its target is a live member.

    If the nodes note their elections, a target that confirms a transfer must also have won one.
    """

    name: ClassVar[str] = "transfers-complete"
    process: ClassVar[str] = BALANCER

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted if a transfer is confirmed falsely, or is still pending after the deadline."""
        elections = evidence.trace.of_kind("leads")
        for event in evidence.history.of(self.process) if elections else ():
            at_ns = event.time or 0
            if event.kind is Kind.OK and not any(note.node == event.value and note.time <= at_ns for note in elections):
                text = f"{event.value} confirmed a transfer at {milliseconds(at_ns)}, but had never been elected."
                return Refuted(Anomaly("false-transfer", (text,)), checker=self.name)
        return super().__call__(evidence)
