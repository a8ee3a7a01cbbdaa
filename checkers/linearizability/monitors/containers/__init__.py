"""Shared code of the monitors for queues, stacks, priority queues and bags.

`monitor` holds the common algorithm, and the other modules its data structures. The package mirrors
`native/src/monitors/containers/`.

- A *moment* is the instant just before a completion, and a *window* is a range of moments (see `moments`).
- An *add* inserts an element, a *take* removes one, and a *look* is a peek (see `contents`).
- An element's *deadline* is the moment by which other results require it to be removed.
"""

from .both_orders import merge_orders
from .conflict import Conflict
from .contents import ADD, LOOK, TAKE, Contents, Element
from .earliest_end import EarliestEnd
from .empty_takes import EmptyTakes, empty_moments
from .free import FreeMoments
from .moments import Window
from .monitor import Discipline, completing_operations, decide
from .nested import NestedOrder
from .pile import Pile

__all__ = [
    "ADD",
    "LOOK",
    "TAKE",
    "Conflict",
    "Contents",
    "Discipline",
    "EarliestEnd",
    "Element",
    "EmptyTakes",
    "FreeMoments",
    "NestedOrder",
    "Pile",
    "Window",
    "completing_operations",
    "decide",
    "empty_moments",
    "merge_orders",
]
