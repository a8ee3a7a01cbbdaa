"""The faults of a failure in a form that survives the removal of operations and of time.

A crash that must fall between two writes to a file needs its trigger, because a fixed time is too coarse. But the count
of a trigger changes with every earlier operation. So it is *armed* when the call during which it fired begins, and
counts only from there.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec.structs import replace

from ..faults.nodes import RESTART, TAKING_DOWN
from ..faults.steps import step_of
from ..plan import Fault, Occurrence
from .failure import Failure, Span
from .faults import list_started_faults

OUTAGES: Final = frozenset({"partition", "pause", *TAKING_DOWN})
"""The faults whose length matters. Others, such as loss, only accompany what happens meanwhile."""


class StartedFault(NamedTuple):
    """A fault that has started.

    Attributes:
        timed: The fault with its start time and its duration.
        armed: The fault with an armed trigger, or `timed` if it has no trigger.
    """

    timed: Fault
    armed: Fault

    @property
    def span(self) -> Span:
        start_ns = self.timed.at_ns or 0
        return Span(start_ns, start_ns + (self.timed.undo_after_ns or 0))

    @property
    def is_crash(self) -> bool:
        """Whether it ends the processes of its nodes once, with or without SIGTERM."""
        return self.timed.fault in {"crash", RESTART}

    @property
    def is_outage(self) -> bool:
        return self.timed.fault in OUTAGES


def list_faults_until(failure: Failure) -> list[StartedFault]:
    """Return the faults that started before the failure."""
    heal_ns = failure.plan.phases.heal_ns
    faults = []
    for at, fault in list_started_faults(failure).items():
        start_ns = fault.at_ns or 0
        if start_ns > failure.at_ns:
            continue
        length_ns = heal_ns - start_ns
        if fault.undo_after_ns is not None:
            length_ns = min(length_ns, fault.undo_after_ns)
        timed = replace(fault, undo_after_ns=length_ns)
        planned = failure.plan.faults[at]
        if planned.on is None:
            faults.append(StartedFault(timed, timed))
            continue
        if step_of(planned):  # it is armed by its call already
            faults.append(StartedFault(timed, planned))
            continue
        counted_ns = failure.run.counted_ns[at]
        armed_ns = _find_cause_ns(failure, counted_ns[-1])
        on = Occurrence(planned.on.node, planned.on.event, sum(each >= armed_ns for each in counted_ns))
        faults.append(StartedFault(timed, replace(planned, on=on, armed_ns=armed_ns, undo_after_ns=length_ns)))
    return faults


def _find_cause_ns(failure: Failure, event_ns: int) -> int:
    """Return the start of the call that probably caused an event, or else the time of the event."""
    pending = [each for each in failure.calls if each.span.overlaps(Span(event_ns, event_ns))]
    causes = [each for each in pending if each.is_needed] or pending
    return causes[-1].span.start_ns if causes else event_ns
