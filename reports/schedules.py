"""The output of `upheld exhaust`, and of `upheld replay` for a schedule."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from msgspec.structs import replace
from rich.console import Group, RenderableType
from rich.text import Text

from ..claims.exhaustive.exhaust import ExhaustResult
from ..claims.replay import ReplayResult
from ..claims.results import ClaimResult
from ..harness.exhaustive.schedule import Move, ScheduledPlan
from ..histories.text import counted
from .findings import group_by_reason
from .run_coverage import untaken_action_lines
from .stored import format_assignments
from .summaries import (
    explanation_lines,
    format_exact_reason,
    format_names,
    render_nearby,
    render_outdated,
    render_show_hint,
    short_replay,
)
from .text import Headed, command_line, indented, quote_claim, subject, verdict_word

STEPS_MAX: Final = 16
NOTES_MAX: Final = 3
"""The number of steps and notes to print. A replay shows all steps, and `--json` has all notes."""


def render_exhaust_result(result: ExhaustResult) -> RenderableType:
    """Render the verdict and its bounds. A refutation includes the explanation and the shortest schedule."""
    about = f"about {subject(result.system, result.variant, result.mutants)}"
    refuted = [row for row in result.claims if row.verdict == "refuted"]
    notes = indented(result.notes[:NOTES_MAX])
    within = indented(
        [
            f"within {format_assignments(result.bounds)}",
            *([f"with {format_assignments(result.settings)}"] if result.settings else []),
        ]
    )
    if not refuted:
        return Group(*_render_unrefuted(result, about), within, *_limits(result), notes)
    first, *others = refuted
    steps = _steps(result.schedule)
    if len(steps) > STEPS_MAX:
        steps = [f"... {len(steps) - STEPS_MAX + 1} earlier steps (the replay shows all)", *steps[1 - STEPS_MAX :]]
    replay: list[RenderableType] = []
    if first.plan:
        replay = [Text("replay it:"), command_line(short_replay(Path(first.plan).parent))]
    return Group(
        *_refutation(first, f"{about}, after {counted(result.states, 'state')}"),
        Text(f"The shortest failing schedule has {counted(len(result.schedule), 'move')}:"),
        indented(steps),
        within,
        notes,
        *replay,
        *([Text(f"this schedule also refutes {format_names(row.id for row in others)}")] if others else []),
        *(render_show_hint(Path(first.plan).parent) if first.plan else []),
    )


def render_schedule_replay(replayed: ReplayResult, skipped: Sequence[int], *, in_test: bool = False) -> RenderableType:
    """Render the verdicts and the moves of a replayed schedule."""
    plan = replayed.run.plan
    assert isinstance(plan, ScheduledPlan), "the run must have a schedule"
    about = f"about {subject(plan.system, plan.variant, plan.mutants)}"
    parts: list[RenderableType] = []
    for position, row in enumerate(sorted(replayed.results, key=lambda row: row.verdict != "refuted")):
        shown = replace(row, verdict=replayed.verdict) if row.id in replayed.lost_claims else row
        parts += _refutation(row, about) if row.verdict == "refuted" and not position else [_head(shown, about)]
        if shown.verdict != "refuted" and row.verdict == "undecided":
            parts.append(indented([format_exact_reason(row.reason, replayed.nearby)]))
        if shown.verdict == row.verdict == "upheld" and row.id in plan.expect.anomaly:
            parts.append(indented(["This schedule no longer refutes it; `upheld exhaust` checks all schedules."]))
    if replayed.nearby is not None:
        parts += render_nearby(replayed.nearby, plan, can_shrink=False)
    parts += render_outdated(replayed.outdated)
    title = Text("The saved schedule:" if replayed.nearby is not None else "The schedule:")
    is_refuted = any(row.verdict == "refuted" for row in replayed.results)
    hint = render_show_hint(replayed.folder, in_test=in_test) if is_refuted else []
    return Group(*parts, title, indented(_steps(plan.schedule, skipped)), *hint)


def _head(row: ClaimResult, about: str) -> Headed:
    return Headed(Text.assemble(verdict_word(row.verdict), "  ", (row.id, "bold")), about)


def _refutation(row: ClaimResult, about: str) -> list[RenderableType]:
    return [_head(row, about), indented([quote_claim(row.statement), *explanation_lines(row.story)])]


def _steps(schedule: Sequence[Move], skipped: Sequence[int] = ()) -> list[str]:
    return [
        f"{number:>2}  {move}{' (no longer possible)' if number in skipped else ''}"
        for number, move in enumerate(schedule, 1)
    ]


def _render_unrefuted(result: ExhaustResult, about: str) -> Iterator[RenderableType]:
    upheld, undecided = ([row for row in result.claims if row.verdict == word] for word in ("upheld", "undecided"))
    claims = (f"{len(undecided)} of " if undecided else "") + counted(len(result.claims), "claim")
    states = f"{'in all' if result.is_complete else 'after'} {counted(result.states, 'state')}"
    yield Headed(verdict_word(result.verdict), f"{claims} {about}, {states} of scope {result.scope}")
    if upheld:
        yield indented([f"upheld: {format_names(row.id for row in upheld)}"])
    yield indented(
        [f"{format_names(row.id for row in rows)}: {reason}" for reason, rows in group_by_reason(undecided).items()]
    )


def _limits(result: ExhaustResult) -> Iterator[RenderableType]:
    """Yield the lines that state what the search did not cover."""
    if not result.is_complete:
        yield indented([f"no failure found in schedules of up to {counted(max(result.depth - 1, 0), 'move')}"])
    elif result.reached:
        yield indented([f"not explored: schedules with more {', '.join(result.reached)}"])
    if lines := untaken_action_lines(result.claims):
        yield indented(lines)
    if result.left_out:
        yield indented([f"not checked here: {format_names(result.left_out, 3)}"], "dim")
