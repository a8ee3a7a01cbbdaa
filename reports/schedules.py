"""What `upheld exhaust` says, and `upheld replay` of a schedule."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from rich.console import Group, RenderableType
from rich.text import Text

from ..claims.exhaustive.exhaust import Exhausted
from ..claims.results import ClaimResult
from ..claims.verification import Replayed
from ..harness.exhaustive.schedule import Move, ScheduledPlan
from .answers import short_replay, some_names, story_lines
from .exhaustive import assigned
from .findings import by_reason
from .words import Headed, counted, indented, subject, to_type, verdict_word

STEPS_MAX: Final = 16
NOTES_MAX: Final = 3
"""So many are told; a replay has all steps, and `--json` all notes."""


def exhaust_answer(found: Exhausted) -> RenderableType:
    """The verdict with its bounds; of a refutation, the story and the shortest schedule."""
    about = f"about {subject(found.system, found.variant, found.mutants)}"
    refuted = [row for row in found.claims if row.verdict == "refuted"]
    notes = indented(found.notes[:NOTES_MAX])
    within = indented(
        [f"within {assigned(found.bounds)}", *([f"with {assigned(found.settings)}"] if found.settings else [])]
    )
    if not refuted:
        return Group(*_unrefuted(found, about), within, *_limits(found), notes)
    first, *others = refuted
    steps = _steps(found.schedule)
    if len(steps) > STEPS_MAX:
        steps = [f"... {len(steps) - STEPS_MAX + 1} steps, which the replay shows", *steps[1 - STEPS_MAX :]]
    return Group(
        *_refutation(first, f"{about}, after {counted(found.states, 'state')}"),
        Text(f"The shortest schedule that fails has {counted(len(found.schedule), 'step')}:"),
        indented(steps),
        within,
        notes,
        Text("replay it:"),
        to_type(short_replay(Path(first.plan or "").parent)),
        *([Text(f"it also refutes {some_names(row.id for row in others)}")] if others else []),
    )


def schedule_answer(replayed: Replayed, skipped: Sequence[int]) -> RenderableType:
    """Whether a schedule still fails, and its steps."""
    plan = replayed.run.plan
    assert isinstance(plan, ScheduledPlan), "the run is that of a schedule"
    about = f"about {subject(plan.system, plan.variant, plan.mutants)}"
    parts: list[RenderableType] = []
    for place, row in enumerate(sorted(replayed.results, key=lambda row: row.verdict != "refuted")):
        parts += _refutation(row, about) if row.verdict == "refuted" and not place else [_head(row, about)]
        if row.verdict == "undecided":
            parts.append(indented([row.reason]))
        if row.verdict != "refuted" and row.id in plan.expect.anomaly:
            parts.append(indented(["This schedule no longer refutes it; `upheld exhaust` tries all others."]))
    return Group(*parts, Text("The schedule:"), indented(_steps(plan.schedule, skipped)))


def _head(row: ClaimResult, about: str) -> Headed:
    return Headed(Text.assemble(verdict_word(row.verdict), "  ", (row.id, "bold")), about)


def _refutation(row: ClaimResult, about: str) -> list[RenderableType]:
    return [_head(row, about), indented([f"Claimed: {row.statement}", *story_lines(row.story)])]


def _steps(schedule: Sequence[Move], skipped: Sequence[int] = ()) -> list[str]:
    return [
        f"{number:>2}  {move}{' (no longer possible)' if number in skipped else ''}"
        for number, move in enumerate(schedule, 1)
    ]


def _unrefuted(found: Exhausted, about: str) -> Iterator[RenderableType]:
    upheld, undecided = ([row for row in found.claims if row.verdict == word] for word in ("upheld", "undecided"))
    claims = (f"{len(undecided)} of " if undecided else "") + counted(len(found.claims), "claim")
    states = f"{'in all' if found.is_complete else 'after'} {counted(found.states, 'state')}"
    yield Headed(verdict_word(found.verdict), f"{claims} {about}, {states} of scope {found.scope}")
    if upheld:
        yield indented([f"upheld: {some_names(row.id for row in upheld)}"])
    yield indented([f"{some_names(row.id for row in rows)}: {reason}" for reason, rows in by_reason(undecided).items()])


def _limits(found: Exhausted) -> Iterator[RenderableType]:
    """What lies beyond the search."""
    if not found.is_complete:
        yield indented([f"no schedule of up to {counted(max(found.depth - 1, 0), 'step')} was found to fail"])
    elif found.reached:
        yield indented([f"there are more schedules with more {', '.join(found.reached)}"])
    if found.left_out:
        yield indented([f"not judged here: {some_names(found.left_out, 3)}"], "dim")
