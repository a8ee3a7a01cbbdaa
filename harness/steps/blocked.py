"""Lists where the goroutines of Go nodes are blocked at the end of a run, to explain a refuted liveness claim.

The list is evidence for a failure that a checker has found, and never a failure by itself: correct code may wait long.
"""

from __future__ import annotations

from typing import Final

from ...checkers.runs.notes import milliseconds
from ...checkers.verdict import Refuted
from ...histories.errors import UpheldError
from ...histories.text import counted
from ..programs.bridge.inspection import Wait, Waits
from ..programs.go.tracebacks import Goroutine, Stack, select_users
from ..simulator.program_nodes import find_goroutine_connection
from ..simulator.run import Run, run_plan
from ..system import System
from .selection import is_liveness

EVENTS_PER_PERIOD: Final = 10_000
"""The samples of a run are one step further apart for each this many events, which bounds their cost."""
PLACES_MAX: Final = 5
FRAMES_MAX: Final = 3

LOCK: Final = "a lock"
REPLY: Final = "a reply"
AWAITED: Final = {
    "Mutex.": LOCK,
    "chan send": "room in a channel",
    "chan receive": "a channel",
    "select": "a select",
    "sync.Cond": "a condition",
    "sync.WaitGroup": "a WaitGroup",
}
"""What a goroutine waits for, by a part of its state. One that sleeps is not blocked."""


def describe_blocked(run: Run, system: System, verdict: Refuted) -> list[str]:
    """Return the lines to add to the explanation of a verdict. This costs a run if there are any."""
    connection = find_goroutine_connection(system.variant(run.plan.variant, run.plan.mutants))
    if connection is None or not is_liveness(verdict.anomaly.kind, verdict.evidence):
        return []
    events = run.event_count
    waits = Waits(period=1 + events // EVENTS_PER_PERIOD)
    try:
        with connection.inspecting(waits):
            repeated = run_plan(run.plan, system, events_max=events if run.is_cut_off else None)
    except UpheldError:  # an error in the rerun must not hide the failure
        return []
    return format_waits(waits.final) if repeated.digest == run.digest else []


def format_waits(waits: list[Wait]) -> list[str]:
    """Return a heading and a line for each place in the user's code, or no lines if nothing waits there."""
    places: dict[tuple[str, Stack], list[Wait]] = {}
    for wait in sorted(waits, key=_rank):
        awaited, frames = _find_awaited(wait.goroutine), select_users(wait.goroutine.stack)
        if awaited and frames:
            places.setdefault((awaited, frames[:FRAMES_MAX]), []).append(wait)
    if not places:
        return []
    lines = ["Goroutines that are blocked at the end, the longest waits for a lock first:"]
    for (awaited, frames), (first, *others) in list(places.items())[:PLACES_MAX]:
        calls = " < ".join(f"{each.name} {each.file.rpartition('/')[2]}:{each.line}" for each in frames)
        more = f" (and {counted(len(others), 'other')})" if others else ""
        lines.append(f"  {first.node} waits for {awaited} since {milliseconds(first.since_ns)}: {calls}{more}")
    if len(places) > PLACES_MAX:
        lines.append(f"  ... and {counted(len(places) - PLACES_MAX, 'more place')}")
    return lines


def _find_awaited(goroutine: Goroutine) -> str:
    """Return what a goroutine is blocked on, or "" if it sleeps or waits for the node's next event."""
    functions = {frame.function for frame in goroutine.stack}
    if "upheld/sim.Receive" in functions:
        return ""
    if "upheld/sim.Call" in functions:
        return REPLY
    return next((awaited for part, awaited in AWAITED.items() if part in goroutine.state), "")


def _rank(wait: Wait) -> tuple[bool, int, int]:
    """Of two waits that one sample found, the one with more calls on its stack is more likely to hold a lock."""
    return _find_awaited(wait.goroutine) != LOCK, wait.since_ns, -len(select_users(wait.goroutine.stack))
