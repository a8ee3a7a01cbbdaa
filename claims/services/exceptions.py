"""Refutes a run of a service or withholds its pass because of an exception, for `upheld run` and for the suites."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from ...checkers.runs.timeline import Timeline
from ...checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, finding_fields, is_vacuous
from ...harness.services.diagnostics import ABORTED, ASSERTION_VANISHED, PRINTED_ASSERTION, UNDECODED, machine_of
from ...harness.services.processes.debugging import format_time
from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.node_error import VANISHED, NodeError
from ...histories.trace import Note
from .damage import damaged_nodes

ASSERTIONS: Final = "assertions"


def find_violation(evidence: Evidence) -> Anomaly | None:
    """Return the anomaly for the first failed assertion or violated invariant, or None."""
    return _find_exception(evidence, lambda error: error.violates)


def check_no_mistakes(evidence: Evidence) -> Verdict:
    """Check that there is no violation, and no unhandled built-in exception other than those that faults cause."""
    operations = len(evidence.history.operations)
    if anomaly := _find_exception(evidence, lambda error: "exception" if error.is_mistake else ""):
        return Refuted(anomaly, checker="no exceptions", operations=operations)
    return Upheld(checker="no exceptions", operations=operations)


def survived_assertions(evidence: Evidence) -> Iterator[CoverageEntry]:
    """Yield an entry for each assertion or abort that may have been expected. It withholds a pass unless accepted."""
    lines = {note.facts[0] for note in evidence.diagnostics if note.kind == ASSERTION_VANISHED}
    names = {f"an assertion failed at {line}, and C code or a context manager caught it" for line in lines}
    for name in sorted({*names, *_describe_printed_assertions(evidence)}):
        yield CoverageEntry(kind="caveat", name=name, treatment="interpreted", count=1, code=VANISHED)


def check_printed_assertions(evidence: Evidence) -> Undecided | None:
    """Return Undecided if a server survived a failed assertion, or aborted. This is for a run outside a campaign."""
    reason = next(_describe_printed_assertions(evidence), None)
    return None if reason is None else Undecided(reason, checker=ASSERTIONS)


def _describe_printed_assertions(evidence: Evidence) -> Iterator[str]:
    damaged = damaged_nodes(evidence)  # an assertion is one way to detect the damage
    fatal = {error.message for _, error in evidence.raised if error.violates}
    for _, error in evidence.raised:
        if error.type == PRINTED_ASSERTION and error.message not in fatal and error.node not in damaged:
            yield f"{error.location} continued after printing: {error.message}"
    for note in evidence.diagnostics:
        if note.kind == ABORTED:
            yield f"no network error explains the {note.facts[0]}"


def unless_garbled(verdict: Verdict, evidence: Evidence) -> Verdict:
    """Return Undecided in place of a pass if a client could not decode a reply, and no fault explains that."""
    if not (isinstance(verdict, Upheld) or is_vacuous(verdict)):
        return verdict
    senders = {(note.node, note.time): str(note.facts[0]) for note in evidence.diagnostics if note.kind == UNDECODED}
    if not senders or damaged_nodes(evidence):
        return verdict
    timeline = Timeline(evidence)
    for each in evidence.history.operations:
        node = senders.get((machine_of(each), each.completed_ns or 0))
        if node and each.outcome is not Kind.OK and _is_outside_faults(each, node, timeline):
            reason = (
                f"{machine_of(each)} could not decode the reply of {node} to {each.action} "
                f"at {format_time(each.completed_ns or 0)}, outside any fault: {each.error}. "
                "If the reply is valid, fix the client; for a refusal, raise an exception of your own class"
            )
            return Undecided(reason, **finding_fields(verdict))
    return verdict


def _is_outside_faults(operation: Operation, node: str, timeline: Timeline) -> bool:
    """Return whether all nodes were up, no fault was active, and the node that replied was not still starting."""
    invoked_ns = operation.invoked_ns or 0
    periods = [fault.time for fault in timeline.faults]
    periods += [time for times in timeline.down.values() for time in times]
    calm_ns = max((each.end_ns for each in periods if each.begin_ns <= (operation.completed_ns or 0)), default=-1)
    if invoked_ns <= calm_ns:
        return False
    # A node that is starting may answer in another format, such as the error page of a proxy.
    served_ns = [
        each.completed_ns or 0
        for each in timeline.evidence.history.operations
        if each.outcome is Kind.OK and each.node == node and (each.invoked_ns or 0) > calm_ns
    ]
    if served_ns:
        return min(served_ns) <= invoked_ns
    final_ns = timeline.begin_ns("final")
    return final_ns is not None and invoked_ns >= final_ns


def _find_exception(evidence: Evidence, kind_of: Callable[[NodeError], str]) -> Anomaly | None:
    """Return the anomaly for the first exception that has a kind of anomaly."""
    for time_ns, error in evidence.raised:
        if kind := kind_of(error):
            fact = Note(time_ns, error.node, "raised", (error.site, error.message))
            return Anomaly(kind, _explain(error, time_ns), facts=(fact,))
    return None


def _explain(error: NodeError, time_ns: int) -> tuple[str, ...]:
    place = f"on {error.node} at {format_time(time_ns)}"
    raised = f"  {error.site}: {error.message}".removesuffix(": ")
    if error.violates == "invariant":
        return f"The invariant is violated {place}:", raised
    output = ["  Its last output:", *(f"    {line}" for line in error.details)] if error.details else []
    if error.violates == "runtime-check":
        return f"A runtime error ended the server {place}:", raised, *output
    problem = "An assertion failed" if error.violates else "An exception was raised"
    return f"{problem} {place}{error.occasion and ', '}{error.occasion}:", raised, *output
