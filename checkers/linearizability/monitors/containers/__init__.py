"""Shared code of the monitors for queues, stacks, priority queues and bags.

`monitor` holds the common algorithm, and the other modules its data structures. The package mirrors
`native/src/monitors/containers/`.
"""

from .both_orders import in_both
from .clash import Clash
from .contents import ADD, LOOK, TAKE, Contents, Element
from .deciding import Discipline, decide, of_one
from .free import Free
from .moments import Window
from .nested import Nested
from .pile import Pile
from .soonest import Soonest
from .vain import Vain, vain_moments

__all__ = [
    "ADD",
    "LOOK",
    "TAKE",
    "Clash",
    "Contents",
    "Discipline",
    "Element",
    "Free",
    "Nested",
    "Pile",
    "Soonest",
    "Vain",
    "Window",
    "decide",
    "in_both",
    "of_one",
    "vain_moments",
]
