"""Rendering of the result of a model-based test."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..checkers.verdict import describe
from .coverage import render_coverage
from .summaries import short_replay
from .text import Passage, Prose, command_line, unwrapped
from .verdicts import render_verdict

if TYPE_CHECKING:
    from ..harness.model_based.world import SpecTestResult


def render_spec_test(result: SpecTestResult, *, details: bool = False, is_replay: bool = False) -> Prose:
    """Render the verdict, with all of its coverage if `details` is true, and the command that replays a failure."""
    verdict: dict[str, Any] = {**describe(result.verdict), "checker": "model-based testing"}
    parts = [render_verdict(result.specification, {**verdict, "coverage": None} if details else verdict)]
    parts += [render_coverage(verdict, details=True)] if details else []
    if result.folder is not None and not is_replay:
        parts += [unwrapped("replay it:"), command_line(short_replay(result.folder))]
    return Passage(*parts)
