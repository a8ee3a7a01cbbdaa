"""Sets aside the runs in which a fault kept upheld itself from forming the cluster."""

from __future__ import annotations

from ...checkers.runs.timeline import FOREVER, Timeline
from ...checkers.verdict import Refuted, Undecided, Verdict
from ...harness.services.startup import NOT_READY, STAGE
from ...histories.evidence import Evidence


def check_setup(evidence: Evidence) -> Undecided | None:
    """Return a vacuous verdict if a fault began before `setup` returned, since it may have done only half its work."""
    if _has_fault_before("setup", evidence):
        return Undecided("a fault began before `setup` had returned", is_vacuous=True)
    return None


def unless_unsent(verdict: Verdict, evidence: Evidence) -> Verdict:
    """Return the verdict, unless it refutes the service with calls that were held back, because a fault delayed `ready`."""
    if isinstance(verdict, Refuted) and _has_fault_before("ready", evidence):
        operations = verdict.anomaly.operations or evidence.history.operations
        if any(str(each.error).startswith(NOT_READY) for each in operations):
            return Undecided("a fault began before the servers were ready", is_vacuous=True)
    return verdict


def _has_fault_before(stage: str, evidence: Evidence) -> bool:
    times_ns = {note.facts: note.time for note in evidence.diagnostics if note.kind == STAGE}
    if (stage, False) not in times_ns:
        return False
    passed_ns = times_ns.get((stage, True), FOREVER)
    return any(fault.time.begin_ns <= passed_ns for fault in Timeline(evidence).faults)
