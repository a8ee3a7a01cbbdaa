"""What a search covered, as coverage entries and as the notes that name its gaps on the first screen.

An exhaustive search decides the invariants for the bounds that it was given, so an action that never fired or a state
outside the bounds cannot change its verdict: these are `ignored`, and named in a note. What a simulation did not reach
could change its verdict, and is `unchecked`.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from ...histories.coverage import CoverageEntry
from ...histories.text import counted
from ...specs.protocols.rules import Omissions, Rules
from .result import DEADLOCK, ExplorationResult

__all__ = ["UNUSED_INITIAL_STATES", "UNVISITED", "Remark", "counted", "remarks_on", "remarks_on_skipped"]

UNVISITED: Final = "unvisited"
"""The name of the entry for the states that a simulation did not reach."""

UNUSED_INITIAL_STATES: Final = CoverageEntry(
    kind="state",
    name="initial_states",
    treatment="ignored",
    reason="runs start only from initial(), not from initial_states",
    remedy="to use initial_states(), remove initial() or set `initial = None` in the class",
)

NAMED_GOALS_MAX: Final = 4


class Remark(NamedTuple):
    """A coverage entry, and the note about it, or "" if it needs none."""

    entry: CoverageEntry
    note: str = ""


def remarks_on(rules: Rules, explored: ExplorationResult) -> Iterator[Remark]:
    """Yield the remarks on the actions, the bounds and the deadlocks of a search, and on what the rules omit."""
    yield from _on_omissions(rules.omissions, explored)
    if explored.runs is not None and explored.run is None:
        reason = f"{counted(explored.runs, 'random run')} of up to {counted(max(explored.depth - 1, 0), 'step')} may have missed some states"
        remedy = "raise --runs and --depth, or lower --bounds and omit --simulate"
        yield Remark(CoverageEntry(kind="state", name=UNVISITED, treatment="unchecked", reason=reason, remedy=remedy))
    yield from (_on_action(explored, name, steps) for name, steps in explored.fired.items())
    if explored.cut_off:
        entry = CoverageEntry(
            kind="state",
            name="out-of-bounds",
            treatment="ignored",
            reason="checked against the invariants, but not expanded, because `within` is false",
            count=explored.cut_off,
            remedy="raise --bounds",
        )
        note = f"{counted(explored.cut_off, 'step')} led to states outside the bounds, which were not expanded"
        yield Remark(entry, "" if explored.run else note)
    if explored.deadlock_run is not None or explored.deadlock_mode == "refute":
        yield _on_deadlocks(explored)


def remarks_on_skipped(rules: Rules, *, liveness: bool, refinement: bool, is_simulated: bool) -> Iterator[Remark]:
    """Yield a remark on each property of the protocol that the options leave out."""
    names = list(dict.fromkeys(goal.name for goal in rules.goals))
    remedy = "pass --liveness" + " without --simulate" * is_simulated
    more = f" and {len(names) - NAMED_GOALS_MAX} more" if len(names) > NAMED_GOALS_MAX else ""
    note = f"liveness was not checked ({', '.join(names[:NAMED_GOALS_MAX])}{more}); {remedy}"
    for name in () if liveness else names:
        yield Remark(_skipped(name, "a liveness property that was not checked", remedy), note)
    if liveness and not names:
        reason = "the protocol has no liveness property"
        remedy = "mark one with @eventually"
        yield Remark(_skipped("liveness", reason, remedy), f"--liveness checked nothing: {reason}; {remedy}")
    if rules.abstraction is not None and not refinement:
        remedy = "pass --refinement"
        yield Remark(_skipped("refinement", "not checked", remedy), f"refinement was not checked; {remedy}")


def _skipped(name: str, reason: str, remedy: str) -> CoverageEntry:
    return CoverageEntry(kind="property", name=name, treatment="ignored", reason=reason, remedy=remedy)


def _on_omissions(omissions: Omissions, explored: ExplorationResult) -> Iterator[Remark]:
    def remark(entry: CoverageEntry) -> Remark:
        return Remark(entry, f"{entry.reason}; {entry.remedy}")

    if omissions.has_unused_initial_states:
        yield remark(UNUSED_INITIAL_STATES)
    if (outside := omissions.initial_outside) and explored.run is None:
        reason = f"no run starts from {counted(outside, 'initial state')} for which `within` is false"
        remedy = "check `within`, or raise --bounds"
        yield remark(
            CoverageEntry(
                kind="state",
                name="initial-out-of-bounds",
                treatment="ignored",
                reason=reason,
                count=outside,
                remedy=remedy,
            )
        )
    for name, domain in omissions.empty_invariants.items():
        reason = f"the invariant {name} was not checked, because its domain {domain!r} is empty"
        yield remark(_skipped(name, reason, "raise --bounds"))
    if omissions.has_unmarked_is_final and explored.deadlocks and explored.deadlock_mode != "allow":
        yield remark(_skipped("is_final", "is_final does not declare final states", "mark it with @final_states"))


def _on_action(explored: ExplorationResult, name: str, steps: int) -> Remark:
    if steps and name not in explored.stuttering:
        return Remark(CoverageEntry(kind="action", name=name, treatment="checked", count=steps))
    problem = (
        "never changed the state" if steps else "was never enabled" if explored.runs is None else "was never taken"
    )
    if explored.run is not None or explored.cut_short:
        reason = f"{problem} before the search stopped"
        entry = CoverageEntry(kind="action", name=name, treatment="ignored", reason=reason, count=steps)
        return Remark(entry, "" if steps or explored.run else f"{name} {reason}")
    is_missed = explored.runs is not None and not steps
    entry = CoverageEntry(
        kind="action",
        name=name,
        treatment="unchecked" if is_missed else "ignored",
        reason=problem,
        count=steps,
        remedy="check what it returns"
        if steps
        else f"check its condition, or raise {'--depth' if is_missed else '--bounds'}",
    )
    return Remark(entry, "" if is_missed else f"{name} {problem}")


def _on_deadlocks(explored: ExplorationResult) -> Remark:
    entry = CoverageEntry(kind="state", name=DEADLOCK, treatment="checked", count=explored.deadlocks)
    if explored.deadlock_mode == "refute" or explored.deadlock_run is None:
        return Remark(entry)
    steps = counted(len(explored.deadlock_run.steps), "step")
    remedy = "pass --deadlock to refute it, or declare final states with @final_states"
    is_allowed = explored.deadlock_mode == "allow"
    entry = CoverageEntry(
        kind="state",
        name=DEADLOCK,
        treatment="ignored",
        reason=f"no action is enabled after {steps}{', which --no-deadlock allows' * is_allowed}",
        count=explored.deadlocks,
        remedy="" if is_allowed else remedy,
    )
    note = f"a state after {steps} has no enabled action; --deadlock refutes that"
    return Remark(entry, "" if is_allowed or explored.run else note)
