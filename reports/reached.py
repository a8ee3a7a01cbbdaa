"""How much of a specification the runs of a system came through."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.console import Group, RenderableType
from rich.text import Text

from .words import counted, indented

if TYPE_CHECKING:
    from ..checkers.traces.reached import StatesReached


def states_told(states: StatesReached) -> RenderableType:
    """How many states were reached, and the way to the nearest that was not."""
    told = [
        f"the runs came through {counted(states.reached, 'kind')} of state",
        f"among them are {states.near_reached:,} of the {states.near:,} that are nearest to the first state",
    ]
    if states.nearest:
        told.append(f"the nearest that they never did comes after {', '.join(states.nearest)}")
    return Group(Text(), Text(f"states of the specification {states.protocol}", style="bold"), indented(told))
