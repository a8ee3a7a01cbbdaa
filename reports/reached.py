"""Terminal output for the specification coverage of a system's runs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.console import Group, RenderableType
from rich.text import Text

from ..histories.text import counted
from .text import indented

if TYPE_CHECKING:
    from ..checkers.traces.reached import StatesReached


def render_coverage(states: StatesReached) -> RenderableType:
    """Render the number of states reached, and the steps to the nearest unreached state."""
    lines = [
        f"the runs reached {counted(states.reached, 'kind')} of state",
        f"they include {states.near_reached:,} of the {states.near:,} nearest to the initial state",
    ]
    if states.nearest:
        lines.append(f"the nearest unreached state follows {', '.join(states.nearest)}")
    return Group(Text(), Text(f"states of the specification {states.protocol}", style="bold"), indented(lines))
