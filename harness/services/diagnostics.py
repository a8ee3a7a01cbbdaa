"""Reads what the machines of a run reported to explain a failure; see `Evidence.diagnostics`."""

from __future__ import annotations

from collections import Counter
from typing import Final

from ...histories.event import Operation
from ...histories.evidence import Evidence

ATTEMPTED: Final = "attempted"
"""A connection that goes to no other machine. The facts are its address, and whether something listened there."""

WAITING: Final = "waiting"
"""The facts are the lines at which a machine waited when an operation timed out."""

INVARIANT_CALLED: Final = "invariant-called"
"""The fact is whether the call was skipped, because it would have waited."""

ASSERTION_VANISHED: Final = "assertion-vanished"
"""The fact is the line of a failed assertion that something other than an `except` clause caught, such as C code."""

LINES_MAX: Final = 3

ISOLATION_ADVICE: Final = (
    "The network is simulated, so real servers are unreachable, also on localhost. "
    "Start a stand-in on a node and connect to its name, or test real servers with `upheld live`"
)


def describe_unreachable(evidence: Evidence) -> str:
    """Return a message about the addresses outside the simulation that machines tried, or "" if there are none."""
    attempts = [(note.node, *note.facts) for note in evidence.diagnostics if note.kind == ATTEMPTED]
    reached = {address for _, address, is_reached in attempts if is_reached}
    missed = sorted({str(address) for _, address, _ in attempts if address not in reached})
    return f"Nothing listens at {', '.join(missed[:LINES_MAX])}. {ISOLATION_ADVICE}" if missed else ""


def describe_waiting(operation: Operation, evidence: Evidence) -> list[str]:
    """Return a line for each place where the client and the nodes waited when the operation timed out."""
    client = f"c{operation.session}"
    notes = (each for each in evidence.diagnostics if each.kind == WAITING and each.time == operation.completed_ns)
    places = {each.node: each.facts for each in notes}
    return [
        f"{machine} waits at {place}" + (f" ({count} times)" if count > 1 else "")
        for machine in dict.fromkeys((client, operation.node or client, *evidence.trace.nodes))
        for place, count in Counter(places.get(machine, ())).most_common(LINES_MAX)
    ]
