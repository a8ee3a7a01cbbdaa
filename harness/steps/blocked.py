"""Lists where the goroutines of Go nodes are blocked at the end of a run, to explain a refuted liveness claim.

The list is evidence for a failure that a checker has found, and never a failure by itself: correct code may wait long.
"""

from __future__ import annotations

from typing import Final, TypeAlias

from ...checkers.runs.notes import milliseconds
from ...checkers.verdict import Refuted
from ...histories.errors import UpheldError
from ...histories.text import counted
from ..programs.bridge.inspection import Wait, Waits
from ..programs.go.deadlocks import LOCK_STATE, select_suspects
from ..programs.go.tracebacks import Goroutine, Stack, select_users
from ..simulator.program_nodes import find_goroutine_connection
from ..simulator.run import Run, run_plan
from ..system import System
from .selection import is_liveness

EVENTS_PER_PERIOD: Final = 10_000
"""The samples of a run are one step further apart for each this many events, which bounds their cost."""
FRAMES_MAX: Final = 3

BLOCKED_HEADING: Final = "Goroutines that are blocked at the end, the longest waits for a lock first:"
"""Saved runs contain this line, and `show` finds the list by it."""

Place: TypeAlias = tuple[str, Stack]
"""What a goroutine waits for, and its innermost calls in the user's code."""

LOCK: Final = "a lock"
REPLY: Final = "a reply"
AWAITED: Final = {
    LOCK_STATE: LOCK,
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
    places = _group_by_place(waits)
    if not places:
        return []
    node = next(iter(places.values()))[0].node
    # Another node may have been idle at the same place for longer, so the suspects use only this node's waits.
    own = _group_by_place([wait for wait in waits if wait.node == node])
    suspects = select_suspects({place: group[0].goroutine.state for place, group in own.items()})
    lines = [_format_place(place, own[place][0], len(places[place])) for place in suspects]
    lines += [_format_place(place, group[0], len(group)) for place, group in places.items() if place not in suspects]
    return [BLOCKED_HEADING, *lines]


def _group_by_place(waits: list[Wait]) -> dict[Place, list[Wait]]:
    places: dict[Place, list[Wait]] = {}
    for wait in sorted(waits, key=_rank):
        awaited, frames = _find_awaited(wait.goroutine), select_users(wait.goroutine.stack)
        if awaited and frames:
            places.setdefault((awaited, frames[:FRAMES_MAX]), []).append(wait)
    return places


def _format_place(place: Place, first: Wait, count: int) -> str:
    awaited, frames = place
    calls = " < ".join(f"{each.name} {each.file.rpartition('/')[2]}:{each.line}" for each in frames)
    more = f" (and {counted(count - 1, 'other')})" if count > 1 else ""
    return f"  {first.node} waits for {awaited} since {milliseconds(first.since_ns)}: {calls}{more}"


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
