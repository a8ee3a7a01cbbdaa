"""Refutes a run of a service because of an exception, for `upheld run` and for the suites."""

from __future__ import annotations

from collections.abc import Callable

from ...checkers.verdict import Anomaly, Refuted, Upheld, Verdict
from ...harness.services.debugging import format_time
from ...histories.evidence import Evidence
from ...histories.node_error import NodeError
from ...histories.trace import Note


def find_violation(evidence: Evidence) -> Anomaly | None:
    """Return the anomaly for the first failed assertion or violated invariant, or None."""
    return _find_exception(evidence, lambda error: error.violates)


def check_no_mistakes(evidence: Evidence) -> Verdict:
    """Check that there is no violation, and no unhandled built-in exception other than those that faults cause."""
    operations = len(evidence.history.operations)
    if anomaly := _find_exception(evidence, lambda error: "exception" if error.is_mistake else ""):
        return Refuted(anomaly, checker="no exceptions", operations=operations)
    return Upheld(checker="no exceptions", operations=operations)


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
