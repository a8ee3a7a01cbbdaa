"""The text of a replay in any deterministic world, and the summary of `upheld replay --all`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from msgspec.structs import replace
from rich.console import Group, RenderableType
from rich.text import Text

from ..checkers.verdict import describe
from ..claims.exhaustive.world import ScheduleReplayResult
from ..claims.replay import ReplayResult
from ..claims.saved_failures import FailureReplay
from ..harness.maelstrom.world import MaelstromResult
from ..harness.model_based.world import SpecTestResult
from ..harness.threads import StressResult
from ..histories.text import counted, escape
from ..usercode.ownership import display_path
from .model_based import render_spec_test
from .programs import describe_result, render_result
from .schedules import render_schedule_replay
from .stress import render_stress_result
from .summaries import format_nearby_counts, render_outdated, render_replay, short_replay
from .text import WORD_WIDTH, Headed, command_line, indented, verdict_word
from .verdicts import render_verdict


def render_any_replay(path: Path, result: Any) -> RenderableType:
    """Render what `World.replay` returned for the plan at `path`, as the message of a failed test."""
    match result:
        case ReplayResult():
            return render_replay(_with_folder(result, path), in_test=True)
        case ScheduleReplayResult():
            return render_schedule_replay(_with_folder(result.replayed, path), result.skipped, in_test=True)
        case MaelstromResult():
            return render_result(result, describe_result(result))
        case StressResult():
            return render_stress_result(display_path(path), result)
        case SpecTestResult():
            return render_spec_test(result, is_replay=True)
    return render_verdict(display_path(path), describe(result))


def _with_folder(result: ReplayResult, path: Path) -> ReplayResult:
    """Return the result with the folder of the plan at `path`, if the replay saved no copy."""
    return replace(result, folder=result.folder or path.parent)


def render_replays(store: Path, replays: Sequence[FailureReplay]) -> RenderableType:
    """Render the outcome of each saved failure, the totals, and the command that shows the first one that remains."""
    parts: list[RenderableType] = []
    for each in replays:
        word = Text(f"  {each.outcome}".ljust(WORD_WIDTH)) if each.reason else verdict_word(each.outcome)
        about = f"nearby: {format_nearby_counts(each.nearby)}" if each.nearby is not None else ""
        parts.append(Headed(Text.assemble(word, "  ", (escape(each.run), "bold")), about))
        parts += [indented([each.reason])] if each.reason else []
        parts += render_outdated(each.outdated)
    failures = [each for each in replays if not each.is_witness]
    totals = ", ".join(f"{count:,} {outcome}" for outcome, count in Counter(each.outcome for each in failures).items())
    parts.append(Text(f"{counted(len(failures), 'saved failure')} in {display_path(store)}{totals and ': '}{totals}"))
    if witnesses := len(replays) - len(failures):
        parts.append(Text(f"{counted(witnesses, 'witness', 'witnesses')} skipped"))
    if (first := next((each for each in replays if each.outcome in {"refuted", "undecided"}), None)) is not None:
        parts += [Text("replay the first:"), command_line(short_replay(first.folder))]
    return Group(*parts)
