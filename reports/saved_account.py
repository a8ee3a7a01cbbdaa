"""The brief account of a service's run, read from the store."""

from __future__ import annotations

from pathlib import Path

from rich.console import RenderableType

from ..harness.plan import read_plan
from ..histories.errors import UpheldError
from .inputs import load_run
from .services.terminal import render_brief


def render_saved_brief(plan: str | None) -> list[RenderableType]:
    """Render the brief account of the run with this plan file, or nothing unless it is a saved run of a service."""
    try:
        return render_brief(load_run(Path(plan).parent).account) if plan and read_plan(Path(plan)).python else []
    except UpheldError:  # the result may name the plan of another world, or one without a trace
        return []
